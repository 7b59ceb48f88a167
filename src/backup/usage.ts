/** The help text of `quoin backup`. */

import { destinationUsage } from "./storage/destination.ts";

export const usage = `usage: quoin backup save|archive|restore|standby|list|newest|verify|copy|delete|pull [flags]

Storage (all commands but pull):
${destinationUsage}

save: stores a snapshot of a cluster
  --endpoints=URL,URL             client URLs of all members; a follower in sync is chosen
  --cacert=FILE --cert=FILE --key=FILE
                                  for https: the trusted CA, and the client certificate and key
                                  (authentication without certificates: $BACKUP_USER, $BACKUP_PASSWORD)
  --cluster=NS/NAME --lineage=ID --backup=NS/NAME [--schedule=NS/NAME]
  --cluster-id=HEX                ignore members of any other cluster
  --compression=none|gzip|zstd    (default zstd)
  --verify=None|Checksum|Restore  read the stored object again, or boot a member from it
                                  (default Checksum)
  --scratch-dir=DIR               space for a snapshot and a restored member (default $TMPDIR)
  --keep-last=N --max-age=720h --keep-daily=N --keep-weekly=N --keep-monthly=N
                                  retention for --schedule; without these flags all backups are kept
  --sweep-after=DURATION          remove unfinished uploads older than this (default 24h; in a
                                  directory 10m without a write)
  --encrypt-to=age1...            encrypt with age for this public key; repeat it for more
  --encrypt-to-file=FILE          the same for each key in a file
  --identity-file=FILE            verify with these private keys
  --lock-period=720h              forbid deleting the backup for this long, where the storage can
  --lock-mode=Governance|Compliance
                                  whether an administrator can lift the lock (default Governance: yes)
  $BACKUP_ANCESTORS               ID,ID: lineages that the cluster was restored from
  $BACKUP_ARCHIVE_WINDOW          the --window of archive, so that retention keeps its bases
  --extra                         a base for the archive only, which retention does not count

archive: stores the cluster's log as it grows, until it gets SIGTERM
  the flags and variables of save, for the bases that it takes; --backup is optional
  --interval=10s                  store new writes at least this often (1s to 1h)
  --window=168h                   keep every second of this period restorable

restore: creates the data of the first member of a new cluster
  --key=KEY [--checksum=sha256:HEX], or --cluster=NS/NAME as for newest
  --target-time=2026-12-26T14:05:00Z, or --target-revision=N, or --target-index=N
                                  replay the archived log up to there. --cluster without a target
                                  gives the newest state, and --key without one replays nothing
  --history=ID                    the history to replay; needed with --key or --target-index, and
                                  if several clusters were alive at once
  --data-dir=DIR                  the absolute path of a folder that is empty or missing
  --name=NAME --initial-cluster=NAME=URL
  --initial-cluster-token=TOKEN --initial-advertise-peer-urls=URL
  --identity-file=FILE            private keys of age, for an encrypted backup
  --revision-bump=N               added to the revision, which is marked compacted (0: neither).
                                  It is raised if the storage shows later revisions
  --mark-compacted                accepted as in etcdutl; --revision-bump implies it
  --skip-hash-check               accept a file copied from etcd's data folder, which has no hash
  $BACKUP_ACCESS                  JSON such as {"rootUsers":["root"],"enable":true}. If authentication
                                  is on or "enable" turns it on, these users and $BACKUP_USER get the
                                  role root, and $BACKUP_USER gets $BACKUP_PASSWORD

standby: replays the archive as it grows, and ends like restore when it is promoted
  --cluster=NS/NAME and the other flags of restore, without a key or a target
  --interval=10s                  look for new segments this often (1s to 1h)
  --promote-file=FILE             write IfSourceStopped or Force into this file to promote.
                                  IfSourceStopped waits while the archive still grows.
                                  The promotion deletes the file
  --history=ID                    follow this history, even if that drops the standby's data

list: shows the backups in a storage
  [--cluster=NS/NAME] [--output=table|json]

newest: finds the newest verified backup of a cluster
  --cluster=NS/NAME [--schedule=NS/NAME]
  --identity-file=FILE            needed if it is encrypted, so that a missing key shows here
  --lineage=ID                    chooses among unrelated clusters that had the name
  --target-time, --target-revision, --target-index, --history
                                  find the base and the point that restore would use

verify: reads stored backups again, and records the result
  --key=KEY, or --cluster=NS/NAME [--schedule=NS/NAME] for all of its backups
  [--verify=Checksum|Restore] [--scratch-dir=DIR] [--identity-file=FILE]

copy: copies a schedule's backups that a second storage lacks
  --cluster=NS/NAME --lineage=ID --schedule=NS/NAME
  --to-directory=DIR, --to-s3-bucket=B, ...
                                  the second storage: the storage flags, with --to- before them.
                                  Variables that begin with FROM_ or TO_ apply to one storage only
  --only-encrypted                leave out backups that are not encrypted
  the flags of save for retention, locks and --sweep-after apply to the second storage

delete: deletes a backup of a lineage
  --key=KEY --lineage=ID

pull: like restore, with a snapshot straight from a running etcd or Quoin that has a quorum.
      Writes after the snapshot are not copied
  --endpoints, --cacert, --cert, --key, --cluster-id, $BACKUP_USER and $BACKUP_PASSWORD as for save
  --data-dir, --name, --initial-*, --revision-bump, --mark-compacted and $BACKUP_ACCESS as for restore

Every command ends by writing a JSON report to the file $TERMINATION_LOG. It also goes to stdout,
unless list has succeeded.
`;

# The message of each validation rule in crds/, and the limit that the API reference states for it.
# A message tells a user how to mend a refused object, so it reads badly as a description.

"shorten metadata.name to at most 40 characters: members are named <name>-<5 characters> and must fit a StatefulSet":
  "The name has at most 40 characters, so that the members' names fit a StatefulSet."
"use only a-z, 0-9 and '-' in metadata.name and start with a letter: it is part of the Services' names":
  "The name begins with a letter, and has only a-z, 0-9 and '-'."
"keep bootstrap.import and its mode until the import has completed; to cancel it, delete the EtcdCluster":
  "bootstrap.import and its mode must stay while an import runs. Deleting the EtcdCluster cancels the import."
"remove storage.maxSize or etcdOptions.quotaBackendBytes: a fixed quota cannot grow with the data":
  "storage.maxSize and etcdOptions.quotaBackendBytes exclude each other."
"set replicas to at least 1; to stop all members set hibernation.enabled; to remove the cluster delete the EtcdCluster (its volumes stay unless storage.retentionPolicy.whenDeleted is Delete)":
  "At least 1. hibernation.enabled stops all members."
"set replicas to at most 7: more members make every write slower and the cluster no safer":
  "At most 7."
"set storage.maxSize to at least storage.size":
  "maxSize is at least size."
"set storage.size above 0, for example 8Gi":
  "Above 0."
"set electionTimeout to at least 5 times heartbeatInterval (default 100)":
  "electionTimeout is at least 5 times heartbeatInterval."
"set electionTimeout too (at least 5 times heartbeatInterval): its default of 1000 is too short":
  "A heartbeatInterval above 200 needs an electionTimeout."
"set autoCompactionMode and autoCompactionRetention together":
  "autoCompactionMode and autoCompactionRetention need each other."
"remove flags the operator sets itself from extraArgs (names, URLs, data folders, initial-*, discovery, TLS)":
  "The operator's own flags are reserved: names, URLs, data folders, `initial-*`, discovery and TLS."
"use spec.etcdOptions instead of extraArgs for flags that have a field there":
  "Most flags that have a field in etcdOptions are refused."
"add each volume that volumeMounts names to volumes":
  "Each volume of volumeMounts must be in volumes."
"add each volume that initContainers mount to volumes":
  "Each volume that initContainers mount must be in volumes."
"choose labels outside quoin.dev/, app.kubernetes.io/ and batch.kubernetes.io/: the operator and Kubernetes set those":
  "The prefixes quoin.dev/, app.kubernetes.io/ and batch.kubernetes.io/ are reserved."
"choose annotations outside quoin.dev/: the operator sets those":
  "The prefix quoin.dev/ is reserved."
"choose a runAsUser other than 0, or also set runAsNonRoot to false: the pod would not start":
  "runAsUser 0 needs `runAsNonRoot: false`."
"choose a container name other than quoin: the operator's container has it. To change that container, use env, volumeMounts and containerSecurityContext":
  "The name quoin is reserved. env, volumeMounts and containerSecurityContext change that container."
"choose a volume name other than data, scratch, backup, backup-ca and tls-*: the operator's volumes have those names":
  "The names data, scratch, backup, backup-ca and `tls-*` are reserved."
"choose a mountPath outside /var/lib/quoin, /etc/quoin, /quoin, /backup and /scratch: Quoin's own files are there":
  "mountPath must be outside /var/lib/quoin, /etc/quoin, /quoin, /backup and /scratch."
"mount one of your own volumes: Quoin's container already has the operator's":
  "The operator's volumes cannot be mounted again."
"remove ETCD_*, BACKUP_NAME, BACKUP_USER and BACKUP_PASSWORD from env: the operator configures its Jobs with those":
  "`ETCD_*`, `BACKUP_NAME`, `BACKUP_USER` and `BACKUP_PASSWORD` are reserved."
"set exactly one of value and valueFrom":
  "Exactly one of value and valueFrom."
"set exactly one of secretRef and configMapRef":
  "Exactly one of secretRef and configMapRef."
"choose a prefix that does not start with ETCD_: server options belong in spec.etcdOptions or extraArgs":
  "prefix cannot begin with `ETCD_`."
"add each volume that initContainers mount to volumes, except data, tls-client and tls-peer":
  "Each volume that initContainers mount must be in volumes, except data, tls-client and tls-peer."
"add each volume that containers mount to volumes, except data, tls-client and tls-peer":
  "Each volume that containers mount must be in volumes, except data, tls-client and tls-peer."
"give containers and initContainers different names":
  "containers and initContainers cannot share a name."
"choose labels outside quoin.dev/ and app.kubernetes.io/: the operator sets those":
  "The prefixes quoin.dev/ and app.kubernetes.io/ are reserved."
"choose a containerPort other than 2379, 2380 and 2381: the member listens on those":
  "The ports 2379, 2380 and 2381 are reserved."
"choose a port name other than client, peer and metrics: the member's ports have those names":
  "The names client, peer and metrics are reserved."
"use spec.etcdOptions or extraArgs instead of ETCD_* variables: the server does not start if a variable and a flag set the same option":
  "`ETCD_*` is reserved. Server options belong in etcdOptions or extraArgs."
"set hibernation.backup.scheduleRef.name to the name of an EtcdBackupSchedule in this namespace: at most 45 of a-z, 0-9 and '-'":
  "The name of an EtcdBackupSchedule in this namespace: at most 45 of a-z, 0-9 and '-'."
"set pair.primary to one of pair.sides":
  "primary is one of sides."
"give the two sides different namespaces or names: the storage tells them apart by those":
  "The two sides must differ in namespace or name."
"copy the whole value for pair.consent from the cluster's status, such as force-x7k2m9qb":
  "A whole value from the cluster's status, such as force-x7k2m9qb."
"give the handover a new id: each one names one standby":
  "standby can change only together with id."
"copy updateStrategy.approved from status.awaitingApproval: it names the change that you approve":
  "A hexadecimal value, from status.awaitingApproval."
"write start as HH:MM, from 00:00 to 23:59":
  "HH:MM, from 00:00 to 23:59."
"write end as HH:MM, from 00:00 to 23:59; for midnight use 00:00":
  "HH:MM, from 00:00 to 23:59. Midnight is 00:00."
"set timeZone to an IANA name such as Europe/Berlin":
  "An IANA name, such as Europe/Berlin."
"remove bootstrap.import or bootstrap.restore: a cluster gets its first data from one of them":
  "import and restore exclude each other."
"either name a schedule in backup.scheduleRef, or set skipBackup to true":
  "Mode Join needs either backup.scheduleRef or `skipBackup: true`."
"remove tlsSecretRef and revisionBump: mode Join uses the certificates of spec.tls, and keeps the revisions":
  "tlsSecretRef and revisionBump need mode Snapshot."
"remove backup, takeOver and statefulSet: mode Snapshot does not change the old cluster":
  "backup, takeOver and statefulSet need mode Join."
"begin all endpoints with http://, or all with https://":
  "All endpoints have the same scheme."
"write an endpoint as http://HOST:PORT or https://HOST:PORT":
  "`http://HOST:PORT` or `https://HOST:PORT`."
"remove the source, give a source.location without key, or set ifNoBackup to Wait: only a search of the storage can prove that there is no backup":
  "StartEmpty excludes backupRef, scheduleRef and location.key."
"use s3, gcs or azure with ifNoBackup StartEmpty: a volume comes back empty with its namespace, and the cluster would start without its data":
  "StartEmpty needs s3, gcs or azure, because a volume is lost with its namespace."
"remove ifNoBackup: a cluster with a target, a history or standby must not start empty":
  "StartEmpty excludes a target, a history and standby."
"give a standby a source.location without key, or a scheduleRef: it follows an archive, not one backup":
  "standby needs a scheduleRef, or a source.location without key."
"remove the source's target, or remove standby: a standby always follows the newest state":
  "standby excludes a target."
"remove promote or takeOver: takeOver waits for the source's handover, and promote does without it":
  "promote and takeOver exclude each other."
"name at most one source: backupRef (an EtcdBackup), scheduleRef (the newest verified backup of an EtcdBackupSchedule) or location (a bucket or volume)":
  "At most one of backupRef, scheduleRef and location."
"name exactly one source: backupRef (an EtcdBackup), scheduleRef (the newest verified backup of an EtcdBackupSchedule) or location (a bucket or volume)":
  "Exactly one of backupRef, scheduleRef and location."
"remove location.key, or location.cluster and location.lineage: those choose a backup only if there is no key":
  "location.key excludes location.cluster and location.lineage."
"add location.key, or remove location.checksum: a checksum belongs to one file":
  "location.checksum needs location.key."
"set only one of targetTime, targetRevision and targetIndex":
  "At most one of targetTime, targetRevision and targetIndex."
"use scheduleRef or a location without key for a target or a history: an EtcdBackup has only one state":
  "backupRef excludes a target and a history."
"remove location.key, so that the backup is chosen for the target: with a key, give both history and a target":
  "With location.key, a target and a history need each other."
"use targetTime or targetRevision: targetIndex repeats an earlier restore, and needs its location.key and history":
  "targetIndex needs location.key and history."
"name exactly one storage: pvc, s3, gcs or azure":
  "Exactly one of pvc, s3, gcs and azure."
"write a folder without '/' at its ends and without '//', such as backups/production":
  "No '/' at either end, and no '//'."
"name the folder itself: '.' and '..' could lead to another one":
  "No part is '.' or '..'."
"set at least one of recipients, recipientsSecretRef and identitySecretRef":
  "At least one of recipients, recipientsSecretRef and identitySecretRef."
"write one public key (age1...) in each item of recipients: a private key goes into the Secret that identitySecretRef names":
  "Each item of recipients is one public key (age1...)."
"set finalBackup.scheduleRef.name to the name of an EtcdBackupSchedule in this namespace: at most 45 of a-z, 0-9 and '-'":
  "The name of an EtcdBackupSchedule in this namespace: at most 45 of a-z, 0-9 and '-'."
"set repair.gracePeriod to at least 10s: a node that restarts needs longer":
  "At least 10s."
"give the quota bytes, keys or both":
  "At least one of bytes and keys."
"end the prefix with / to use eachChild":
  "eachChild needs a prefix that ends with '/'."
"shorten the prefix to 256 bytes":
  "At most 256 bytes."
"write bytes as a size above 0, such as 100Mi":
  "A size such as 100Mi, at least 1 and below 1Pi."
"choose names other than ca.crt, tls.crt, tls.key and endpoints: the operator sets those":
  "The names ca.crt, tls.crt, tls.key and endpoints are reserved."
"begin each name with a letter or digit, and use only those and '-', '.' and '_'":
  "Each name begins with a letter or digit, and has only those and '-', '.' and '_'."
"choose labels outside quoin.dev/, and other than app.kubernetes.io/name, instance and managed-by: the operator sets those":
  "The prefix quoin.dev/ is reserved, as are name, instance and managed-by under app.kubernetes.io/."
"write each key as Kubernetes requires, such as example.com/name":
  "Each key is a qualified name of Kubernetes, such as example.com/name."
"set clientService.type to LoadBalancer, or remove loadBalancerClass, loadBalancerSourceRanges and allocateLoadBalancerNodePorts: no other type uses them":
  "loadBalancerClass, loadBalancerSourceRanges and allocateLoadBalancerNodePorts need type LoadBalancer."
"set clientService.type to NodePort or LoadBalancer, or remove nodePort and externalTrafficPolicy: type ClusterIP does not use them":
  "nodePort and externalTrafficPolicy need type NodePort or LoadBalancer."
"set clientService.ipFamilyPolicy to PreferDualStack or RequireDualStack, or name only one of ipFamilies":
  "Two ipFamilies need the ipFamilyPolicy PreferDualStack or RequireDualStack."
"set clientService.host to a DNS name in lower case, without scheme or port, such as etcd.example.com; put IP addresses into tls.client.extraHosts":
  "A DNS name in lower case, without scheme or port. IP addresses belong in tls.client.extraHosts."
"set memberServices.type to LoadBalancer, or remove loadBalancerClass, loadBalancerSourceRanges and allocateLoadBalancerNodePorts: no other type uses them":
  "loadBalancerClass, loadBalancerSourceRanges and allocateLoadBalancerNodePorts need type LoadBalancer."
"set memberServices.type to NodePort or LoadBalancer, or remove nodePorts and externalTrafficPolicy: type ClusterIP does not use them":
  "nodePorts and externalTrafficPolicy need type NodePort or LoadBalancer."
"set memberServices.ipFamilyPolicy to PreferDualStack or RequireDualStack, or name only one of ipFamilies":
  "Two ipFamilies need the ipFamilyPolicy PreferDualStack or RequireDualStack."
"set memberServices.hostTemplate to a DNS name in lower case that contains {index}, such as etcd-{index}.example.com":
  "A DNS name in lower case that contains {index}, such as etcd-{index}.example.com."
"give each member another port in memberServices.nodePorts":
  "All ports differ."
"set tls.client.mode to CertManager, or remove tls.client.issuerRef: no other mode uses it":
  "issuerRef needs mode CertManager."
"name the issuer in tls.client.issuerRef: mode CertManager needs one":
  "Mode CertManager needs issuerRef."
"set tls.client.mode to Secret, or remove tls.client.secretRef, clientSecretRef and applicationSecretRef: no other mode uses them":
  "secretRef, clientSecretRef and applicationSecretRef need mode Secret."
"name another Secret in tls.client.applicationSecretRef than in tls.client.clientSecretRef: applications would get the operator's identity":
  "applicationSecretRef must differ from clientSecretRef, which has the operator's identity."
"name tls.client.secretRef (the members' certificate) and tls.client.clientSecretRef (that of the operator and its Jobs): mode Secret needs both":
  "Mode Secret needs secretRef and clientSecretRef."
"remove tls.client.allowPlaintext, or choose another tls.client.mode: with mode Disabled every client uses plain text":
  "Mode Disabled excludes `allowPlaintext: false`."
"set tls.client.issuerOverlap to at most 30d: the former issuer stays trusted for twice that time":
  "At most 30d. The former issuer stays trusted for twice this time."
"set tls.peer.mode to CertManager, or remove tls.peer.issuerRef: no other mode uses it":
  "issuerRef needs mode CertManager."
"name the issuer in tls.peer.issuerRef: mode CertManager needs one":
  "Mode CertManager needs issuerRef."
"set tls.peer.mode to Secret, or remove tls.peer.secretRef: no other mode uses it":
  "secretRef needs mode Secret."
"name tls.peer.secretRef: mode Secret needs it":
  "Mode Secret needs secretRef."
"set tls.certificateDuration to at least 10m: members see a new certificate only after a minute or two":
  "At least 10m."
"set tls.authorityDuration to at least 24h: clients must learn of the next authority before it signs":
  "At least 24h."
"shorten metadata.name to at most 63 characters: it is also the Job's name":
  "The name has at most 63 characters, because it is also the Job's name."
"use only a-z, 0-9 and '-' in metadata.name: it is also the Job's name":
  "The name has only a-z, 0-9 and '-'."
"create another EtcdBackup: a backup is taken once, and only deletionPolicy can change":
  "Only deletionPolicy can change."
"remove lock, or store backups in s3, gcs or azure: a volume has no locks":
  "lock needs s3, gcs or azure."
"choose volume names other than backup-identity and backup-recipients: the volumes of encryption have those names":
  "With encryption, the volume names backup-identity and backup-recipients are reserved."
"set exactly one of destination.pvc, destination.s3, destination.gcs and destination.azure":
  "Exactly one of pvc, s3, gcs and azure."
"write the endpoint as a URL such as https://s3.example.com:9000, without user name and password: those go into the Secret that credentialsSecretRef names":
  "A URL such as `https://s3.example.com:9000`, without user name and password."
"write the bucket's name alone; a folder in it goes into prefix":
  "The bucket's name alone. A folder belongs in prefix."
"write period in whole w, d, h, m and s, in that order, from 1h to 36500d, such as 30d":
  "1h to 36500d, in whole w, d, h, m and s, in that order."
"shorten metadata.name to at most 45 characters: the CronJob is called <name>-backup and must fit 52":
  "The name has at most 45 characters, so that NAME-backup fits a CronJob."
"use only a-z, 0-9 and '-' in metadata.name: it is part of the CronJob's name":
  "The name has only a-z, 0-9 and '-'."
"create another EtcdBackupSchedule for another cluster: the status and retention of a schedule belong to one cluster":
  "clusterRef cannot change."
"set reverify.verify to Checksum, or set encryption.identitySecretRef: only a private key opens an old backup":
  "With encryption, `reverify.verify: Restore` needs encryption.identitySecretRef."
"set rpoSeconds to at least 60 and to more than the time between two backups, or set continuous":
  "Without continuous, rpoSeconds is at least 60. It should exceed the time between two backups."
"set rpoSeconds to at least 30, and to at least 20 more than continuous.intervalSeconds: the operator needs that time to see a new segment":
  "With continuous, rpoSeconds is at least 30, and at least 20 more than continuous.intervalSeconds."
"choose volume names other than backup-to and backup-to-ca: the volumes of copy have those names":
  "With copy, the volume names backup-to and backup-to-ca are reserved."
"name another storage in copy.destination: this one is the same as destination":
  "copy.destination must differ from destination."
"write schedule as five cron fields, such as '0 3 * * *' (minute 0-59, hour 0-23, day 1-31, month 1-12, weekday 0-6 with 0 for Sunday), or as @hourly, @daily, @weekly, @monthly, @yearly or '@every 6h'; a time zone goes into timeZone":
  "Five cron fields (minute 0-59, hour 0-23, day 1-31, month 1-12, weekday 0-6 with 0 for Sunday), or `@hourly`, `@daily`, `@weekly`, `@monthly`, `@yearly` or `@every DURATION`. A time zone belongs in timeZone."
"write each range in schedule from low to high, such as 22-23,0-2 instead of 22-2; Sunday is 0":
  "Each range goes from low to high, as in 22-23,0-2."
"write timeZone as a name of the tz database, such as Europe/Berlin or Etc/UTC":
  "An IANA name, such as Europe/Berlin or Etc/UTC."
"set startingDeadlineSeconds to at least 10: the CronJob controller looks every ten seconds, so less could skip every backup":
  "At least 10, because the CronJob controller looks every ten seconds."
"write maxAge in w, d, h, m and s, such as 30d":
  "A duration in w, d, h, m and s, such as 30d."
"set maxAge above 0":
  "Above 0."
"remove copy.lock, or copy backups to s3, gcs or azure: a volume has no locks":
  "lock needs s3, gcs or azure."
"write window in whole w, d, h, m and s, in that order, from 1h to 36500d, such as 7d":
  "1h to 36500d, in whole w, d, h, m and s, in that order."
"shorten metadata.name to at most 45 characters: the safety backup is named <name>-safety-<five characters>":
  "The name has at most 45 characters, because it is part of the safety backup's name."
"create a new EtcdRestore instead: the spec cannot change, because the restore may be running. Only cancel can":
  "Only cancel can change."
"create a new EtcdRestore instead: a cancellation cannot be taken back":
  "A cancellation cannot be taken back."
"to stop the restore of a new cluster, delete this EtcdRestore and that EtcdCluster: cancel is for mode InPlace":
  "cancel needs mode InPlace."
"give clusterSpec (an EtcdCluster's spec) with mode NewCluster, and only there":
  "Mode NewCluster and clusterSpec need each other."
"remove safetyBackup: a new cluster has no data to back up":
  "safetyBackup needs mode InPlace."
"remove sourceCluster: a new cluster takes a backup of any cluster":
  "sourceCluster needs mode InPlace."
"choose another name than root: that role is built in":
  "The name root is reserved for the built-in role."
"create a new EtcdRole instead: clusterRef cannot change":
  "clusterRef cannot change."
"create a new EtcdRole instead: etcd cannot rename a role":
  "name cannot change."
"give each permission exactly one of key, prefix and range":
  "Exactly one of key, prefix and range."
"set range.to to a key after range.from, or omit it for a range without an end":
  "`to` is a key after `from`, or absent for a range without an end."
"choose another name than root: the operator uses that user. To give a user all rights, put root into spec.roles":
  "The name root is reserved for the operator. The role root in spec.roles gives a user all rights."
"shorten metadata.name to at most 64 characters: a certificate's common name cannot be longer":
  "The name has at most 64 characters, the limit of a certificate's common name."
"create a new EtcdUser instead: clusterRef cannot change":
  "clusterRef cannot change."
"create a new EtcdUser instead: etcd cannot rename a user":
  "name cannot change."
"create a new EtcdUser instead: secretName cannot change, because the old Secret would stay valid":
  "secretName cannot change."
"create a new EtcdUser instead: etcd cannot add a password to a user or remove it":
  "authentication.type cannot change to or from Password."
"set authentication.type to Password, or remove passwordSecretRef":
  "passwordSecretRef needs type Password."

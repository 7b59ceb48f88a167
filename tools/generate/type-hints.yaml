# What the types in src/operator/types/generated need beyond crds/. A field needs no row here.
# A row applies to every field whose path, such as EtcdCluster.status.members.sick, ends with one of its keys.
# On a list or a map, it applies to the elements.
#
#   name      Declares the type under this name. All fields that get one name must have the same shape.
#             The first of them, by the name of its resource, gives the comments.
#   type      Uses this handwritten type. The compiler compares it with the schema, unless it is one of Kubernetes'.
#   required  Fields that the operator always writes, although the schema does not demand them.
#   enum      The values that the operator writes, although the schema allows any string.
#   note      A reason or a contract for developers. What users need belongs in the description.

imports:
  "@kubernetes/client-node": [V1EnvFromSource, V1PodSecurityContext, V1SecurityContext, V1Volume, V1VolumeMount]
  src/backup/index.ts: [ArchivePoint, BackupDestination, BackupSizes, DataMark, Lock, PassedVerification, ReachedPoint, StoredHead]
  src/operator/runtime/objects.ts: [V1Affinity, V1Container, V1EnvVar, V1ResourceRequirements, V1Toleration, V1TopologySpreadConstraint]
  src/operator/types/conditions/conditions.ts: [Condition]
  src/operator/types/conditions/problems.ts: [ClusterProblem]
  src/operator/types/conditions/reasons.ts: [Reason]
  src/operator/types/spec-parts.ts: [BackupOptions]
  src/operator/types/status-parts.ts: [ArchiveStatus, ClusterStandby, EarlierSearch, LatchedRestore, RestoreLocation, TlsSetting, TlsSource, TlsStage]

fields:
  # Kubernetes' own types. The schemas have only the fields that a rule checks.
  resources: {type: V1ResourceRequirements}
  affinity: {type: V1Affinity}
  tolerations: {type: V1Toleration}
  topologySpreadConstraints: {type: V1TopologySpreadConstraint}
  securityContext: {type: V1PodSecurityContext}
  containerSecurityContext: {type: V1SecurityContext}
  containers, initContainers: {type: V1Container}
  volumes: {type: V1Volume}
  volumeMounts: {type: V1VolumeMount}
  env: {type: V1EnvVar}
  envFrom: {type: V1EnvFromSource}

  # In several resources
  clusterRef, scheduleRef, backupRef, imagePullSecrets:
    name: ObjectRef
    note: Names an object in the namespace of the object that refers to it.
  secretRef, clientSecretRef, applicationSecretRef, tlsSecretRef:
    name: SecretRef
    note: Names a Secret in the cluster's namespace.
  EtcdBackup.spec.job, EtcdBackupSchedule.spec.job, EtcdRestore.spec.job, restore.job:
    name: JobSettings
    note: How the pods of backup and restore Jobs are run.
  job.labels: {note: The operator's labels win.}
  spec.encryption, restore.encryption: {name: BackupEncryption, note: Keys of age. At least one field is set.}
  destination: {type: BackupDestination}
  sizes: {type: BackupSizes}
  reached: {type: ReachedPoint}
  progress: {name: WorkProgress, required: [step], note: "How far a backup, a restore or a joining member is."}

  # EtcdCluster's spec
  spec.image: {name: ImageSpec}
  image.tag: {note: "The default is spec.version, or else the tag of the operator's --server-image."}
  spec.storage: {name: StorageSpec}
  storage.size, quotas.bytes, job.scratchSize: {note: A Kubernetes quantity.}
  whenDeleted, whenScaled: {name: RetentionPolicy}
  spec.etcdOptions: {name: EtcdOptions}
  etcdOptions.clientThreads: {note: Its flag is --quoin-client-threads.}
  spec.pod: {name: PodOptions}
  pod.probes: {name: Probes}
  probes.startup, probes.liveness, probes.readiness: {name: ProbeTimings}
  EtcdCluster.spec.job: {name: ClusterJobSettings}
  spec.hibernation: {name: HibernationSpec}
  spec.pair: {name: PairSpec}
  pair.consent: {note: "`consentFor` builds the value."}
  spec.handover: {name: HandoverSpec}
  spec.handover.id: {note: "The user chooses it. Since it acts once, the field may stay in Git."}
  spec.restart, spec.leaderChange:
    name: MemberRequest
    note: >-
      Something to do once. A change of either field makes a new request. The field of the same name in status has the
      outcome.
  requestedAt: {note: It is never compared with a clock.}
  spec.updateStrategy: {name: UpdateStrategy}
  spec.maintenanceWindows: {name: MaintenanceWindow}
  bootstrap.import:
    name: BootstrapImport
    note: The old cluster's password is that of spec.auth.secretRef, because its users move with the data.
  bootstrap.import.backup, spec.finalBackup:
    name: LastBackupSpec
    note: A backup that the operator takes before it stops a cluster's members.
  bootstrap.import.backup: {note: Mode Join needs this or `skipBackup`.}
  import.tlsSecretRef: {note: Mode Join uses the certificates of spec.tls on both sides.}
  bootstrap.restore: {name: BootstrapRestore, required: [source]}
  restore.standby: {name: StandbySpec}
  standby.replaces:
    note: >-
      This is the user's consent to give up the cluster's data. The cluster's next members have another ID, so a value
      that stays in Git acts only once.
  spec.deletionProtection: {note: "charts/quoin/policies/deletion.yaml enforces it, and not the operator."}
  spec.quorumRecovery: {name: QuorumRecovery}
  spec.repair: {name: RepairOptions}
  spec.quotas: {name: PrefixQuota, note: "`prefix` and `eachChild` name a rule."}
  spec.clientSecretTemplate:
    name: ClientSecretTemplate
    note: The other Secrets have no template, because they must not leave the namespace.
  spec.auth: {name: AuthSpec}
  spec.clientService: {name: ClientServiceSpec}
  spec.memberServices: {name: MemberServicesSpec}
  spec.serviceAliases: {note: The operator never changes them.}
  spec.tls: {name: TlsSpec}
  spec.tls.client: {name: ClientTls}
  spec.tls.peer: {name: PeerTls}
  tls.client.mode, tls.peer.mode: {name: TlsMode}
  issuerRef: {name: IssuerRef}

  # EtcdCluster's status
  status.services: {name: ServiceStatus}
  services.member: {note: Absent while none is assigned.}
  status.externalAddresses: {name: ExternalAddresses}
  externalAddresses.nodes: {note: The newest first.}
  status.grants: {name: ClusterGrant, note: Absent only in the status of an older operator or CRD.}
  status.clusterID: {note: Latched when the cluster first answers. After that the cluster is never bootstrapped again.}
  status.seed: {note: Latched before anything is made.}
  status.startedEmpty: {note: "It is a digest, so that the operator notices a changed source and searches again."}
  emptyStart.searches: {type: EarlierSearch}
  status.firstStart: {name: FirstStart}
  firstStart.data: {required: [uri]}
  data.site: {enum: [Silent, Lost, Unknown]}
  data.mark, firstStart.restoredSince, transition.mark: {type: DataMark}
  guard.surveys: {name: Survey, required: [uri, time, job, digest]}
  surveys.heads: {type: StoredHead, note: A failed survey keeps what the one before it has found.}
  guard.lookedUpFor: {type: StoredHead}
  status.role: {enum: [Primary, Standby, Closed, Superseded]}
  status.role, status.backups: {note: Only for a column of `kubectl get`.}
  status.settledConsents: {note: The newest first. Absent until spec.pair was first seen.}
  status.version, status.image: {note: Latched at creation.}
  status.podIds: {name: PodIds, enum: [Assigned]}
  status.ipFamilyPolicy: {enum: [PreferDualStack]}
  status.ipFamilyPolicy, status.podDefaults, status.resilienceDefaults: {note: Absent in clusters of older operators.}
  status.podDefaults: {note: The defaults are in cluster/objects/pod.ts.}
  status.tls: {name: LatchedTls, required: [client, peer]}
  status.tls.client, status.tls.peer: {type: TlsMode}
  tls.peerHostname: {note: The operator sets it only once the members' certificate is known to have that name.}
  status.auth: {name: AuthStatus, note: The controller in auth/ writes it. The cluster's controller carries it over.}
  status.auth.enabled: {note: Absent if that is not known.}
  auth.enforced: {note: "Set if authentication has been on, and spec.auth.enabled is still true."}
  auth.reason: {type: 'Reason<"cluster", "status.auth">'}
  auth.clients: {name: SeenClient}
  clients.gateway: {note: The gateway refuses such a certificate once authentication is on.}
  auth.appliedToken: {note: It is the restore's new cluster token. The restore waits briefly for this before it completes.}
  auth.users, auth.roles: {note: "The operator records a name here before it creates it, in place of a finalizer."}
  status.tlsPorts: {name: TlsPorts}
  tlsPorts.client, tlsPorts.peer: {name: TlsPortStatus, required: [stage, source]}
  stage: {type: TlsStage}
  client.source, peer.source: {type: TlsSource}
  next, former, pending: {type: TlsSource | undefined}
  pending: {note: No member uses it.}
  previous: {type: TlsSetting | undefined, note: Absent once all have the present ones.}
  client.since, peer.since, firstSource: {type: string | undefined}
  firstSource: {note: It is the port's first source.}
  refusedPlaintext: {type: boolean | undefined, note: "If allowPlaintext is omitted, plain text then stays refused."}
  status.plainClients: {name: PlainClients, required: [count, addresses]}
  status.dataOrigin: {name: DataOrigin, required: [token, kind, time]}
  dataOrigin.kind: {enum: [Backup, Archive, Promotion, Recovery]}
  status.afterLoss: {name: AfterLoss, required: [outcome, message]}
  afterLoss.outcome: {enum: [Newest, Waits, Empty, Older]}
  afterLoss.reason:
    enum:
      [AmbiguousSource, DataOfOtherSite, ImageTooOld, Import, IssuerRefused, KeyMissing, LeftoverSource, NewDestination, NoBootstrap,
      NoSchedule, NothingStored, NotVerified, OnlyVolumes, PublicKeysOnly, SecretMissing, Standby]
  status.quota: {name: QuotaStatus, required: [limitBytes, usedBytes, usedPercent]}
  status.grownSizeBytes: {note: Only a lower storage.maxSize lowers it.}
  status.memoryRequestMiB: {note: "Absent in clusters of older operators, whose request is fixed."}
  status.memoryRefusal: {required: [message, generation]}
  status.managedQuotas:
    name: ManagedQuota
    required: [prefix]
    note: >-
      The operator records a rule before setting it, so that it can remove the rule once the spec lacks it. Removed
      rules come last, the newest first.
  managedQuotas.removedFrom: {note: "If the rule exists again under the same token, someone set it by hand, and it stays."}
  status.toleratedStorage: {note: Empty if the volumes did not differ.}
  status.whenDeleted: {note: It can lag behind the spec.}
  status.finalBackup: {name: FinalBackupStatus, required: [ready, message]}
  finalBackup.schedule: {note: The schedule that `options` came from.}
  finalBackup.options:
    type: BackupOptions
    note: A schedule is often deleted together with its cluster, and the final backup still needs a destination.
  status.restores: {name: PastRestore, required: [name, time], note: The newest first.}
  restores.name: {note: Name of the EtcdRestore.}
  restores.requestedSource: {note: "Its spec.source, as JSON. Absent where an older operator kept none."}
  restores.location: {type: SourceLocation}
  status.failedRestores:
    name: FailedRestore
    note: Such a restore changed nothing, so its name may be tried again on the same EtcdCluster.
  status.joining: {note: Written before its volume is made.}
  status.removing: {note: Written before it is removed.}
  status.replacing: {name: Replacing, required: [member, cause, message, since]}
  status.provenTemplate: {note: A rollout is complete when this equals the digest of the wanted template.}
  status.failedTemplate: {name: FailedTemplate, required: [digest, member, message]}
  status.awaitingApproval: {note: It is the digest of the pod template.}
  status.hibernation: {name: HibernationStatus, required: [phase, since]}
  status.pair: {name: PairStatus}
  pair.heedsPromote: {note: The operator reports bootstrap.restore.standby.promote only if this is set.}
  pair.yields: {note: It will follow the other side.}
  pair.lastTurn: {note: The lookup Job that decided `start` has read it.}
  pair.scope, turn.scope: {note: "`epochScope` builds the value."}
  status.turn: {name: ClusterEpoch, required: [claim], note: "`turn` is the stored name for an epoch."}
  turn.number: {note: "Without it, the claim has not been made yet, or its result has not been read."}
  status.handover: {name: ClusterHandover, required: [id, phase, since]}
  handover.schedule: {note: That field may be removed while the cluster is closed.}
  handover.stored: {note: For phase Closed.}
  handover.ifVoided: {note: For phase Reopening. The cluster reopens only if it voids the handover before the standby takes it.}
  handover.bumped: {note: For phase Reopened. The revision jumps if the cluster had closed.}
  handover.reopenedRevision: {note: It is carried over from that handover. See `hasReopenedSince`.}
  status.usedHandovers: {note: The newest first. They keep an ID that is left in Git from acting again.}
  status.demotion:
    name: Demotion
    required: [phase, since]
    note: The fields of `AbandonedWrites` are set only if the successor took over without a completed handover.
  status.abandoned: {name: AbandonedWrites, required: [fromRevision, message]}
  status.restart: {name: RestartStatus}
  status.leaderChange: {name: LeaderChangeStatus}
  status.restart, status.leaderChange: {required: [requestedAt, phase, message, since]}
  restart.since, leaderChange.since: {note: When the phase began.}
  status.standby: {type: ClusterStandby}
  status.import: {name: ImportStatus, required: [phase, since]}
  import.phase:
    enum: [Checking, Following, TakingOver, Returning, Copying, Completed]
    note: >-
      In Following a new learner copies the data, in TakingOver the new members replace the old, and in Returning a
      cancelled import is undone.
  import.oldMembers: {note: Each reconcile computes it anew.}
  import.action:
    name: ImportAction
    required: [command]
    note: Each reconcile computes it anew, so the operator withdraws it as soon as the change is no longer safe.
  action.scale: {required: [statefulSet, replicas]}
  action.select: {required: [service, selector], note: Replaces the whole selector.}
  status.transition:
    name: Transition
    note: >-
      It builds a new incarnation with its own token, seed and volumes, and stays until the next one starts. See
      src/operator/cluster/plan/recovery/DESIGN.md#transitions.
  transition.clusterID: {note: Hexadecimal. Set when the new seed has been validated.}
  transition.restore: {type: LatchedRestore, note: What is restored. Absent in a recovery.}
  transition.reached: {note: Set once the seed has its data.}
  transition.lineages: {note: Complete once the seed has its data.}
  transition.sizes:
    note: >-
      The operator checks by them that the backup fits. They are kept out of `restore`, because the seed's volume
      carries a digest of `restore`, and the operator replaces the volume if that digest changes.
  EtcdCluster.status.waitingSince:
    note: >-
      That is when the message of condition Progressing last changed. The operator reports NoProgress if this time
      gets too old.
  status.problems: {type: ClusterProblem, note: Absent if there is none.}
  status.incident: {name: Incident}
  status.recoveredIncidents: {note: A consent works only once.}
  EtcdCluster.status.conditions: {type: Condition}
  status.members: {name: MemberStatus, required: [leader, learner, healthy]}
  members.id: {note: Absent until the cluster knows the member.}
  members.statefulSetHash: {note: The spec itself is recorded on its volume.}
  members.unhealthySince: {note: Absent while it is healthy.}
  members.sick: {required: [cause, since]}
  members.raftTerm, members.raftIndex, members.dbSizeBytes, members.diskFreeBytes, members.diskSizeBytes:
    note: Refreshed at most once a minute. The last value is kept while the member is unreachable.
  members.revision: {note: The revision at the last durable log entry.}

  # EtcdBackup and EtcdBackupSchedule
  spec.verify: {name: Verification}
  spec.lock, copy.lock: {name: BackupLock}
  spec.retention, copy.retention: {name: BackupRetention, note: A backup is kept if any rule selects it. The newest verified one is always kept.}
  spec.reverify: {name: BackupReverify}
  reverify.schedule: {note: It is in the time zone of the schedule.}
  spec.copy: {name: BackupCopy}
  spec.continuous: {name: ContinuousBackup}
  EtcdBackup.status.phase: {name: BackupPhase}
  status.job: {note: "Name of the Job, which is also this object's."}
  status.artifact, status.lastArtifact:
    name: BackupArtifact
    required: [uri, sizeBytes, checksum, revision, compactRevision, hashKV, clusterID]
    note: A backup's stored file.
  artifact.uri: {note: "Such as s3://bucket/key or pvc://claim/path. It names the source.location of an EtcdRestore."}
  artifact.sizeBytes: {note: Stored bytes.}
  artifact.checksum: {note: "sha256:<hex> of the stored bytes."}
  artifact.clusterID: {note: Hexadecimal.}
  artifact.lock, lastArtifact.lock: {type: Lock}
  EtcdBackup.status.lineage: {note: It tells apart clusters that had the same name.}
  status.verified: {type: PassedVerification, note: Set only after the stored object was read again or booted.}
  EtcdBackup.status.reason: {type: 'Reason<"backup", "Complete">', note: Why the backup has not succeeded.}
  EtcdBackup.status.conditions: {type: Condition<"backup">}
  status.lastVerifiedTime: {note: That backup has every write that was acknowledged before this time.}
  status.lastVerifiedBackup: {note: A scheduleRef restores it.}
  status.reverify: {name: ReverifyStatus, required: [startTime, passed, damaged, damagedKeys]}
  status.copy: {name: CopyStatus, required: [jobUID, digest, endTime, message, consecutiveFailures]}
  copy.digest: {note: The backup counts by its UID. A new Job is due when the digest changes.}
  status.extra: {name: ExtraStatus, required: [clusterID, storage]}
  extra.due: {name: DueBackup, required: [cause, since, backup, failures]}
  due.cause: {type: '"Immediate" | "Restored" | "Moved" | "Woken"'}
  status.archive: {type: ArchiveStatus}
  status.stored: {name: StoredStatus, required: [folder]}
  stored.problem: {enum: [Unverified, Ambiguous]}
  EtcdBackupSchedule.status.conditions: {type: Condition<"schedule">}

  # EtcdRestore
  spec.cancel: {note: It is the only field that can change.}
  spec.clusterSpec: {type: EtcdClusterSpec}
  spec.source, restore.source: {name: RestoreSource}
  spec.source.location, restore.source.location: {name: SourceLocation}
  location.pvc: {type: 'Required<BackupDestination>["pvc"]'}
  location.s3: {type: 'Required<BackupDestination>["s3"]'}
  location.gcs: {type: 'Required<BackupDestination>["gcs"]'}
  location.azure: {type: 'Required<BackupDestination>["azure"]'}
  source.scheduleRef: {note: "The newest verified backup of this schedule, or its newest archived state."}
  source.targetIndex: {note: It needs `history`.}
  EtcdRestore.status.phase, transition.phase, phases.phase: {name: RestorePhase}
  phases: {name: PhaseTime}
  status.source: {name: ResolvedSource, required: [location, uri]}
  status.source.location: {type: RestoreLocation}
  status.source.encryption: {type: BackupEncryption}
  source.sizes: {note: Absent if neither a lookup nor an EtcdBackup has reported them.}
  source.point: {type: ArchivePoint}
  EtcdRestore.status.conditions: {type: Condition<"restore">}

  # EtcdRole and EtcdUser
  spec.permissions: {name: KeyPermission}
  spec.authentication: {name: UserAuthentication}
  spec.secretTemplate: {name: SecretTemplate}
  EtcdRole.status.conditions, EtcdUser.status.conditions: {type: Condition<"user">}

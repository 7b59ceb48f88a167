# The operator's permissions. templates/rbac.yaml puts them into a ClusterRole, or into a Role in each
# watched namespace. Run `bash manifests/build.sh` after a change. Secrets are read by
# name and never listed or deleted. No rule gives access to pods/exec. Only the ClusterRole also lists nodes
# and gets PersistentVolumes.
- apiGroups: [quoin.dev]
  resources: [etcdclusters] # a restore of mode NewCluster makes one; patch sets the finalizers of a final backup and an import
  verbs: [get, list, watch, create, patch]
- apiGroups: [quoin.dev]
  resources: [etcdbackups] # created for schedules and in-place restores; old ones are deleted
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [quoin.dev]
  resources: [etcdbackupschedules]
  verbs: [get, list, watch]
- apiGroups: [quoin.dev]
  resources: [etcdrestores] # an annotation keeps the outcome, so that a copy does not run again
  verbs: [get, list, watch, patch]
- apiGroups: [quoin.dev]
  resources: [etcdclusters/status, etcdbackups/status, etcdbackupschedules/status, etcdrestores/status]
  verbs: [update]
- apiGroups: [quoin.dev]
  resources: [etcdusers, etcdroles]
  verbs: [get, list, watch]
- apiGroups: [quoin.dev]
  resources: [etcdusers/status, etcdusers/finalizers, etcdroles/status]
  verbs: [update]
# Owner references with blockOwnerDeletion need it.
- apiGroups: [quoin.dev]
  resources: [etcdclusters/finalizers, etcdbackups/finalizers, etcdbackupschedules/finalizers, etcdrestores/finalizers]
  verbs: [update]
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [apps]
  resources: [deployments] # the archivers of spec.continuous; nothing else needs this right
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [batch]
  resources: [jobs]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [batch]
  resources: [cronjobs] # that of spec.reverify is deleted with the field
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [""]
  resources: [services] # those of spec.memberServices are deleted when the cluster shrinks
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [""]
  resources: [persistentvolumeclaims]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [""]
  resources: [secrets] # the clusters' certificates, and Secrets that a spec names
  verbs: [get, create, update]
- apiGroups: [cert-manager.io]
  resources: [certificates] # where spec.tls names an issuer
  verbs: [get, create, patch]
- apiGroups: [""]
  resources: [pods] # an annotation on its pod promotes a standby, and a label serves spec.serviceAliases
  verbs: [get, list, watch, patch, delete]
- apiGroups: [""]
  resources: [pods/log] # a Job's log has its progress, a standby's state, and the whole of a report that Kubernetes has cut
  verbs: [get]
- apiGroups: [""]
  resources: [pods/resize] # without this right, members restart for a larger memory request
  verbs: [patch]
- apiGroups: [""]
  resources: [resourcequotas, limitranges] # without this right, the operator cannot tell beforehand whether more memory fits
  verbs: [list]
- apiGroups: [networking.k8s.io]
  resources: [networkpolicies] # an import begins only if its members are protected as the old ones are
  verbs: [list]
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [get, list, watch, create, patch]
- apiGroups: [events.k8s.io]
  resources: [events] # listed to find out why a pod does not start
  verbs: [create, list]
# One Lease in each served namespace keeps a second operator out. Kubernetes cannot limit create to a name.
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [create]
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [quoin-namespace-claim]
  verbs: [get, update]

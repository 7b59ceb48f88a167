# The demo's cluster. The demo destroys its members, so it has a name that no real cluster has.
apiVersion: quoin.dev/v1alpha1
kind: EtcdCluster
metadata: {name: quoin-demo}
spec:
  replicas: 3
  storage: {size: 1Gi}

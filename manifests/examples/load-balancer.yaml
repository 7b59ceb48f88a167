# One load balancer for the cluster and one for each member, with DNS records from external-dns.
# The operator needs LoadBalancer in untrustedNamespaces.allowedServiceTypes. See docs/external-access.md.
apiVersion: quoin.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: orders
spec:
  replicas: 3
  storage: {size: 8Gi}
  clientService:
    type: LoadBalancer
    loadBalancerSourceRanges: [192.0.2.0/24]
    annotations:
      external-dns.kubernetes.io/hostname: orders.etcd.example.com
      # For external-dns before 0.22.
      external-dns.alpha.kubernetes.io/hostname: orders.etcd.example.com
  memberServices:
    type: LoadBalancer
    loadBalancerSourceRanges: [192.0.2.0/24]
    annotations:
      external-dns.kubernetes.io/hostname: orders-{index}.etcd.example.com
      external-dns.alpha.kubernetes.io/hostname: orders-{index}.etcd.example.com

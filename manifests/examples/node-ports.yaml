# DNS records for a load balancer that Kubernetes does not manage. It forwards the node ports below
# to the nodes. external-dns needs --source=crd.
# The operator needs NodePort in untrustedNamespaces.allowedServiceTypes. See docs/external-access.md.
apiVersion: quoin.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: orders
spec:
  replicas: 3
  storage: {size: 8Gi}
  clientService:
    type: NodePort
    nodePort: 32379
    host: orders.etcd.example.com
  memberServices:
    type: NodePort
    nodePorts: [32380, 32381, 32382]
    hostTemplate: orders-{index}.etcd.example.com
---
apiVersion: externaldns.k8s.io/v1alpha1
kind: DNSEndpoint
metadata:
  name: orders
spec:
  endpoints:
    - {dnsName: orders.etcd.example.com, recordType: A, targets: [192.0.2.10]}
    - {dnsName: orders-0.etcd.example.com, recordType: CNAME, targets: [orders.etcd.example.com]}
    - {dnsName: orders-1.etcd.example.com, recordType: CNAME, targets: [orders.etcd.example.com]}
    - {dnsName: orders-2.etcd.example.com, recordType: CNAME, targets: [orders.etcd.example.com]}

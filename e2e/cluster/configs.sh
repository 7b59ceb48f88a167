# configs.sh: writes the configuration files of the nodes' programs. Source it after settings.sh. The
# unusual values are for machines with few privileges. README.md#unusual-settings explains each.

cni_range() { echo "[{\"subnet\": \"$(pod_subnet "$1")\"}]"; }
cni_route() { echo "{\"dst\": \"$(by_family 0.0.0.0/0 ::/0)\"}"; }

write_cni_config() { # NODE
  mkdir -p "$state/cfg/cni$1"
  cat >"$state/cfg/cni$1/10-quoin.conflist" <<END
{
  "cniVersion": "1.0.0",
  "name": "quoin",
  "plugins": [
    {
      "type": "bridge", "bridge": "cni0", "isGateway": true, "ipMasq": false, "hairpinMode": true,
      "ipam": {
        "type": "host-local", "dataDir": "/run/cni-ipam",
        "ranges": [$(of_all_families cni_range "$1")], "routes": [$(of_all_families cni_route)]
      }
    },
    {"type": "portmap", "capabilities": {"portMappings": true}}
  ]
}
END
}

write_containerd_config() { # NODE
  # Images are imported, so a pull fails at once. registry.sh adds an exception for its registry.
  mkdir -p "$state/cfg/registries/_default"
  cat >"$state/cfg/registries/_default/hosts.toml" <<END
server = "http://127.0.0.1:1"
[host."http://127.0.0.1:1"]
END
  if containerd --version | grep -q ' v\?2\.\|/v2 '; then
    containerd_config_2 "$1"
  else
    containerd_config_1 "$1"
  fi >"$state/cfg/containerd$1.toml"
}

containerd_config_1() {
  cat <<END
version = 2
root = "/var/lib/containerd"
state = "/run/containerd"
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.btrfs", "io.containerd.snapshotter.v1.zfs", "io.containerd.snapshotter.v1.devmapper", "io.containerd.snapshotter.v1.aufs"]
[grpc]
  address = "/run/containerd/containerd.sock"
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "$pause_image"
  restrict_oom_score_adj = true
  disable_apparmor = true
  [plugins."io.containerd.grpc.v1.cri".registry]
    config_path = "$state/cfg/registries"
  [plugins."io.containerd.grpc.v1.cri".containerd]
    snapshotter = "overlayfs"
    default_runtime_name = "runc"
    [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
      runtime_type = "io.containerd.runc.v2"
      [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc.options]
        SystemdCgroup = false
  [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "$(cni_folder)"
    conf_dir = "$state/cfg/cni$1"
END
}

containerd_config_2() {
  local plugins="bin_dirs = [\"$(cni_folder)\"]"
  if [[ $(containerd --version) =~ \ v?2\.0\. ]]; then plugins="bin_dir = \"$(cni_folder)\""; fi
  cat <<END
version = 3
root = "/var/lib/containerd"
state = "/run/containerd"
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.nri.v1.nri"]
[grpc]
  address = "/run/containerd/containerd.sock"
[plugins."io.containerd.cri.v1.images"]
  snapshotter = "overlayfs"
  [plugins."io.containerd.cri.v1.images".registry]
    config_path = "$state/cfg/registries"
  [plugins."io.containerd.cri.v1.images".pinned_images]
    sandbox = "$pause_image"
[plugins."io.containerd.cri.v1.runtime"]
  restrict_oom_score_adj = true
  disable_apparmor = true
  [plugins."io.containerd.cri.v1.runtime".containerd.runtimes.runc]
    runtime_type = "io.containerd.runc.v2"
    [plugins."io.containerd.cri.v1.runtime".containerd.runtimes.runc.options]
      SystemdCgroup = false
  [plugins."io.containerd.cri.v1.runtime".cni]
    $plugins
    conf_dir = "$state/cfg/cni$1"
END
}

write_kubelet_config() { # NODE
  cat >"$state/cfg/kubelet$1.yaml" <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
address: $(node_ip "$1")
authentication: {anonymous: {enabled: false}, webhook: {enabled: true}, x509: {clientCAFile: $pki/ca.crt}}
authorization: {mode: Webhook}
tlsCertFile: $pki/kubelet-serving.crt
tlsPrivateKeyFile: $pki/kubelet-serving.key
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
cgroupDriver: cgroupfs
cgroupRoot: $(node_cgroup_root "$1")
staticPodPath: /var/lib/static-pods
volumePluginDir: /var/lib/kubelet/volume-plugins
failCgroupV1: false
failSwapOn: false
clusterDNS: ["$(node_ip 1)"]
clusterDomain: $dns_domain
resolvConf: $state/cfg/resolv.conf
healthzBindAddress: 127.0.0.1
maxPods: 60
maxOpenFiles: 20000
oomScoreAdj: 0
makeIPTablesUtilChains: false
serializeImagePulls: false
nodeStatusUpdateFrequency: 3s
nodeLeaseDurationSeconds: 8
# Imported images cannot be pulled again, so the kubelet must never remove them.
imageMinimumGCAge: 24h
imageGCHighThresholdPercent: 100
imageGCLowThresholdPercent: 99
evictionHard: {memory.available: 100Mi, nodefs.available: 1%, imagefs.available: 1%, nodefs.inodesFree: 1%}
END
  echo "nameserver $(node_ip 1)" >"$state/cfg/resolv.conf"
}

write_proxy_config() { # NODE
  cat >"$state/cfg/proxy$1.yaml" <<END
apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
mode: nftables
clientConnection: {kubeconfig: $pki/proxy.conf}
clusterCIDR: $(of_all_families pod_cidr)
hostnameOverride: node$1
bindAddress: $(node_ip "$1")
healthzBindAddress: 127.0.0.1:10256
metricsBindAddress: 127.0.0.1:10249
oomScoreAdj: 0
conntrack: {maxPerCore: 0, min: 0, tcpEstablishedTimeout: 0s, tcpCloseWaitTimeout: 0s}
# A Service answers 100 ms after it appears instead of a second.
nftables: {minSyncPeriod: 100ms, syncPeriod: 30s}
END
}

write_dns_config() {
  cat >"$state/cfg/Corefile" <<END
.:53 {
  bind $(node_ip 1)
  errors
  health 127.0.0.1:8181
  ready 127.0.0.1:8182
  kubernetes $dns_domain in-addr.arpa ip6.arpa {
    kubeconfig $pki/coredns.conf quoin-$RUN
    pods insecure
    ttl 2
  }
  cache 2
}
END
}

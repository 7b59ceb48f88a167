#!/usr/bin/env bash
# stand-ins.sh ETCD_IMAGE: gives the Docker daemon substitutes for the images that docs/docker.md pulls.
# One has etcd 3.5 with the settings of etcd's Dockerfile, and one has Debian's busybox.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/../cluster/settings.sh"
reference=${1:?name an image}
programs=$(bash "$root_dir/e2e/tools/build.sh" etcd35)
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"

mkdir -p etcd/{usr/local/bin,var/etcd,var/lib/etcd}
mkdir -m 1777 etcd/tmp
cp "$programs"/{etcd,etcdctl,etcdutl} etcd/usr/local/bin/
tar -c -C etcd . |
  docker import --change 'WORKDIR /var/lib/etcd/' --change 'CMD ["/usr/local/bin/etcd"]' - "$reference"

# The package is not installed, because it would replace the machine's own busybox.
apt-get download -qq -o APT::Sandbox::User=root busybox-static
dpkg-deb -x busybox-static_*.deb package
install -D "$(find package -type f -path '*/bin/busybox')" busybox/bin/chown
tar -c -C busybox . | docker import - busybox

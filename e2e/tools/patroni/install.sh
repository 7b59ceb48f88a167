#!/usr/bin/env bash
# install.sh FOLDER: puts the distribution's Patroni and PostgreSQL into FOLDER/debian, and PyPI's
# Patroni into FOLDER/pypi. The packages are only unpacked, because installing them would create a
# database and enable its service.
set -euo pipefail
out=$1

mkdir -p "$out"/apt/{lists,archives}/partial
apt=(-qq -o "Dir::State::Lists=$out/apt/lists" -o "Dir::Cache=$out/apt" -o Debug::NoLocking=true)
# The update fails if any source does, also one that has none of these packages.
apt-get "${apt[@]}" update || true
major=$(apt-cache "${apt[@]}" depends postgresql | sed -n 's/.*Depends: postgresql-\([0-9]*\)$/\1/p')
# This also downloads the dependencies that the machine lacks. Beside pyOpenSSL, urllib3 needs idna.
apt-get "${apt[@]}" install --download-only --reinstall --no-install-recommends \
  patroni python3-etcd python3-idna "postgresql-$major" "postgresql-client-$major"
for package in "$out"/apt/archives/*.deb; do dpkg-deb -x "$package" "$out/debian"; done
rm -r "$out/apt"

/usr/bin/python3 -m pip install --quiet --no-compile --no-deps --target "$out/pypi" -r requirements.txt
# PostgreSQL refuses to run as root.
chmod -R a+rX "$out"

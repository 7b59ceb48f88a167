#!/usr/bin/env bash
# Prints the Secrets for both sides of pair.yaml. It needs OpenSSL 3 and kubectl, and contacts no server.
# The current folder must have the file `identity` from age-keygen, and gets the CA and the password.
# A later run in that folder keeps those, and renews the certificates for a year.
set -euo pipefail
umask 077

if [[ $# != 3 || ! -s identity ]]; then
  echo "run: age-keygen -o identity; bash $0 NAMESPACE NAMESPACE HOST_THAT_CLIENTS_DIAL >secrets.yaml" >&2
  exit 2
fi
hosts="DNS:$3,DNS:localhost,IP:127.0.0.1"
for namespace in "$1" "$2"; do
  hosts+=",DNS:orders-client.$namespace.svc,DNS:*.orders-peer.$namespace.svc"
done

issue() {
  openssl ecparam -name prime256v1 -genkey -noout | openssl pkey -out "$1.key"
  openssl req -config /dev/null -x509 -subj "/CN=$1" -key "$1.key" -out "$1.crt" "${@:2}"
}
secret() {
  echo ---
  kubectl create secret generic "$@" --dry-run=client -o yaml
}
certificate() {
  issue "$@" -days 365 -CA ca.crt -CAkey ca.key
  secret "orders-tls-$1" --from-file=ca.crt --from-file="tls.crt=$1.crt" --from-file="tls.key=$1.key"
}

[[ -e ca.crt ]] || issue ca -days 3650 -addext basicConstraints=critical,CA:TRUE -addext keyUsage=critical,keyCertSign
[[ -e password ]] || openssl rand -hex 16 | tr -d '\n' >password
certificate server -addext extendedKeyUsage=serverAuth -addext "subjectAltName=$hosts"
certificate root -addext extendedKeyUsage=clientAuth
certificate app -addext extendedKeyUsage=clientAuth
secret app-password --from-file=password
secret backup-key --from-file=identity

#!/bin/sh
# Writes the files of the shop's two Secrets into a new directory. Needs OpenSSL 3.
set -eu
domain=shop-peers.${2:?usage: make-secrets.sh DIRECTORY NAMESPACE}.svc.cluster.local
umask 077
mkdir "$1" "$1/shop-archive" "$1/shop-peer-tls"
cd "$1"

printf %s "$(openssl rand -base64 32)" >shop-archive/key

certificate() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc "$@"; }
certificate -days 3650 -subj "/CN=Shop peers" -keyout ca.key -out shop-peer-tls/ca.crt
certificate -days 365 -subj "/CN=shop" -keyout shop-peer-tls/tls.key -out shop-peer-tls/tls.crt \
  -CA shop-peer-tls/ca.crt -CAkey ca.key -addext "basicConstraints=CA:FALSE" -addext "subjectAltName=DNS:*.$domain"

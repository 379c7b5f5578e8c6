#!/bin/sh
# Writes the files of the shop's two Secrets into a new directory. Needs OpenSSL.
set -eu
umask 077
mkdir "${1:?usage: make-secrets.sh DIRECTORY}"
for secret in shop-archive shop-cluster; do
  mkdir "$1/$secret"
  printf %s "$(openssl rand -base64 32)" >"$1/$secret/key"
done

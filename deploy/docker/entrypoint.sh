#!/bin/sh
# The image's entry point. Arguments go to harmony. Without any it starts a node: the one that node.conf and the
# HARMONY_ variables describe, or a single node to try if neither was touched.
set -eu
[ $# -eq 0 ] || exec harmony "$@"

config=${CONFIG_FILE:-/etc/harmony/node.conf}
if env | grep -v '^HARMONY_DATA_DIR=' | grep -q '^HARMONY_' || ! cmp -s "$config" "$(dirname "$0")/node.conf"; then
  exec harmony start --config "$config"
fi

echo "warning: nothing is configured, so this is a single node to try, without TLS or logins." \
  "Publish its port on loopback only: -p 127.0.0.1:2379:2379" >&2
exec harmony start --insecure --data-dir "$HARMONY_DATA_DIR" --listen-client-urls http://0.0.0.0:2379

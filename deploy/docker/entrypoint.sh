#!/bin/sh
# The image's entry point. Arguments go to harmony. Without any it starts a node: the one that node.conf and the
# HARMONY_ variables describe, or a single node if they say no more than where its data is and who may use it.
set -eu
[ $# -eq 0 ] || exec harmony "$@"

config=${CONFIG_FILE:-/etc/harmony/node.conf}
if env | grep -Ev '^HARMONY_(DATA_DIR|ROOT_PASSWORD|INSECURE|INSECURE_TRANSPORT)=' | grep -q '^HARMONY_' ||
  ! cmp -s "$config" "$(dirname "$0")/node.conf"; then
  exec harmony start --config "$config"
fi

if [ -z "${HARMONY_ROOT_PASSWORD:-}${HARMONY_INSECURE:-}" ]; then
  echo "Clients outside of this container need a login. To create the first: -e HARMONY_ROOT_PASSWORD=..." >&2
fi
exec harmony start --set harmony.server.insecure-transport=on --data-dir "$HARMONY_DATA_DIR" \
  --listen-client-urls http://0.0.0.0:2379

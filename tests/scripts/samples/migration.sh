#!/usr/bin/env bash
# Runs the demo of samples/Migration against a new PostgreSQL, which listens only on a Unix socket.
#
#   dotnet build -c Release && tests/scripts/samples/migration.sh
set -euo pipefail
cd "$(dirname "$0")/../../.."
sample=$PWD/samples/Migration/bin/${CONFIGURATION:-Release}/net10.0/Migration.dll

if ! initdb=$(compgen -G '/usr/lib/postgresql/*/bin/initdb' | sort -V | tail -n 1); then
  echo "skipped: postgresql is not installed"
  exit 77
fi

work=$(mktemp -d)
cd "$work"

# PostgreSQL does not run as root.
as_owner=()
if [ "$(id -u)" -eq 0 ]; then
  chown postgres .
  as_owner=(runuser -u postgres --)
fi

pg_ctl() { "${as_owner[@]}" "${initdb%/*}/pg_ctl" --pgdata data --silent --timeout 300 "$@"; }
trap 'pg_ctl stop --mode immediate || true; rm -rf "$work"' EXIT
pg_ctl init -o '--auth trust --username demo --encoding UTF8 --no-sync'
pg_ctl start --log log -o "-c listen_addresses='' -c unix_socket_directories=$work -c fsync=off"

dotnet "$sample" demo "Host=$work;Username=demo;Database=postgres"

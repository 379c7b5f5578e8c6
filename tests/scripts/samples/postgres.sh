# shellcheck shell=bash
# For scripts to source: starts a new PostgreSQL on a Unix socket, in a temporary directory that becomes the current
# one. Both end with the script. It defines the connection string $postgres, and the function sql.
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

sql() { "${initdb%/*}/psql" --quiet --no-psqlrc --tuples-only --no-align -h "$work" -U demo postgres -c "$1"; }

postgres="Host=$work;Username=demo;Database=postgres"

#!/usr/bin/env bash
# Runs the demo of samples/Migration and the usual slips against a new PostgreSQL, which listens only on a Unix socket.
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

# refuses TEXT ARGUMENTS...: the tool fails with that error, before it copies anything.
refuses() {
  local status=0
  timeout 120 dotnet "$sample" "${@:2}" 2>error || status=$?
  cat error
  [ "$status" -eq 3 ] && grep -q "$1" error
}

sql() { "${initdb%/*}/psql" --quiet --no-psqlrc --tuples-only --no-align -h "$work" -U demo postgres -c "$1"; }

postgres="Host=$work;Username=demo;Database=postgres"
mkdir empty
refuses 'not a data directory' out "$postgres" empty
refuses 'no table "journal"' in "$postgres" new
[ ! -e new ]

# The plugin's Csv mode has the tags in a column. They must arrive, and return in the tag table.
sql "
  CREATE TABLE journal (
    ordering bigserial PRIMARY KEY, deleted boolean NOT NULL, persistence_id varchar(255) NOT NULL,
    sequence_number bigint NOT NULL, created bigint NOT NULL, tags varchar(100), message bytea NOT NULL,
    identifier integer, manifest varchar(500), writer_uuid varchar(128));
  CREATE TABLE snapshot (
    persistence_id varchar(255) NOT NULL, sequence_number bigint NOT NULL, created bigint NOT NULL, snapshot bytea,
    manifest varchar(500), serializer_id integer, PRIMARY KEY (persistence_id, sequence_number));
  INSERT INTO journal VALUES (1, false, 'a', 1, 1, ';paid;', 'x', 4, '', 'writer')"

# The SQL journal starts by creating what is missing. That takes longer here than the 5 s that its read journal waits.
sql "
  CREATE SEQUENCE commands;
  CREATE FUNCTION delay() RETURNS event_trigger LANGUAGE plpgsql AS
    'BEGIN IF nextval(''public.commands'') = 1 THEN PERFORM pg_sleep(6); END IF; END';
  CREATE EVENT TRIGGER slow_start ON ddl_command_start EXECUTE FUNCTION delay()"
dotnet "$sample" in "$postgres" new
refuses 'CREATE SCHEMA' out "$postgres;Search Path=moved" new
sql 'CREATE SCHEMA moved'
dotnet "$sample" out "$postgres;Search Path=moved" new
[ "$(sql 'SELECT tag FROM moved.tags')" = paid ]

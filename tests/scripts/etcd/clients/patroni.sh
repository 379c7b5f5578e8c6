# Patroni must keep its primary when HarmonyDB's leader is killed, and fail over when the primary is.

PATH=$PATH:$(ls -d /usr/lib/postgresql/*/bin 2>/dev/null | tail -n 1 || true)
need patroni pg_ctl psql
start_cluster
enable_auth patroni /service/

# PostgreSQL does not run as root.
as_owner=()
mkdir "$work/pg"
if [ "$(id -u)" -eq 0 ]; then
  as_owner=(setpriv --reuid postgres --regid postgres --init-groups)
  chmod 711 "$work"
  chown postgres "$work/pg"
fi

pg_port() { echo "${spare_ports[$1]}"; }
rest() { echo "127.0.0.1:${spare_ports[$1 + 2]}"; }
sql() { psql -XAtq -h 127.0.0.1 -p "$(pg_port "$1")" -U postgres -c "$2"; }
stop_postgres() { (cd / && "${as_owner[@]}" pg_ctl stop -D "$work/pg/$1" -m immediate) >/dev/null 2>&1 || true; }
before_cleanup() { stop_postgres 1 && stop_postgres 2; }

# Without use_proxies, Patroni 3.0 lists the members before it logs in, which is denied.
start_patroni() {
  cat >"$work/pg/$1.yml" <<YAML
scope: test
name: pg$1
restapi: { listen: "$(rest "$1")", connect_address: "$(rest "$1")" }
etcd3: { hosts: "$(urls | sed 's#http://##g')", username: patroni, password: patroni-secret, use_proxies: true }
bootstrap:
  dcs: { ttl: 20, loop_wait: 2, retry_timeout: 9 }
  initdb: [no-sync]
  pg_hba: [host all all 127.0.0.1/32 trust, host replication all 127.0.0.1/32 trust]
postgresql:
  listen: 127.0.0.1:$(pg_port "$1")
  connect_address: 127.0.0.1:$(pg_port "$1")
  data_dir: $work/pg/$1
  pgpass: $work/pg/$1.pgpass
  authentication: { superuser: { username: postgres }, replication: { username: replicator, password: replicator } }
  parameters: { unix_socket_directories: "$work/pg" }
watchdog: { mode: "off" }
YAML
  run "patroni$1" env -C "$work/pg" "${as_owner[@]}" patroni "$work/pg/$1.yml"
}

is() { curl -sf --max-time 5 "http://$(rest "$1")/$2"; }
has_rows() { [ "$(sql "$1" 'select count(*) from rows')" = "$2" ]; }

start_patroni 1
await "the primary" is 1 primary
start_patroni 2
await "the replica" is 2 replica
sql 1 'create table rows (n int)'
say "$(patroni --version) runs a primary and a replica"

# For longer than the TTL of Patroni's lease, every insert must succeed.
kill_leader
for n in $(seq 25); do
  sql 1 "insert into rows values ($n)" || fail "the primary was demoted"
  sleep 1
done
is 1 primary >/dev/null && is 2 replica >/dev/null || fail "the roles changed"
await "the rows on the replica" has_rows 2 25
say "the primary stayed"

stop patroni1
stop_postgres 1
await "the failover" is 2 primary
await "a write on the new primary" sql 2 'insert into rows values (26)'
has_rows 2 26 || fail "rows were lost"
say "the replica took over when the primary's lease expired"

# What the scenarios of clients.sh share: processes, ports, a real etcd, and a cluster of three nodes.

export ETCDCTL_API=3 PYTHONDONTWRITEBYTECODE=1 no_proxy=127.0.0.1
harmony=(dotnet "$PWD/src/HarmonyDB.Cli/bin/Release/net10.0/harmony.dll")
python=${PYTHON:-/usr/bin/python3} # the one that sees Debian's packages
work=$(mktemp -d)
declare -A pids

# Set by use_tls and enable_auth.
scheme=http server_tls="" etcd_tls=() client_flags=() curl_tls=()

say() { printf '%3d s  %s\n' "$SECONDS" "$*"; }
fail() { echo "FAILED: $*" >&2 && exit 1; }
missing() { echo "skipped: $1 is not installed" && exit 77; }
need() { for program; do command -v "$program" >/dev/null || missing "$program"; done; }

# run NAME COMMAND...: starts a process that is ended on exit.
run() {
  "${@:2}" >>"$work/$1.log" 2>&1 </dev/null &
  pids[$1]=$!
}

# stop NAME [SIGNAL]
stop() {
  kill "-${2:-KILL}" "${pids[$1]}" 2>/dev/null || true
  wait "${pids[$1]}" 2>/dev/null || true
  unset "pids[$1]"
}

before_cleanup() { :; }
cleanup() {
  local status=$? name
  if [ "$status" -ne 0 ] && [ "$status" -ne 77 ]; then tail -n 8 "$work"/*.log | cut -c 1-300 || true; fi
  for name in "${!pids[@]}"; do stop "$name"; done
  before_cleanup
  rm -rf "$work"
}
trap cleanup EXIT
trap 'exit 1' INT TERM

# await WHAT COMMAND...: repeats the command until it succeeds, for two minutes at most.
await() {
  local deadline=$((SECONDS + 120))
  until "${@:2}" >"$work/await.log" 2>&1; do
    [ "$SECONDS" -lt "$deadline" ] || fail "timed out waiting for $1"
    sleep 0.2
  done
}

# expect WANTED COMMAND...: the output must be exactly this.
expect() {
  local got
  got=$("${@:2}") || fail "${*:2}"
  [ "$got" = "$1" ] || fail "${*:2} printed '$got', not '$1'"
}

# expect_error TEXT COMMAND...: it must fail, and say so.
expect_error() {
  local got
  if got=$("${@:2}" 2>&1); then fail "${*:2} succeeded"; fi
  [[ $got == *"$1"* ]] || fail "${*:2} printed '$got', not '$1'"
}

need dotnet curl etcdctl "$python"

# Below the ephemeral range, so that no outgoing connection takes the port of a node that is down.
mapfile -t ports < <("$python" -c '
import random, socket
found = 0
for port in random.sample(range(8000, 10000), 1000):
    with socket.socket() as probe:
        if found < 12 and probe.connect_ex(("127.0.0.1", port)):
            found += 1
            print(port)')
spare_ports=("${ports[@]:7}")
url() { echo "$scheme://127.0.0.1:${ports[$1 - 1]}"; }
urls() { echo "$(url 1),$(url 2),$(url 3)"; }
raft_address() { echo "127.0.0.1:${ports[$1 + 2]}"; }

# ctl NODE ARGUMENTS...: etcdctl, as root once authentication is on.
ctl() { etcdctl --endpoints "$(url "$1")" --dial-timeout 20s --command-timeout 20s "${client_flags[@]}" "${@:2}"; }
is_healthy() { curl -sf --max-time 5 "${curl_tls[@]}" "$(url "$1")/health"; }

# use_tls [CLIENT...]: makes a CA and certificates. With clients named, all must show one; the script's is for "root".
use_tls() {
  need openssl
  local name key=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2)
  openssl req -x509 "${key[@]}" -subj /CN=ca -keyout "$work/ca.key" -out "$work/ca.pem" 2>/dev/null
  for name in server root "$@"; do
    openssl req -x509 "${key[@]}" -subj "/CN=$name" -keyout "$work/$name.key" -out "$work/$name.pem" \
      -CA "$work/ca.pem" -CAkey "$work/ca.key" -addext basicConstraints=CA:FALSE -addext subjectAltName=IP:127.0.0.1 \
      -addext extendedKeyUsage=serverAuth,clientAuth 2>/dev/null
  done
  scheme=https
  export ETCDCTL_CACERT=$work/ca.pem CA_FILE=$work/ca.pem
  server_tls="cert-file = \"$work/server.pem\", key-file = \"$work/server.key\""
  etcd_tls=(--cert-file "$work/server.pem" --key-file "$work/server.key")
  curl_tls=(--cacert "$work/ca.pem")
  if [ $# -gt 0 ]; then
    server_tls+=", client-cert-auth = on, trusted-ca-file = \"$work/ca.pem\""
    etcd_tls+=(--trusted-ca-file "$work/ca.pem" --client-cert-auth)
    client_flags=(--cert "$work/root.pem" --key "$work/root.key")
    curl_tls+=("${client_flags[@]}")
  fi
}

# enable_auth USER PREFIX: adds root, and a user who may read and write below the prefix. A password is "USER-secret".
enable_auth() {
  {
    ctl 1 user add root:root-secret
    ctl 1 role add root
    ctl 1 user grant-role root root
    ctl 1 user add "$1:$1-secret"
    ctl 1 role add "$1"
    ctl 1 role grant-permission "$1" --prefix readwrite "$2"
    ctl 1 user grant-role "$1" "$1"
    ctl 1 auth enable
  } >/dev/null
  [ ${#client_flags[@]} -gt 0 ] || client_flags=(--user root:root-secret)
}

# A real etcd at the client address of node 1.
start_etcd() {
  need etcd
  local peer=http://127.0.0.1:${ports[6]}
  ETCD_UNSUPPORTED_ARCH=arm64 run etcd etcd --name etcd --data-dir "$work/etcd" "${etcd_tls[@]}" --bcrypt-cost 4 \
    --listen-client-urls "$(url 1)" --advertise-client-urls "$(url 1)" \
    --listen-peer-urls "$peer" --initial-advertise-peer-urls "$peer" --initial-cluster "etcd=$peer"
  await etcd is_healthy 1
}

# start_node NODE MEMBERS [SETTING]: the members are nodes 1 to MEMBERS. Election timeouts are etcd's, for busy machines.
start_node() {
  local i members=""
  for i in $(seq "$2"); do
    members+="{ name = n$i, raft-address = \"$(raft_address "$i")\", client-urls = [\"$(url "$i")\"] }"$'\n'
  done
  cat >"$work/n$1.conf" <<CONF
harmony {
  name = n$1
  data-dir = "$work/n$1"
  cluster.members = [$members]
  raft { election-timeout-min = 1s, election-timeout-max = 2s }
  server.tls { $server_tls }
  ${3:-}
}
CONF
  restart_node "$1"
}
restart_node() { run "n$1" "${harmony[@]}" start --config "$work/n$1.conf"; }

start_cluster() {
  local i
  for i in 1 2 3; do start_node "$i" 3; done
  for i in 1 2 3; do await "node $i" is_healthy "$i"; done
}

# The steps of docs/operate/from-etcd.md: node 1 takes the place of etcd.
move_from_etcd() {
  ctl 1 snapshot save "$work/etcd.snapshot" >/dev/null 2>&1 || fail "etcdctl snapshot save"
  stop etcd
  "${harmony[@]}" snapshot restore "$work/etcd.snapshot" --data-dir "$work/n1" --name n1 \
    --raft-address "$(raft_address 1)" --client-urls "$(url 1)"
  start_node 1 1
  await "the restored node" is_healthy 1
}

has_voters() { [ "$(ctl 1 member list | grep -c 'started.*false$')" -eq "$1" ]; }
is_added() { ctl 1 member add "n$1" --peer-urls "http://$(raft_address "$1")" || ctl 1 member list | grep "$(raft_address "$1")"; }

# Nodes 2 and 3 join node 1.
grow_cluster() {
  local i
  for i in 2 3; do
    await "node $i to be added" is_added "$i"
    start_node "$i" "$i" "cluster.join = on"
    await "node $i" is_healthy "$i"
    await "node $i to vote" has_voters "$i"
  done
}

find_leader() {
  for leader in 1 2 3; do
    [ -n "${pids[n$leader]:-}" ] && [ "$(ctl "$leader" endpoint status | cut -d , -f 5)" = " true" ] && return
  done
  return 1
}

# Leaves the number of the killed node in $leader.
kill_leader() {
  await "a leader" find_leader
  stop "n$leader"
  say "killed the leader, node $leader"
}

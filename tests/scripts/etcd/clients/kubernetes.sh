# kube-apiserver, which authenticates with its certificate, keeps running while its data is moved from etcd.

need etcd kube-apiserver
use_tls apiserver
start_etcd
enable_auth apiserver /registry/
ctl 1 user grant-role apiserver root >/dev/null # it also compacts, and reads the members' status

openssl genrsa -out "$work/accounts.key" 2048 2>/dev/null
echo 'admin-token,admin,1,system:masters' >"$work/tokens.csv"
start_apiserver() {
  run apiserver kube-apiserver --etcd-servers "$(urls)" --etcd-compaction-interval 20s \
    --etcd-cafile "$work/ca.pem" --etcd-certfile "$work/apiserver.pem" --etcd-keyfile "$work/apiserver.key" \
    --bind-address 127.0.0.1 --advertise-address 127.0.0.1 --secure-port "${spare_ports[0]}" --endpoint-reconciler-type none \
    --tls-cert-file "$work/server.pem" --tls-private-key-file "$work/server.key" --token-auth-file "$work/tokens.csv" \
    --service-account-key-file "$work/accounts.key" --service-account-signing-key-file "$work/accounts.key" \
    --service-account-issuer https://127.0.0.1 --service-cluster-ip-range 10.0.0.0/24
  await kube-apiserver api /readyz
}

api_curl=(curl -sSN --cacert "$work/ca.pem" -H 'Authorization: Bearer admin-token' -H 'Content-Type: application/json')
api_url=https://127.0.0.1:${spare_ports[0]}
api() { "${api_curl[@]}" -f --max-time 30 "$api_url$1" "${@:2}"; }
maps=/api/v1/namespaces/default/configmaps
items() { api "$1" | "$python" -c 'import json, sys; print(json.dumps(json.load(sys.stdin)["items"], sort_keys=True))'; }

# A create whose response was lost is there when it is tried again.
create_once() { api "$maps" -d "{\"metadata\":{\"name\":\"map-$1\"},\"data\":{\"n\":\"$1\"}}" || api "$maps/map-$1"; }
create() { for n in $(seq "$1" "$2"); do await "map-$n" create_once "$n"; done; }
has_watched() { [ "$(grep -o '"name":"map-[0-9]*"' "$work/watch.log" | tr -dc '0-9\n')" = "$(seq "$1")" ]; }

start_apiserver
await "the default namespace" api /api/v1/namespaces/default
run watch "${api_curl[@]}" "$api_url$maps?watch=1"
create 1 50
await "the watch on etcd" has_watched 50
before=$(items "$maps")
say "$(kube-apiserver --version) runs on etcd"

# Paused, so that it writes nothing after the snapshot.
kill -STOP "${pids[apiserver]}"
move_from_etcd
grow_cluster
kill -CONT "${pids[apiserver]}"
await "kube-apiserver on HarmonyDB" api /readyz
expect "$before" items "$maps"
create 51 100
await "the watch after the move" has_watched 100
say "moved: same objects and resource versions, and the open watch continues"

create 101 200 &
writer=$!
await "the writer" api "$maps/map-120"
kill_leader
wait "$writer"
await "the watch after the kill" has_watched 200
say "all 200 objects were written, and watched once and in order"

# A new process has no cache: it reads everything from the two nodes that are left.
before=$(items "$maps")
stop watch
stop apiserver
start_apiserver
expect "$before" items "$maps"

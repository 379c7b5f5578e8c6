# 100,000 watches on one node: in one stream, as Go's client has them, and each in its own, as jetcd does.

need node
for streams in 1 100000; do
  start_node 1 1
  await "the node" is_healthy 1
  node tests/scripts/etcd/clients/watches.js "$(url 1)" "${pids[n1]}" 100000 "$streams" ||
    fail "100,000 watches in $streams streams"
  stop n1
done

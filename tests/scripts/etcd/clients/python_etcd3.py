"""python-etcd3, over gRPC, as the user "app". The arguments are the client ports of three nodes."""
import os
import sys
import unittest

import etcd3
import grpc
from etcd3.events import DeleteEvent, PutEvent

login = {'user': 'app', 'password': 'app-secret', 'ca_cert': os.environ['CA_FILE']}
one, two, three = (etcd3.client('127.0.0.1', port, timeout=30, **login) for port in sys.argv[1:])


class PythonEtcd3(unittest.TestCase):
    def test_keys(self):
        one.put('/app/py/keys/b', '2')
        revision = one.put('/app/py/keys/a', '1').header.revision
        value, meta = two.get('/app/py/keys/a')
        self.assertEqual((b'1', revision, 1), (value, meta.mod_revision, meta.version))
        self.assertEqual([b'2', b'1'], [value for value, _ in three.get_prefix('/app/py/keys/', sort_order='descend')])
        self.assertEqual(2, two.delete_prefix('/app/py/keys/').deleted)

    def test_transactions(self):
        self.assertTrue(one.put_if_not_exists('/app/py/txn', 'a'))
        self.assertFalse(two.put_if_not_exists('/app/py/txn', 'b'))
        self.assertTrue(three.replace('/app/py/txn', 'a', 'c'))
        self.assertEqual(b'c', one.get('/app/py/txn')[0])

    def test_watch_sees_a_lease_end(self):
        events, cancel = two.watch_prefix('/app/py/lease/', prev_kv=True)
        lease = one.lease(600)
        one.put('/app/py/lease/a', 'held', lease=lease)
        self.assertEqual((600, [b'/app/py/lease/a']), (lease.refresh()[0].TTL, list(lease.keys)))
        three.revoke_lease(lease.id)
        seen = [event for _, event in zip(range(2), events)]
        cancel()
        self.assertEqual([(PutEvent, b'held'), (DeleteEvent, b'')], [(type(event), event.value) for event in seen])

    def test_watch_from_a_compacted_revision(self):
        events, _ = three.watch('/app/py/old', start_revision=1)
        self.assertEqual(100, self.raised(etcd3.exceptions.RevisionCompactedError, next, events).compacted_revision)

    def test_key_outside_the_role(self):
        self.assertEqual(grpc.StatusCode.PERMISSION_DENIED, self.raised(grpc.RpcError, one.put, '/other', '1').code())

    def raised(self, kind, action, *arguments):
        with self.assertRaises(kind) as caught:
            action(*arguments)
        return caught.exception


unittest.main(argv=sys.argv[:1], verbosity=0)

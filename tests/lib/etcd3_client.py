"""Exercises python3-etcd3, which uses gRPC's C library, against an empty store on this host.

usage: etcd3_client.py PORT [CA CERTIFICATE KEY]
"""
import io
import os
import queue
import sys

import etcd3
import grpc
from etcd3 import etcdrpc

TIMEOUT = 60


def connect(**options):
    tls = dict(zip(("ca_cert", "cert_cert", "cert_key"), sys.argv[2:]))
    return etcd3.client("127.0.0.1", int(sys.argv[1]), timeout=TIMEOUT, **tls, **options)


def expect(actual, wanted):
    if actual != wanted:
        raise AssertionError(f"got {actual!r:.200}, expected {wanted!r:.200}")


def expect_error(code, text, function, *arguments):
    try:
        function(*arguments)
    except grpc.RpcError as error:
        expect((error.code(), error.details()), (code, text))
    else:
        raise AssertionError(f"no error: {text}")


def check_keys(client):
    large = bytes(range(256)) * 4000  # many times the initial flow-control window
    client.put("large", large)
    expect(client.get("large")[0], large)
    client.put("k/a", "2")
    client.put("k/b", "1")
    found = client.get_prefix("k/", sort_order="ascend", sort_target="value")
    expect([meta.key for _, meta in found], [b"k/b", b"k/a"])
    expect(client.replace("k/a", "2", "3"), True)
    expect(client.replace("k/a", "2", "4"), False)
    expect(client.put_if_not_exists("k/a", "5"), False)
    expect(client.delete_prefix("k/").deleted, 2)
    expect(client.get("k/a"), (None, None))


def check_watches(client):
    first, second = queue.Queue(), queue.Queue()
    watch = client.add_watch_callback("w", first.put)
    client.add_watch_prefix_callback("w", second.put, prev_kv=True)
    client.put("w", "1")
    for responses in first, second:
        expect(responses.get(timeout=TIMEOUT).events[0].value, b"1")
    client.cancel_watch(watch)
    client.delete("w")
    event = second.get(timeout=TIMEOUT).events[0]
    expect((type(event), event.prev_value), (etcd3.events.DeleteEvent, b"1"))


def check_leases(client):
    lease = client.lease(1000)
    client.put("leased", "1", lease=lease)
    expect(lease.refresh()[0].TTL, 1000)
    expect((lease.granted_ttl, list(lease.keys)), (1000, [b"leased"]))
    lease.revoke()
    expect(client.get("leased"), (None, None))
    with client.lock("mutex", ttl=1000) as lock:
        expect(lock.is_acquired(), True)
    expect(client.get("/locks/mutex"), (None, None))


def check_maintenance(client):
    (member,) = client.members
    expect(client.status().leader.id, member.id)
    client.create_alarm(member.id)
    expect([alarm.member_id for alarm in client.list_alarms()], [member.id])
    client.disarm_alarm(member.id)
    client.create_alarm()
    expect([alarm.member_id for alarm in client.list_alarms()], [member.id])
    client.disarm_alarm()
    expect(list(client.list_alarms()), [])
    revision = client.put("last", "1").header.revision
    client.compact(revision)
    expect_error(grpc.StatusCode.OUT_OF_RANGE,
                 "etcdserver: mvcc: required revision has been compacted", client.compact, revision)
    client.defragment()
    snapshot = io.BytesIO()
    client.snapshot(snapshot)
    expect(len(snapshot.getvalue()) % 512, 32)  # pages, and a SHA-256


def check_login(client):
    auth = etcdrpc.AuthStub(client.channel)
    auth.UserAdd(etcdrpc.AuthUserAddRequest(name="root", password="secret"), TIMEOUT)
    auth.UserGrantRole(etcdrpc.AuthUserGrantRoleRequest(user="root", role="root"), TIMEOUT)
    auth.AuthEnable(etcdrpc.AuthEnableRequest(), TIMEOUT)
    root = connect(user="root", password="secret")
    if len(sys.argv) == 2:
        # gRPC refuses call credentials without TLS. The library also sends the token as metadata.
        root.call_credentials = None
    root.put("private", "1")
    client.metadata = (("token", "forged"),)
    expect_error(grpc.StatusCode.UNAUTHENTICATED, "etcdserver: invalid auth token",
                 client.get, "private")


connection = connect()
for check in check_keys, check_watches, check_leases, check_maintenance, check_login:
    check(connection)
os._exit(0)  # the library cannot stop its watch thread cleanly

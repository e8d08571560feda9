#!/usr/bin/python3
"""Checks of the gRPC streams of paxosd, for tests/e2e/paxosd/grpc-streams.bats.

    stream_checks.py URL GROUP

runs the checks of one group in order against an empty store. A check never waits to see that
something does not happen: it sends a later request, whose response must come first.
"""

import os
import signal
import sys
import time

import grpc

from etcd_grpc import TIMEOUT_S, Client

GROUPS = {}
DELETE = 1


def check(group):
    return lambda function: GROUPS.setdefault(group, []).append(function)


def create(stream, **fields):
    stream.send(create_request=fields)
    response = stream.receive()
    assert response.created, response
    return response


def refusal(stream, **fields):
    response = create(stream, **fields)
    assert response.canceled and response.watch_id == -1, response
    return response.cancel_reason


def assert_nothing_else(stream):
    """Assert that the stream has no response on its way."""
    assert refusal(stream, key=b"b", range_end=b"a") == "mvcc: watcher range is empty"


def assert_progress(stream, watch_id, revision):
    response = stream.receive()
    assert (response.watch_id, response.header.revision) == (watch_id, revision), response
    assert not (response.events or response.created or response.canceled), response


def assert_failure(function, code, text):
    try:
        answer = function()
    except grpc.RpcError as error:
        assert (error.code().value[0], error.details()) == (code, text), error
    else:
        raise AssertionError(answer)


def wait_until(condition):
    deadline = time.monotonic() + TIMEOUT_S
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.01)


def grant(client, lease):
    client.call("Lease/LeaseGrant", "LeaseGrant", ID=lease, TTL=3600)


# --- Watches.


@check("watch")
def ids_are_unique_and_only_known_ones_are_canceled(client):
    stream = client.watch()
    assert [create(stream, key=b"k", watch_id=i).watch_id for i in (1, 0, 0)] == [1, 0, 2]
    assert "duplicate watch ID" in refusal(stream, key=b"k", watch_id=2)
    assert "has been compacted" in refusal(stream, key=b"k", start_revision=-1)
    for watch_id in (77, 0, 0, 1, 2):
        stream.send(cancel_request={"watch_id": watch_id})
    assert [(r.watch_id, r.canceled) for r in (stream.receive() for _ in range(3))] == [
        (0, True), (1, True), (2, True)]
    client.put(b"k")
    stream.send(progress_request={})  # a stream without watches stays open, and has no progress
    assert create(stream, key=b"k", watch_id=1).watch_id == 1
    stream.end_input()
    revision = client.put(b"k")
    assert [e.kv.mod_revision for e in stream.receive().events] == [revision]


@check("watch")
def every_progress_request_gets_the_current_revision(client):
    stream = client.watch()
    create(stream, key=b"idle")
    for _ in range(3):
        revision = client.put(b"other")
        stream.send(progress_request={})
        assert_progress(stream, -1, revision)


@check("watch")
def progress_waits_for_the_start_of_every_watch(client):
    stream, revision = client.watch(), client.put(b"other")
    create(stream, key=b"idle", start_revision=revision + 2)
    far = create(stream, key=b"idle", start_revision=revision + 1000).watch_id
    stream.send(progress_request={})
    stream.send(cancel_request={"watch_id": far})
    assert stream.receive().canceled
    client.put(b"other")
    assert_nothing_else(stream)
    assert_progress(stream, -1, client.put(b"other"))


@check("watch")
def progress_follows_the_events_of_a_slow_reader(client):
    stream, other = client.watch(), client.watch()
    create(stream, key=b"large")
    create(other, key=b"small")
    revisions = [client.put(b"large", bytes(500_000)) for _ in range(12)]
    stream.send(progress_request={})
    last = client.put(b"small")
    assert other.receive().events[0].kv.mod_revision == last  # on the same connection
    received = []
    while len(received) < len(revisions):
        events = stream.receive().events
        assert events
        received += [event.kv.mod_revision for event in events]
    assert received == revisions
    response = stream.receive()
    assert response.watch_id == -1 and revisions[-1] <= response.header.revision <= last


@check("watch")
def a_deletion_at_the_compacted_revision_is_reported(client):
    stream = client.watch()
    client.put(b"gone", b"old")
    revision = client.call("KV/DeleteRange", "DeleteRange", key=b"gone").header.revision
    create(stream, key=b"gone", start_revision=revision, prev_kv=True)
    assert stream.receive().events[0].prev_kv.value == b"old"
    client.compact(revision)
    create(stream, key=b"gone", start_revision=revision)
    assert [(e.type, e.kv.mod_revision) for e in stream.receive().events] == [(DELETE, revision)]
    watch_id = create(stream, key=b"gone", start_revision=revision - 1).watch_id
    response = stream.receive()
    assert (response.watch_id, response.canceled, response.compact_revision) == (
        watch_id, True, revision)


@check("watch")
def the_fragments_of_a_revision_are_consecutive(client):
    stream = client.watch()
    for key in (b"f1", b"f2", b"f3"):
        client.put(key, bytes(1_200_000))
    for fragment in (True, True, False):
        create(stream, key=b"f", range_end=b"g", prev_kv=True, fragment=fragment)
    client.call("KV/DeleteRange", "DeleteRange", key=b"f", range_end=b"g")
    shapes = [(r.watch_id, len(r.events), r.fragment) for r in (stream.receive() for _ in range(7))]
    for watch_id in (0, 1):
        at = shapes.index((watch_id, 1, True))
        assert shapes[at + 1:at + 3] == [(watch_id, 1, True), (watch_id, 1, False)], shapes
    assert (2, 3, False) in shapes


@check("watch")
def requests_can_be_pipelined(client):
    stream = client.watch()
    for i in range(1100):
        stream.send(create_request={"key": b"many"})
        stream.send(cancel_request={"watch_id": i})
    for i in range(2200):
        response = stream.receive()
        assert (response.watch_id, response.canceled) == (i // 2, i % 2 == 1)


@check("notify")
def only_watches_that_ask_get_progress_notifications(client):
    stream, revision = client.watch(), client.put(b"other")
    create(stream, key=b"idle")
    create(stream, key=b"idle", progress_notify=True, start_revision=revision + 1)
    create(stream, key=b"idle", progress_notify=True)
    for _ in range(2):
        assert_progress(stream, 2, revision)


# --- Leases.


@check("lease")
def renewals_are_answered_in_order_while_the_stream_is_open(client):
    stream = client.keep_alive()
    grant(client, 7)
    for count in (1, 200):
        for lease in [7, 8, 0] * count:
            stream.send(ID=lease)
        for expected in [(7, 3600), (8, 0), (0, 0)] * count:
            response = stream.receive()
            assert (response.ID, response.TTL) == expected
    stream.send(ID=7)
    stream.end_input()
    assert [response.TTL for response in stream.call] == [3600]


# --- Locks and elections. python3-etcd3 has no stubs for them.


def field(number, value):
    """Encode one protobuf field, which is an integer or bytes."""
    def varint(n):
        return bytes([n]) if n < 128 else bytes([n & 127 | 128]) + varint(n >> 7)
    if isinstance(value, int):
        return varint(number << 3) + varint(value)
    return varint(number << 3 | 2) + varint(len(value)) + value


def keys_under(client, name):
    answer = client.call("KV/Range", "Range", key=name + b"/", range_end=name + b"0")
    return [kv.key for kv in answer.kvs]


@check("lease")
def a_canceled_lock_or_campaign_leaves_the_queue(client):
    holder, waiter, last = 0x7abcdef012345601, 0x7abcdef012345602, 0x7abcdef012345603
    for lease in (holder, waiter, last):
        grant(client, lease)
    for name, path in (b"l", "/v3lockpb.Lock/Lock"), (b"e", "/v3electionpb.Election/Campaign"):
        method = client.channel.unary_unary(path)
        requests = {lease: field(1, name) + field(2, lease) for lease in (holder, waiter, last)}
        keys = {lease: b"%s/%x" % (name, lease) for lease in requests}
        assert keys[holder] in method(requests[holder])
        canceled = method.future(requests[waiter])
        wait_until(lambda: len(keys_under(client, name)) == 2)
        patient = method.future(requests[last])
        wait_until(lambda: len(keys_under(client, name)) == 3)
        canceled.cancel()
        wait_until(lambda: keys_under(client, name) == [keys[holder], keys[last]])
        client.call("KV/DeleteRange", "DeleteRange", key=keys[holder])
        assert keys[last] in patient.result(TIMEOUT_S)


@check("lease")
def a_slow_observer_gets_every_value(client):
    client.put(b"o/1", b"first")
    observer = client.channel.unary_stream("/v3electionpb.Election/Observe")(
        field(1, b"o"), timeout=TIMEOUT_S)
    assert b"first" in next(observer)
    for i in range(12):
        client.put(b"o/1", b"value %d." % i + bytes(500_000))
    for i in range(12):
        assert b"value %d." % i in next(observer)
    observer.cancel()


# --- Authentication.


def log_in(client, name):
    client.metadata = []
    token = client.call("Auth/Authenticate", "Authenticate", name=name, password="secret").token
    client.metadata = [("token", token)]


def auth(client, method, **fields):
    client.call("Auth/" + method, "Auth" + method, **fields)


@check("auth")
def open_streams_follow_changes_of_permissions_and_tokens(root):
    user, early = Client(sys.argv[1]), root.watch()
    create(early, key=b"a")
    for name in ("root", "user"):
        auth(root, "UserAdd", name=name, password="secret")
        auth(root, "RoleAdd", name=name)
        auth(root, "UserGrantRole", user=name, role=name)
    root.call("Auth/AuthEnable", "AuthEnable")
    assert refusal(early, key=b"a").endswith("user name is empty")
    log_in(root, "root")
    log_in(user, "user")
    stream, renewals = user.watch(), user.keep_alive()
    assert refusal(stream, key=b"a").endswith("permission denied")
    for key in (b"a", b"b"):
        auth(root, "RoleGrantPermission", name="user", perm={"key": key})
        assert not create(stream, key=key).canceled
    auth(root, "RoleRevokePermission", role="user", key="a")
    root.put(b"a")
    for response in (stream.receive(), early.receive()):
        assert response.canceled and response.watch_id == 0 and not response.events
    renewals.send(ID=1)
    assert renewals.receive().ID == 1
    auth(root, "UserRevokeRole", name="user", role="user")
    root.put(b"b")
    response = stream.receive()
    assert response.canceled and response.watch_id == 1 and not response.events, response
    auth(root, "UserGrantRole", user="user", role="user")
    watching = user.watch()
    assert not create(watching, key=b"b").canceled
    auth(root, "UserChangePassword", name="user", password="other")
    assert refusal(stream, key=b"b") == (
        "rpc error: code = Unauthenticated desc = etcdserver: invalid auth token")
    for ended in (watching, renewals):
        assert_failure(ended.receive, 16, "etcdserver: invalid auth token")


# --- The loss of the leader. PEER_PIDS names the other members.


@check("leader")
def only_streams_that_require_a_leader_end_without_one(client):
    plain = strict = unused = emptied = renewals = None

    def open_streams():
        nonlocal plain, strict, unused, emptied, renewals
        unused, emptied = (client.watch(("hasleader", "true")) for _ in range(2))
        plain, strict = client.watch(), client.watch(("hasleader", "true"))
        renewals = client.keep_alive(("hasleader", "true"))
        renewals.send(ID=1)
        try:
            create(emptied, key=b"k")
            emptied.send(cancel_request={"watch_id": 0})
            assert emptied.receive().canceled
            return create(plain, key=b"k") and create(strict, key=b"k") and renewals.receive()
        except grpc.RpcError as error:  # a busy host can leave the cluster without a leader
            assert error.code() == grpc.StatusCode.UNAVAILABLE, error
            return None

    wait_until(open_streams)
    for pid in os.environ["PEER_PIDS"].split():
        os.kill(int(pid), signal.SIGKILL)
    for stream in (strict, unused, emptied, renewals):
        assert_failure(stream.receive, 14, "etcdserver: no leader")
    plain.send(cancel_request={"watch_id": 0})
    assert plain.receive().canceled


if __name__ == "__main__":
    for function in GROUPS[sys.argv[2]]:
        print(function.__name__, flush=True)
        connection = Client(sys.argv[1])
        function(connection)
        connection.channel.close()

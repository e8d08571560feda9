"""Fills and dumps a store through the JSON API, for the migration tests.

    migrate.py fill URL COUNT    write COUNT small keys, large values, deletions and leases
    migrate.py dump URL          print the revision, the history, the keys and the leases
"""
import base64
import hashlib
import http.client
import json
import sys


def encode(data):
    return base64.b64encode(data).decode()


EVERYTHING = {"key": encode(b"\0"), "range_end": encode(b"\0")}


def send(path, request):
    connection = http.client.HTTPConnection(sys.argv[2].removeprefix("http://"), timeout=120)
    connection.request("POST", "/v3/" + path, json.dumps(request))
    return connection.getresponse()


def call(path, **request):
    response = send(path, request)
    body = json.load(response)
    assert response.status == 200, (path, body)
    return body


def put(key, value, lease=0):
    return {"request_put": {"key": encode(key), "value": encode(value), "lease": lease}}


def delete(key, end=b""):
    return {"request_delete_range": {"key": encode(key), "range_end": encode(end)}}


def commit(*operations):
    return int(call("kv/txn", success=operations)["header"]["revision"])


def fill(count):
    for lease in (1, 2, 2**63 - 1, -5):
        call("lease/grant", ID=lease, TTL=36000 + lease % 100)
    for start in range(0, count, 100):
        commit(*(put(b"key/%06d" % i, b"%d," % i * 200) for i in range(start, start + 100)))
    commit(put(b"key/000001", b"second"), put(b"\0\xff", b""), put(b"leased", b"1", 1))
    commit(delete(b"key/000010", b"key/000020"), put(b"revoked", b"", 2))
    # The compacted revision has a deletion between two puts.
    compacted = commit(put(b"a", b"1"), delete(b"key/000002"), put(b"key/000001", b"third"))
    for size in (4000, 4096, 9000, 1000000):
        commit(put(b"large/%d" % size, b"x" * size, 2**63 - 1))
    commit(put(b"key/000010", b"again", -5), put(b"k" * 5000, b"long key"), put(b"a", b"2"))
    call("lease/revoke", ID=2)
    commit(delete(b"key/000050", b"key/000060"))
    call("kv/compaction", revision=compacted, physical=True)


def show(label, item):
    if "value" in item:
        item["value"] = hashlib.sha256(item["value"].encode()).hexdigest()
    print(label, json.dumps(item, sort_keys=True))


def watch(start):
    """Yield the responses of a watch of all keys."""
    for line in send("watch", {"create_request": dict(EVERYTHING, start_revision=start,
                                                      prev_kv=True)}):
        yield json.loads(line)["result"]


def dump():
    current = call("kv/range", **EVERYTHING)
    revision = int(current["header"]["revision"])
    compacted = int(next(r for r in watch(1) if "compact_revision" in r)["compact_revision"])
    print("revision", revision, "compacted", compacted)
    for item in current.get("kvs", []):
        show("key", item)
    for item in call("kv/range", revision=compacted, **EVERYTHING).get("kvs", []):
        show("old", item)
    for response in watch(compacted + 1) if compacted < revision else []:
        events = response.get("events", [])
        for event in events:
            show(event.get("type", "PUT"), event["kv"])
            show("previous", event.get("prev_kv", {}))
        if events and int(events[-1]["kv"]["mod_revision"]) == revision:
            break
    for lease in sorted(int(item["ID"]) for item in call("lease/leases").get("leases", [])):
        state = call("lease/timetolive", ID=lease, keys=True)
        print("lease", lease, state["grantedTTL"], sorted(state.get("keys", [])))


if sys.argv[1] == "fill":
    fill(int(sys.argv[3]))
else:
    dump()

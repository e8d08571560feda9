#!/usr/bin/python3
"""Check the watches of paxosd or etcd against the history that the writers observed.

    watch_model.py WRITES SEED URL...

Concurrent clients write, compact, create and cancel watches, request progress, and stop reading
for a while. The history is built from the responses to the writes alone. Afterwards every stream
is checked: each watch must have received exactly its events in order, and no progress may be ahead
of or behind them. The store must have no other clients, and must not compact by itself.
"""

import collections
import concurrent.futures
import os
import random
import sys
import threading

sys.path.append(os.path.join(os.path.dirname(__file__), os.pardir))
from etcd_grpc import Client

KEYS = [bytes([first, second]) for first in b"abc" for second in b"012"]
RANGES = [(key, b"") for key in KEYS] + [(b"a", b"b"), (b"a1", b"b2"), (b"b", b"\0"),
                                         (b"\0", b"\0"), (b"d", b"e")]
PUT, DELETE = 0, 1
WRITERS, STREAMS, WATCHES_MAX = 3, 4, 8
FUTURE = 10  # a watch starts at most this far in the future
LARGE_BYTES = 400_000

Event = collections.namedtuple("Event", "revision type key value previous")


def digest(value):
    return value[:16], len(value)


class Store:
    """What the clients know about the store."""

    def __init__(self, urls):
        self.urls = urls
        self.history = {}  # the events of each revision
        self.first = self.revision = Client(urls[0]).put(b"~start")
        self.compactions, self.compacted = set(), 0  # including the one in progress
        self.start_max = sys.maxsize  # the highest start revision that a watch may ask for
        self.is_final = False
        self.changed = threading.Condition()

    def record(self, revision, events):
        with self.changed:
            assert revision not in self.history, f"two writes have revision {revision}"
            self.history[revision] = events
            self.revision = max(self.revision, revision)
            self.changed.notify_all()

    def wait(self, count):
        """Wait for `count` more revisions. Return False if the writers have finished."""
        with self.changed:
            goal = self.revision + count
            self.changed.wait_for(lambda: self.is_final or self.revision >= goal)
            return not self.is_final

    def finish(self):
        with self.changed:
            self.is_final = True
            self.changed.notify_all()


def write(store, client, ops):
    answer = client.call("KV/Txn", "Txn", success=ops)
    revision, events = answer.header.revision, []
    for op, response in zip(ops, answer.responses):
        if "request_put" in op:
            put, old = op["request_put"], response.response_put.prev_kv
            events.append(Event(revision, PUT, put["key"], digest(put["value"]),
                                digest(old.value) if old.key else None))
        events += [Event(revision, DELETE, old.key, digest(b""), digest(old.value))
                   for old in response.response_delete_range.prev_kvs]
    if events:
        store.record(revision, events)


def put_op(rng, key, size=0):
    return {"request_put": {"key": key, "value": rng.randbytes(16) + bytes(size), "prev_kv": True}}


def run_writer(store, rng, count):
    client = Client(rng.choice(store.urls))
    for _ in range(count):
        kind, first = rng.random(), rng.choice(b"abc")
        if kind < 0.04:  # more than one fragment
            ops = [put_op(rng, bytes([first, second]), LARGE_BYTES) for second in b"012"]
        elif kind < 0.12:
            ops = [{"request_delete_range": {"key": bytes([first]), "range_end": bytes([first + 1]),
                                             "prev_kv": True}}]
        else:
            ops = [put_op(rng, key) if rng.random() < 0.8 else
                   {"request_delete_range": {"key": key, "prev_kv": True}}
                   for key in rng.sample(KEYS, rng.randint(1, 3))]
        write(store, client, ops)


def run_compactor(store, rng):
    client = Client(rng.choice(store.urls))
    while store.wait(rng.randint(20, 80)):
        revision = store.revision - rng.choice([0, 1, 10, 40])
        if revision > store.compacted:
            store.compacted = revision
            store.compactions.add(revision)
            client.compact(revision)


class Watch:
    """Checks the responses of one watch."""

    def __init__(self, store, request, acknowledged, created):
        self.store, self.request = store, request
        start = request["start_revision"]
        # Without a start revision, etcd may begin before the revision that it reports.
        self.is_start_known = start > 0
        self.earliest = start or acknowledged + 1
        self.next = start or created + 1  # all earlier events have been received
        assert created >= acknowledged, "created in the past"

    def matches(self, event):
        key, end = self.request["key"], self.request["range_end"]
        return event.type not in self.request["filters"] and (
            event.key == key if not end else event.key >= key and (end == b"\0" or event.key < end))

    def advance(self, last):
        """Return the events up to revision `last` that have not been received yet."""
        events = [event for revision in range(self.next, last + 1)
                  for event in self.store.history.get(revision, []) if self.matches(event)]
        self.next = max(self.next, last + 1)
        return events

    def on_events(self, events, compacted):
        if not self.is_start_known:
            self.next = max(self.earliest, min(self.next, events[0].revision))
        self.is_start_known = True
        expected = self.advance(events[-1].revision)
        assert [e[:4] for e in events] == [e[:4] for e in expected], (events, expected)
        for event, model in zip(events, expected):
            allowed = {model.previous if self.request["prev_kv"] else None}
            if event.revision <= compacted:
                allowed.add(None)
            assert event.previous in allowed, (event, model)

    def on_progress(self, revision):
        assert revision >= self.request["start_revision"], "progress before the start"
        assert revision >= self.next - 1, "progress behind what was sent"
        assert not self.advance(revision), "progress ahead of events"
        self.is_start_known = True

    def on_compacted(self, revision):
        assert revision in self.store.compactions, "no such compaction"
        assert revision > (self.next if self.is_start_known else self.earliest), "not compacted"


class Session:
    """One stream, with a thread that sends random requests and one that records the responses."""

    def __init__(self, store, rng, is_slow):
        self.store, self.rng, self.is_slow = store, rng, is_slow
        self.client = Client(rng.choice(store.urls))
        self.stream = self.client.watch()
        self.creates, self.responses = collections.deque(), []
        self.live, self.cancels = set(), set()
        self.is_done = threading.Event()

    def create(self, **fields):
        rng, revision = self.rng, self.store.revision
        key, end = rng.choice(RANGES)
        start = rng.choice([0, revision + 1, revision + rng.randint(-60, FUTURE),
                            self.store.compacted])
        start = min(start, self.store.start_max)
        request = {"key": key, "range_end": end, "prev_kv": rng.random() < 0.5,
                   "start_revision": start and max(start, self.store.first + 1),
                   "filters": rng.choice([[], [], [PUT], [DELETE]]),
                   "fragment": rng.random() < 0.5, "progress_notify": rng.random() < 0.5,
                   "watch_id": rng.choice([0, 1000 + len(self.creates)])} | fields
        self.creates.append((request, revision))
        self.stream.send(create_request=request)

    def cancel(self, watch_id):
        self.cancels.add(watch_id)
        self.stream.send(cancel_request={"watch_id": watch_id})

    def send_requests(self):
        while self.store.wait(self.rng.randint(0, 6)):
            live, kind = sorted(self.live.copy() - self.cancels), self.rng.random()
            if kind < 0.4:
                self.stream.send(progress_request={})
            elif len(live) > self.rng.randrange(WATCHES_MAX):
                self.cancel(self.rng.choice(live))
            else:
                self.create()
        self.create(watch_id=999, start_revision=0)  # marks the end of the requests
        # etcd discards a progress request that it cannot answer at once.
        while not self.is_done.wait(0.05):
            self.stream.send(progress_request={})

    def read_responses(self):
        rng = random.Random(self.rng.random())
        try:
            while True:
                response = self.stream.receive()
                events = [Event(e.kv.mod_revision, e.type, e.kv.key, digest(e.kv.value),
                                digest(e.prev_kv.value) if e.HasField("prev_kv") else None)
                          for e in response.events]
                response.ClearField("events")
                self.responses.append((response, events, self.store.compacted))
                if response.canceled:
                    self.live.discard(response.watch_id)
                    if response.compact_revision:  # etcd keeps the watch until it is canceled
                        self.cancel(response.watch_id)
                elif response.created:
                    self.live.add(response.watch_id)
                elif (response.watch_id == -1 and 999 in self.live and
                      response.header.revision == self.store.revision):
                    return
                if self.is_slow and rng.random() < 0.03:
                    self.store.wait(rng.randint(20, 150))
        finally:
            self.is_done.set()
            self.stream.close()

    def check(self, counts):
        watches, compacted, fragments, fragmented_id = {}, set(), [], None
        for response, events, compaction in self.responses:
            watch_id, revision = response.watch_id, response.header.revision
            try:
                # Go's client loses the fragments if any other response comes between them.
                assert not fragments or watch_id == fragmented_id, "fragments interrupted"
                if response.created:
                    request, acknowledged = self.creates.popleft()
                    assert not response.canceled and watch_id not in watches
                    assert request["watch_id"] in (0, watch_id)
                    watches[watch_id] = Watch(self.store, request, acknowledged, revision)
                    kind = "created"
                elif response.compact_revision:
                    assert response.canceled
                    watches.pop(watch_id).on_compacted(response.compact_revision)
                    compacted.add(watch_id)
                    fragments, kind = [], "compacted"
                elif response.canceled:
                    assert watch_id in self.cancels and not fragments
                    assert watches.pop(watch_id, None) or watch_id in compacted
                    kind = "canceled"
                elif response.fragment:
                    assert watches[watch_id].request["fragment"]
                    fragments, fragmented_id, kind = fragments + events, watch_id, "fragments"
                elif events:
                    watches[watch_id].on_events(fragments + events, compaction)
                    fragments, kind = [], "events"
                else:
                    assert not fragments
                    assert watch_id == -1 or watches[watch_id].request["progress_notify"]
                    for watch in watches.values() if watch_id == -1 else [watches[watch_id]]:
                        watch.on_progress(revision)
                    kind = "progress" if watch_id == -1 else "notifications"
            except (AssertionError, KeyError):
                watch = watches.get(watch_id)
                print(f"at the response {response}of {watch and watch.request}", file=sys.stderr)
                raise
            counts[kind] += 1
        assert not self.creates, "a create request was not answered"
        assert not self.cancels & watches.keys(), "a cancel request was not answered"


def main(writes, seed, urls):
    store, rng = Store(urls), random.Random(seed)
    sessions = [Session(store, random.Random(rng.random()), i % 2) for i in range(STREAMS)]
    with concurrent.futures.ThreadPoolExecutor(WRITERS + 2 * STREAMS + 1) as pool:
        others = [pool.submit(run_compactor, store, random.Random(rng.random()))]
        others += [pool.submit(task) for s in sessions for task in (s.send_requests,
                                                                    s.read_responses)]
        try:
            for writer in [pool.submit(run_writer, store, random.Random(rng.random()),
                                       writes // WRITERS) for _ in range(WRITERS)]:
                writer.result()
            store.start_max = store.revision + FUTURE
            client = Client(urls[0])
            while store.revision < store.start_max:  # reach the start of every watch
                write(store, client, [put_op(rng, KEYS[0])])
        finally:
            store.finish()
        for task in others:
            task.result()
    assert sorted(store.history) == list(range(store.first + 1, store.revision + 1))
    counts = collections.Counter()
    for session in sessions:
        session.check(counts)
    print(" ".join(f"{kind}={count}" for kind, count in sorted(counts.items())))


if __name__ == "__main__":
    main(int(sys.argv[1]), int(sys.argv[2]), sys.argv[3:])

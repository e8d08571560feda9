"""Runs random dcount calls whose requests are lost or late, and checks what each call has changed.

    counter_model.py STORE-URL SEED CALLS [LEASES]

The calls go through late_proxy.py, one at a time. Before any of their requests, another client may
change or delete the counter, the store may be compacted, and requests whose connections failed
earlier may arrive. The model reads the store before and after each write, and so learns which call
has changed what. It requires that:

- no call changes the store twice;
- a call that succeeds has made its change when it exits, and prints the resulting value;
- a call that fails with any status but 120 never makes a change;
- a sequence stays marked as one, for `paxosctl restore --raise`, until it is deleted.

There are two exceptions, which dcount(1) describes. After a deletion, an old request to create the
counter can succeed, and the idempotency key of a call no longer keeps it from being applied again.

With LEASES, the calls have idempotency keys of various lifetimes, and two more things happen:

- Days pass, between calls and between the requests of a call, until just before or after a lease
  ends. The model keeps that time itself, and revokes the leases that are due. It repeats earlier
  calls, and requires that a repetition within the lifetime of its key only prints the first result.
- The store has room for only that many leases. The proxy refuses any further lease as paxosd does,
  and the call must then fail with status 69, before it has changed anything.
"""

import base64
import collections
import dataclasses
import io
import json
import os
import random
import subprocess
import sys

sys.dont_write_bytecode = True
sys.path[1:1] = [os.path.join(os.path.dirname(__file__), path) for path in ("..", "../servers")]
import background
import late_proxy

NAME = "model"
UNAVAILABLE, UNKNOWN = 69, 120
VERBS = ("incr {}", "incr {} --id {}", "next {}", "next {} --id {}", "set {} 2", "cas {} 1 3",
         "limit {} 4", "limit {} 4 --per 1h", "del {}", "del {}", "del {}")
DAY = 86400
KEYED_VERBS = ("incr {} --id {}", "decr {} --id {}", "next {} --id {}", "limit {} 1000 --id {}")
LIFETIMES = {"": 30 * DAY, "--keep-for 1h": 3600, "--keep-for 1d": DAY,
             "--keep-for 0": float("inf")}


@dataclasses.dataclass(eq=False)
class Call:
    words: list
    deletions_before: int
    status: int = None
    results: list = dataclasses.field(default_factory=list)  # the value after each of its changes
    may_repeat: bool = False  # a deletion has removed the evidence of an earlier attempt
    was_denied_lease: bool = False


def encode(text):
    return base64.b64encode(text.encode()).decode()


class Model(late_proxy.LateProxy):
    def __init__(self, store_url, seed):
        super().__init__(store_url, seed=seed, log=print)
        self.store_url = store_url
        self.calls = []
        self.deletions = 0
        self.ids = 0
        self.is_sequence = self.has_lost_mark = False

    def ask(self, path, **fields):
        request = late_proxy.Request("POST", path, {}, json.dumps(fields).encode())
        with super().send(request) as response:
            return json.load(response)

    def read(self):
        """Return the store's revision, and the value of each of the counter's keys."""
        key = f"holdfast/count/{NAME}"
        reply = self.ask("/v3/kv/range", key=encode(key), range_end=encode(key + "\x01"))
        values = [int(base64.b64decode(item["value"]).split()[0]) for item in reply.get("kvs", [])]
        return int(reply["header"]["revision"]), values

    def note_sequence_mark(self):
        """Note a lost mark for check_calls, since the proxy would only print an exception."""
        items = self.ask("/v3/kv/range", key=encode(f"holdfast/count/{NAME}")).get("kvs", [])
        is_marked = any(b" next " in base64.b64decode(item["value"]) for item in items)
        self.has_lost_mark |= self.is_sequence and not is_marked
        self.is_sequence = is_marked

    def send(self, request):
        """Forward a request, and attribute any change to the call that has sent it."""
        if not late_proxy.WRITE.search(request.describe()):
            return super().send(request)
        if "holdfast/count-lease/" in request.describe():
            return super().send(request)  # it only publishes a shared lease
        revision_before, values_before = self.read()
        response = super().send(request)
        revision, values = self.read()
        if revision == revision_before:
            return response
        call = request.call
        if "--per" in call.words and values == values_before:
            return response  # it has only extended its window
        call.results.append(sum(values))
        print(f"changed by {call.words}: {values_before} -> {values}")
        if call.words[0] == "del":
            self.deletions += 1
            self.is_sequence = False
        elif self.deletions > call.deletions_before:
            call.may_repeat |= not values_before or "--id" in call.words
        self.note_sequence_mark()
        return response

    def choose_words(self):
        self.ids += 1
        return self.random.choice(VERBS).format(NAME, self.ids).split()

    def run_dcount(self, words, url):
        command = ["dcount", *words, "--store", url, "--store-timeout", "10m"]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        print(f"{words}: status {done.returncode} {done.stdout.strip()} {done.stderr.strip()}")
        return done

    def interfere(self):
        if self.random.random() < 0.2:
            words = self.choose_words()
            self.run_dcount(words, self.store_url)
            self.deletions += words[0] == "del"
            self.is_sequence &= words[0] != "del"
            self.note_sequence_mark()
        if self.random.random() < 0.1:
            self.ask("/v3/kv/compaction", revision=self.read()[0])
        self.deliver(lambda held: self.random.random() < 0.15)

    def choose_fault(self, request):
        request.call = self.calls[-1]
        if not request.path.startswith("/v3/kv/"):
            return None
        self.interfere()
        if not late_proxy.WRITE.search(request.describe()):
            return None
        fault = self.random.choice((None, None, "hold", "lose"))
        if fault == "hold":
            self.held.append(request)
        print(f"write of {request.call.words}, fault: {fault}")
        return fault

    def run_call(self, words=None):
        call = Call(words or self.choose_words(), self.deletions)
        self.calls.append(call)
        had_counter = bool(self.read()[1])
        done = self.run_dcount(call.words, self.url)
        call.status = done.returncode
        expected = (UNAVAILABLE,) if call.was_denied_lease else (0, 1, UNKNOWN)
        assert call.status in expected, f"unexpected status: {call}"
        if call.status != 0:
            return
        if call.words[0] == "del":
            is_deleted = self.deletions > call.deletions_before
            assert is_deleted or not had_counter, f"nothing was deleted: {call}"
        else:
            assert int(done.stdout) in call.results, f"wrong value: {call}"

    def check_calls(self):
        assert not self.has_lost_mark, "the counter is no longer marked as a sequence"
        for call in self.calls:
            if call.may_repeat:
                continue
            assert len(call.results) <= 1, f"applied twice: {call}"
            assert call.status in (0, UNKNOWN) or not call.results, f"failed, but applied: {call}"


class Response(io.BytesIO):
    """A response that the proxy has already read, or has made up."""

    def __init__(self, status, body):
        super().__init__(body)
        self.status = status

    def getheaders(self):
        return [("Content-Type", "application/json")]


class AgingModel(Model):
    """Adds the passing of days, and a limit on the number of leases."""

    def __init__(self, store_url, seed, capacity):
        super().__init__(store_url, seed)
        self.capacity = capacity
        self.now_s = 0
        self.lease_ends = {}  # by lease ID
        self.ledger = []  # for each keyed change: its call, and until when its key must be kept
        self.counts = collections.Counter()

    def send(self, request):
        if request.path != "/v3/lease/grant":
            return super().send(request)
        if len(self.ask("/v3/lease/leases").get("leases", [])) >= self.capacity:
            self.calls[-1].was_denied_lease = True
            self.counts["denied leases"] += 1
            text = "holdfast: this user has too many leases"
            return Response(429, json.dumps({"error": text, "code": 8, "message": text}).encode())
        with super().send(request) as response:
            body = response.read()
        self.calls[-1].was_denied_lease = False
        lease = json.loads(body)
        self.lease_ends[lease["ID"]] = self.now_s + int(lease["TTL"])
        return Response(response.status, body)

    def pass_time(self):
        """Advance to a second before or after the end of a lease, and revoke those that are due."""
        if not self.lease_ends:
            return
        end_s = self.random.choice(list(self.lease_ends.values()))
        self.now_s = max(self.now_s, end_s + self.random.choice((-1, 1)))
        print(f"the time is {self.now_s}s")
        for lease in [lease for lease, end_s in self.lease_ends.items() if end_s <= self.now_s]:
            del self.lease_ends[lease]
            self.ask("/v3/lease/revoke", ID=lease)
            self.counts["expired leases"] += 1

    def choose_words(self):
        """Choose a call of the other client. Its changes need no lease, and delete no key."""
        return self.random.choice(("incr {}", "next {}", "set {} 2")).format(NAME).split()

    def interfere(self):
        super().interfere()
        # Time passes mostly after a change whose response was lost, since that is the hard case.
        if self.random.random() < (0.5 if self.calls[-1].results else 0.03):
            self.pass_time()

    def repeat_call(self):
        """Repeat a call whose key must still be remembered. That must work even in a full store."""
        kept = [call for call, end_s in self.ledger if self.now_s < end_s]
        if not kept:
            return
        call = self.random.choice(kept)
        revision = self.read()[0]
        done = self.run_dcount(call.words, self.store_url)
        assert (done.returncode, done.stdout) == (0, f"{call.results[0]}\n"), f"no replay: {call}"
        assert self.read()[0] == revision, f"counted again: {call}"
        self.counts["replays"] += 1

    def run_call(self, words=None):
        self.ids += 1
        option, kept_s = self.random.choice(list(LIFETIMES.items()))
        end_s = self.now_s + kept_s
        verb = self.random.choice(KEYED_VERBS).format(NAME, self.ids)
        super().run_call(f"{verb} {option}".split())
        if self.calls[-1].results:
            self.ledger.append((self.calls[-1], end_s))
        if self.random.random() < 0.15:
            self.pass_time()
        if self.random.random() < 0.5:
            self.repeat_call()


def main():
    store_url, seed, count = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
    print(f"seed {seed}")
    capacity = int(sys.argv[4]) if sys.argv[4:] else None
    model = Model(store_url, seed) if capacity is None else AgingModel(store_url, seed, capacity)
    background.start(model.serve_forever)
    for _ in range(count):
        model.run_call()
        model.check_calls()
    model.deliver()
    model.check_calls()
    if capacity is not None:
        print(dict(model.counts))


if __name__ == "__main__":
    background.run_main(main)

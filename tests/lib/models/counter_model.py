"""Runs random dcount calls whose requests are lost or late, and checks what each call has changed.

    counter_model.py STORE-URL SEED CALLS

The calls go through late_proxy.py, one at a time. Before any of their requests, another client may
change or delete the counter, the store may be compacted, and requests whose connections failed
earlier may arrive. The model reads the store before and after each write, and so learns which call
has changed what. It requires that:

- no call changes the store twice;
- a call that succeeds has made its change when it exits, and prints the resulting value;
- a call that fails with any status but 120 never makes a change.

There are two exceptions, which dcount(1) describes. After a deletion, an old request to create the
counter can succeed, and the idempotency key of a call no longer keeps it from being applied again.
"""

import base64
import dataclasses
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
UNKNOWN = 120
VERBS = ("incr {}", "incr {} --id {}", "next {}", "next {} --id {}", "set {} 2", "cas {} 1 3",
         "limit {} 4", "limit {} 4 --per 1h", "del {}", "del {}", "del {}")


@dataclasses.dataclass(eq=False)
class Call:
    words: list
    deletions_before: int
    status: int = None
    results: list = dataclasses.field(default_factory=list)  # the value after each of its changes
    may_repeat: bool = False  # a deletion has removed the evidence of an earlier attempt


def encode(text):
    return base64.b64encode(text.encode()).decode()


class Model(late_proxy.LateProxy):
    def __init__(self, store_url, seed):
        super().__init__(store_url, seed=seed, log=print)
        self.store_url = store_url
        self.calls = []
        self.deletions = 0
        self.ids = 0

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

    def send(self, request):
        """Forward a request, and attribute any change to the call that has sent it."""
        if not late_proxy.WRITE.search(request.describe()):
            return super().send(request)
        revision_before, values_before = self.read()
        response = super().send(request)
        revision, values = self.read()
        if revision == revision_before:
            return response
        call = request.call
        call.results.append(sum(values))
        print(f"changed by {call.words}: {values_before} -> {values}")
        if call.words[0] == "del":
            self.deletions += 1
        elif self.deletions > call.deletions_before:
            call.may_repeat |= not values_before or "--id" in call.words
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

    def run_call(self):
        call = Call(self.choose_words(), self.deletions)
        self.calls.append(call)
        had_counter = bool(self.read()[1])
        done = self.run_dcount(call.words, self.url)
        call.status = done.returncode
        assert call.status in (0, 1, UNKNOWN), f"unexpected status: {call}"
        if call.status != 0:
            return
        if call.words[0] == "del":
            is_deleted = self.deletions > call.deletions_before
            assert is_deleted or not had_counter, f"nothing was deleted: {call}"
        else:
            assert int(done.stdout) in call.results, f"wrong value: {call}"

    def check_calls(self):
        for call in self.calls:
            if call.may_repeat:
                continue
            assert len(call.results) <= 1, f"applied twice: {call}"
            assert call.status in (0, UNKNOWN) or not call.results, f"failed, but applied: {call}"


def main():
    store_url, seed, count = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
    print(f"seed {seed}")
    model = Model(store_url, seed)
    background.start(model.serve_forever)
    for _ in range(count):
        model.run_call()
        model.check_calls()
    model.deliver()
    model.check_calls()


if __name__ == "__main__":
    background.run_main(main)

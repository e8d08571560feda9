"""Runs random batches of `once each` on three hosts, and checks them against a ledger of its own.

    batch_model.py SEED COUNT

Each command reports to the model, and waits until the model tells it how to end, so the ledger does
not depend on the store. Every command fails on the third host. Meanwhile, the model kills and
interrupts calls, crashes commands, lets the claims of living calls expire, changes the list, and
freezes and crashes the store's server. Most calls flush. Then it finishes the batch with
--on-crash. It requires that:

- an item starts again only after a failure, or after a crash if --on-crash allows that;
- no item runs on two hosts at once, unless its claim has expired and --on-crash allows a rerun;
- no call tries an item twice or exceeds -j;
- commands can write much and exit while the store is frozen;
- status 0 means that every listed item has had its effect, and has one line in the output;
- a call that ends by itself has left no listed item untried, and the bad host stops early;
- only a kill or a crashed command leaves items in doubt, and a kill leaves at most -j;
- the store agrees with the ledger.

To fail the server, the model writes "STOP", "CONT" or "crash" to standard output, and waits for a
line on standard input. The history goes to standard error.
"""

import collections
import contextlib
import json
import os
import pathlib
import random
import select
import signal
import subprocess
import sys
import time

FAILED, OUTPUT_LOST, IN_DOUBT, CRASH = 1, 74, 120, 255
PATIENCE_S = 120
BAD_HOST, FAILURES_MAX = 2, 3
POLICIES = {"refuse": [], "rerun": ["--on-crash", "rerun"],
            "probe": ["--on-crash", 'ask:test -e "effects/$ONCE_KEY"']}
HAS_SERVER = not os.environ["HOLDFAST_STORE"].startswith("local:")
WORK = """#!/bin/sh -e
mkfifo "verdict.$$"
exec 3<>"verdict.$$"
echo "$MODEL_CALL $$ $1" >arrivals
read -r status noise <&3
[ -z "$noise" ] || head -c "$noise" /dev/zero | tr '\\0' '\\n' >&2
echo "result of $1"
exit "$status"
"""


def note(*words, sep=" "):
    print(*words, sep=sep, file=sys.stderr)


def require(condition, text):
    if not condition:
        sys.exit("contradiction: " + text)


def query(tool, verb, *arguments):
    result = subprocess.run([tool, verb, "-j", "--store-timeout", "60s", *arguments], check=True,
                            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE)
    return [json.loads(line) for line in result.stdout.splitlines()]


def fail_server(request):
    note("server:", request)
    print(request, flush=True)
    input()


def environment_of(pid):
    """Return the variables of a process, which are empty after it has exited."""
    with contextlib.suppress(OSError):
        return pathlib.Path(f"/proc/{pid}/environ").read_bytes().split(b"\0")
    return []


class Call:
    """One call of `once each`."""

    def __init__(self, batch, host, policy):
        self.name = f"{batch.prefix}-{len(batch.calls)}.{os.getpid()}"
        self.host, self.policy, self.items = host, policy, set(batch.items)
        self.jobs = batch.rng.randint(1, 4)
        self.tried, self.new_count, self.signal = set(), 0, None
        self.has_expired = False  # the store has dropped its claims while it was alive
        options = ["-j", str(self.jobs), *POLICIES[policy], "--lost-after", "10m",
                   *(["--no-sync"] if batch.rng.random() < 0.25 else []),
                   "--max-failures", str(FAILURES_MAX if host == BAD_HOST else 0),
                   "--wait", "1h", "--store-timeout", "2s" if HAS_SERVER else "60s"]
        self.file("items").write_text("".join(item + "\n" for item in batch.items))
        with self.file("items").open() as items, self.file("results").open("w") as results, \
                self.file("errors").open("w") as errors:
            self.process = subprocess.Popen(
                ["env", "--default-signal=INT", f"MODEL_CALL={self.name}",
                 "once", "each", *options, batch.prefix, "--", "./work"],
                stdin=items, stdout=results, stderr=errors)
        note(self.name, "begins on host", host, *options)

    def file(self, kind):
        return pathlib.Path(f"{self.name}.{kind}")

    def owns(self, pid):
        return f"MODEL_CALL={self.name}".encode() in environment_of(pid)

    def is_gone(self):
        return not any(self.owns(name) for name in os.listdir("/proc") if name.isdigit())


class Attempt:
    """One execution of the command. Its status is None until the model has chosen one."""

    def __init__(self, call, pid, item):
        self.call, self.pid, self.item, self.status = call, pid, item, None

    def is_waiting(self):
        return self.status is None and self.call.signal != signal.SIGKILL

    def may_be_in_doubt(self):
        return self.status == CRASH or self.call.signal == signal.SIGKILL or self.call.has_expired


class Batch:
    def __init__(self, seed, arrivals):
        self.rng, self.arrivals = random.Random(seed), arrivals
        self.prefix = f"b{seed}"
        self.policy = sorted(POLICIES)[seed % len(POLICIES)]
        self.items, self.item_count = [], 0
        self.calls, self.active = {}, {}  # by name, and by host
        self.latest = {}  # the attempt of each item
        self.attempts = []
        self.contested = set()  # the items that another call has taken over from a living one
        self.effects = collections.Counter()
        pathlib.Path("effects", self.prefix).mkdir(parents=True)

    def waiting(self):
        return [attempt for attempt in self.attempts if attempt.is_waiting()]

    def records(self):
        return {record["key"].split("/", 1)[1]: record
                for record in query("once", "list", self.prefix + "/")}

    # --- What the calls do.

    def arrive(self, call, pid, item):
        note(call.name, "starts", item)
        before = self.latest.get(item)
        require(item in call.items and item not in call.tried, f"{item} is not due in this call")
        if before is None:
            call.new_count += 1
        elif before.call.has_expired and call.policy != "refuse":
            self.contested.add(item)
        elif before.status != FAILED:
            require(before.status is not None or not before.call.owns(before.pid),
                    f"{item} runs twice at once")
            require(before.may_be_in_doubt(), f"{item} is done, but runs again")
            require(call.policy == "rerun" or (call.policy == "probe" and not self.effects[item]),
                    f"{item} is in doubt, but runs again")
        call.tried.add(item)
        self.latest[item] = Attempt(call, pid, item)
        self.attempts.append(self.latest[item])
        require(sum(attempt.call is call for attempt in self.waiting()) <= call.jobs,
                "a call exceeds -j")
        require(call.host != BAD_HOST or call.new_count < FAILURES_MAX + call.jobs,
                "the bad host goes on")

    def check_exit(self, call):
        status = call.process.returncode
        note(f"{call.name} exits with {status}",
             *filter(None, call.file("errors").read_text().splitlines()), sep="\n")
        if call.signal is not None:
            require(status == -call.signal, "a signal was ignored")
            return
        may_have_doubts = any(other.signal == signal.SIGKILL for other in self.calls.values())
        may_have_doubts |= any(attempt.status == CRASH for attempt in self.attempts)
        has_expiry = any(other.has_expired for other in self.calls.values())
        may_have_doubts |= has_expiry
        require(status in (0, FAILED, os.EX_TEMPFAIL) or (status == IN_DOUBT and may_have_doubts)
                or (status == OUTPUT_LOST and self.policy != "rerun"), "wrong status")
        results = collections.Counter(call.file("results").read_text().splitlines())
        done = {f"result of {item}" for item in call.items if self.effects[item]}
        require(set(results) <= done and set(results.values()) <= {1}, "the output is wrong")
        if status == 0:
            require(len(done) == len(call.items), "an item was left out")
        if status in (0, OUTPUT_LOST):
            is_complete = len(results) == len(done)
            require(is_complete or status != 0, "the output is incomplete")
            require(not is_complete or status == 0 or has_expiry, "no output was lost")
        if call.host != BAD_HOST:
            require(call.items <= set(self.records()), "an item was not tried")

    def revoke_lease(self, item):
        key, = query("paxosctl", "get", f"holdfast/once-run/{self.prefix}/{item}")
        subprocess.run(["paxosctl", "lease", "revoke", "--store-timeout", "60s", str(key["lease"])],
                       check=True, stdout=sys.stderr)

    def expire_claims(self):
        """Do at once what time would do to the lease of a killed call."""
        dead = {call.process.pid for call in self.calls.values()
                if call.signal == signal.SIGKILL and call.is_gone()}
        for item, record in self.records().items() if dead else ():
            if record["state"] == "running" and record["pid"] in dead:
                self.revoke_lease(item)
                return  # other calls may now take over, so the other records are out of date

    def observe(self, wait_s):
        """Take in the commands that have started, and the calls that have ended."""
        ended = [call for call in self.active.values() if call.process.poll() is not None]
        while select.select([self.arrivals], [], [], wait_s)[0]:
            name, pid, item = self.arrivals.readline().decode().rstrip("\n").split(" ", 2)
            self.arrive(self.calls[name], pid, item)
            wait_s = 0
        for call in ended:
            del self.active[call.host]
            self.check_exit(call)

    def wait_until(self, condition):
        deadline = time.monotonic() + PATIENCE_S
        self.observe(0)
        while not condition():
            require(time.monotonic() < deadline, "the batch is stuck")
            self.observe(0.2)
            if HAS_SERVER and not condition():
                self.expire_claims()

    # --- What the model does.

    def begin_call(self, host, policy):
        call = Call(self, host, "refuse" if host == BAD_HOST else policy)
        self.calls[call.name] = self.active[host] = call

    def take_effect(self, item):
        self.effects[item] += 1
        pathlib.Path("effects", self.prefix, item).touch()

    def end_command(self, attempt, status, noise=""):
        attempt.status = FAILED if attempt.call.host == BAD_HOST else status
        if attempt.status == 0 or (attempt.status == CRASH and self.rng.random() < 0.5):
            self.take_effect(attempt.item)
        note(attempt.item, "ends with", attempt.status)
        verdict = pathlib.Path(f"verdict.{attempt.pid}")
        with verdict.open("w") as fifo:
            verdict.unlink()
            print(attempt.status, noise, file=fifo)

    def change_list(self):
        added = [f"item {self.item_count + number}" for number in range(20)]
        self.item_count += len(added)
        self.items = self.items[2:] + added + added[:1]
        self.rng.shuffle(self.items)

    def await_command(self):
        """Return a running command. Begin calls, and add items, as necessary."""
        while True:
            if not self.active:
                self.change_list()
            for host in sorted({0, 1, BAD_HOST} - set(self.active)):
                if not self.active or self.rng.random() < 0.3:
                    self.begin_call(host, self.policy)
            self.wait_until(lambda: self.waiting() or not self.active)
            if self.waiting():
                return self.rng.choice(self.waiting())

    def signal_call(self, attempt, number):
        call = attempt.call
        if number == signal.SIGKILL and call.host != BAD_HOST and self.rng.random() < 0.5:
            self.take_effect(attempt.item)
        if number == signal.SIGKILL or call.signal is None:  # a second Ctrl-C would terminate
            note(call.name, "gets", number.name)
            call.signal = number
            call.process.send_signal(number)

    def expire_living(self, attempt):
        """Drop the claims of a call, as if it had been cut off for longer than --lost-after."""
        record = self.records()[attempt.item]
        if record["state"] == "running" and record["pid"] == attempt.call.process.pid:
            note(attempt.call.name, "loses its claims")
            attempt.call.has_expired = True
            self.revoke_lease(attempt.item)

    def fail_store(self, attempt, remedy):
        fail_server("STOP")
        self.end_command(attempt, 0)
        deadline = time.monotonic() + PATIENCE_S
        while "waiting for the store" not in attempt.call.file("errors").read_text():
            require(time.monotonic() < deadline, "the outage was not reported")
            time.sleep(0.05)
        for other in self.waiting():
            self.end_command(other, 0, noise=100000)
            while other.call.owns(other.pid):
                require(time.monotonic() < deadline, f"{other.item} waits for the store")
                time.sleep(0.05)
        fail_server(remedy)

    def run_with_faults(self):
        actions = [lambda attempt: self.end_command(attempt, 0)] * 40
        actions += [lambda attempt: self.end_command(attempt, FAILED)] * 4
        actions += [lambda attempt: self.end_command(attempt, CRASH)] * 2
        actions += [lambda attempt: self.signal_call(attempt, signal.SIGKILL)] * 3
        actions += [lambda attempt: self.signal_call(attempt, signal.SIGINT)] * 2
        actions += [lambda attempt: self.change_list()] * 2
        actions += [self.expire_living] * 2
        if HAS_SERVER:
            remedy = self.rng.choice(("CONT", "crash"))
            actions.append(lambda attempt: self.fail_store(attempt, remedy))
        self.rng.shuffle(actions)
        for action in actions:
            action(self.await_command())

    def drain(self):
        while self.active:
            self.wait_until(lambda: self.waiting() or not self.active)
            for attempt in self.waiting():
                self.end_command(attempt, 0)
        self.wait_until(lambda: all(r["state"] != "running" for r in self.records().values()))

    def check_store(self):
        records = self.records()
        doubts = collections.Counter()
        require(set(self.latest) <= set(records), "an item has run without a record")
        for item, record in records.items():
            attempt = self.latest.get(item)
            status = attempt.status if attempt else None
            require(record["state"] != "done" or self.effects[item], f"{item} is not done")
            if attempt and not attempt.may_be_in_doubt() and status == 0:
                require(record["state"] == "done", f"the result of {item} was lost")
            if record["state"] == "crashed" and status != CRASH:
                doubts[record["pid"]] += 1
        for call in self.calls.values():
            limit = call.jobs if call.signal == signal.SIGKILL else 0
            require(doubts[call.process.pid] <= limit, f"{call.name} has left too much doubt")

    def run(self):
        self.change_list()
        self.run_with_faults()
        self.drain()
        self.check_store()
        self.items = sorted(set(self.items) | set(self.records()))
        for host in (0, 1):
            self.begin_call(host, "rerun" if self.policy == "rerun" else "probe")
        last_calls = list(self.active.values())
        self.drain()
        self.check_store()
        require(all(call.process.returncode in (0, OUTPUT_LOST) for call in last_calls),
                "the batch was not finished")
        repeated = {item for item, count in self.effects.items() if count > 1}
        require(self.policy == "rerun" or repeated <= self.contested, "an effect repeated")


def main():
    first_seed, count = int(sys.argv[1]), int(sys.argv[2])
    totals = collections.Counter()
    pathlib.Path("work").write_text(WORK)
    os.chmod("work", 0o755)
    os.mkfifo("arrivals")
    with open("arrivals", "r+b", buffering=0) as arrivals:
        for seed in range(first_seed, first_seed + count):
            batch = Batch(seed, arrivals)
            try:
                batch.run()
            finally:
                for call in batch.active.values():
                    call.process.kill()
            totals.update(items=len(batch.items), calls=len(batch.calls))
    note(f"{count} batches, {totals['items']} items, {totals['calls']} calls")


main()

#!/usr/bin/python3
"""Runs random runbooks under random faults, and compares what once(1) reports with what happened.

    runbook_model.py SEED RUNBOOKS [FAULTS]

A runbook has sequential, parallel and nested steps, inside random nestings of timeout, dlock, once
and hbmon run. The command of each innermost step connects to this program and obeys it, so the
record of effects is kept outside the tools. Each runbook is called in rounds until it has met
FAULTS kinds of fault (default: all) and succeeded. Between rounds, the model acts as the operator.
It requires that:

- status 0 means that every step has completed, and has stored its result;
- the script receives only the value that a completed command has printed;
- a step that has been shown as done never runs again, unless the operator repeats it;
- a step starts only after its predecessors outside its parallel group have completed;
- a step that was cut short runs again only with --on-crash rerun, or after once forget;
- two runs of a step overlap only if the first has lost its claim;
- a killed once takes its command with it;
- the states, statuses and attempts in `once steps` match the record;
- a round without faults succeeds, unless it needs the operator.

Leases outlast every round, and the model revokes them in place of an expiry, so a slow host loses
no claim. Short delays and time limits select among correct histories, and decide no verdict.

If MODEL_LATE is set, the calls reach the store through a proxy. It fails the connections of many
writes of once, and delivers those requests after later writes, possibly in a later round.

To fail the server, the model writes "crash", "STOP" or "CONT" to standard output, and waits for a
line on standard input. The history goes to standard error. The exit status is 1 at the first
contradiction. A seed determines the runbooks, but not the interleaving.
"""

import collections
import contextlib
import ctypes
import dataclasses
import json
import os
import pathlib
import random
import select
import signal
import socket
import subprocess
import sys
import time

sys.path.append(os.path.join(os.path.dirname(__file__), os.pardir, "servers"))
import late_proxy
import background

PATIENCE = 120  # seconds; the bound of every wait
PR_SET_CHILD_SUBREAPER = 36
FAULTY_ROUNDS, CALM_ROUNDS = 12, 3  # at most
FAULTS = ["failure", "failure", "rival", "SIGKILL", "SIGTERM", "SIGINT", "killed command",
          "killed step", "terminated step", "killed host", "frozen host", "stopped server",
          "killed server"]
FAILURE = 3  # the exit status of a command that fails
ONCE = "once -q --no-sync --wait 10m --lost-after 10m --keep-for 0"
WRAPPERS = {
    "timeout": "sh timeout.sh",  # an enclosing once must see the same command in every round
    "dlock": "dlock --wait 10m --ttl 10m {name} --",
    "once": ONCE + " --on-crash rerun {name} --",
    "hbmon": "hbmon run -n job --to 127.0.0.1:1 --spool {name} --retry-for 0 --",
}
COMMAND = """exec 3<>"/dev/tcp/127.0.0.1/$MODEL_PORT"
[ "$2" = honest ] || trap 'exit 0' TERM
echo "$1 $STEP_ATTEMPT $RUN_PID $STEP_PID $$" >&3
while read -r order <&3; do eval "$order"; echo >&3; done
exit 1
"""
counts = collections.Counter()
proxy = None  # with MODEL_LATE, the LateWrites through which the calls reach the store


def log(text):
    print(f"[{time.monotonic() % 1000:.3f}] {text}", file=sys.stderr, flush=True)


def require(condition, text):
    if not condition:
        sys.exit(f"contradiction: {text}")


def tool(*argv, statuses=(0,)):
    """Run a client of the store, and return the lines or JSON objects that it prints."""
    done = subprocess.run([*argv, "--store-timeout", f"{PATIENCE}s"], stdin=subprocess.DEVNULL,
                          text=True, capture_output=True, timeout=PATIENCE, check=False)
    require(done.returncode in statuses, f"{argv} exits with {done.returncode}: {done.stderr}")
    return [json.loads(line) if "-j" in argv else line for line in done.stdout.splitlines()]


def server(request):
    print(request, flush=True)
    require(select.select([sys.stdin], [], [], PATIENCE)[0] and sys.stdin.readline(),
            f"the server's {request} has failed")


class LateWrites(late_proxy.LateProxy):
    """Holds writes of once, but lets their retries pass, so that no call may fail because of it.

    A delivery follows a later write or the start of a command, but no timer, so the store does not
    change while the operator works.
    """

    def __init__(self, seed):
        super().__init__(os.environ["HOLDFAST_STORE"], percent=90, seed=seed, max_delay=86400,
                         log=lambda line: log(f"proxy: {line[:250]}"))
        self.known_bodies = set()

    def choose_fault(self, request):
        if "holdfast/once" not in request.describe() or request.body in self.known_bodies:
            return None
        self.known_bodies.add(request.body)
        fault = super().choose_fault(request)
        if fault == "hold":
            counts["late requests"] += 1
            request.due_write += self.random.choice([0, 20, 20])  # most outlast their step
        return fault

    def deliver_others(self, path):
        """Deliver most requests, except those of a step that has no result to lose yet.

        The oldest request comes last, so that no newer one repairs its damage.
        """
        for request in self.held[::-1]:
            if f'\\t{path}"' not in request.describe() and self.random.random() < 0.8:
                self.deliver(lambda held: held is request)


# --- Processes.

def parent_of(pid):
    """Return the parent of a live process, and None for a dead one."""
    with contextlib.suppress(OSError):
        state, parent = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[:2]
        return None if state in "ZX" else int(parent)
    return None


def lineage(pid):
    """Return a descendant of the model and its ancestors below the model, or else nothing."""
    found = []
    while pid and pid != os.getpid():
        found.append(pid)
        pid = parent_of(pid)
    return found if pid else []


def send(pids, number):
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)


def has_children():
    """Reap the orphans that the model has adopted, and return whether any process is left."""
    with contextlib.suppress(ChildProcessError):
        while os.waitpid(-1, os.WNOHANG)[0]:
            pass
        return True
    return False


def descendants():
    """Return the live descendants of the model, each after its parent."""
    children = collections.defaultdict(list)
    for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
        children[parent_of(pid)].append(pid)
    found = children[os.getpid()]
    for pid in found:
        found += children[pid]
    return found


def supervise(function):
    """Call a function, kill the processes that it leaves, and log the counts."""
    require(ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) == 0, "prctl has failed")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    try:
        function()
    finally:
        send(descendants(), signal.SIGKILL)
    log(", ".join(f"{count} {name}" for name, count in sorted(counts.items())))


def claims():
    """Map the ID of each process that has a claim or a lock in the store to its lease."""
    items = {item["key"]: item for item in tool("paxosctl", "get", "-j", "--prefix", "holdfast/",
                                                statuses=(0, 1))}
    leases = {}
    for key, item in items.items():
        if key.startswith("holdfast/lock/"):
            leases[int(item["value"].split("\t")[4])] = item["lease"]
        elif key.split("/")[1].endswith("-run"):
            where = items[key.replace("-run/", "/", 1)]["value"].split()[8]
            leases[int(where.rpartition(":")[2])] = item["lease"]
    return leases


# --- Runbooks, and the record of what their steps did.

@dataclasses.dataclass
class Run:
    """One execution of the command of a step."""
    step: "Step"
    attempt: int
    owner: int  # the process ID of the `once` that has the run's lease
    client: int  # that of its `once step`
    pid: int
    round: "Round"
    connection: socket.socket
    outcome: str = None  # "completed" or "failed", once the command has confirmed it

    def may_be_failure(self):
        # A wrapper inside the step can report a time limit or SIGINT as an ordinary failure.
        return self.outcome == "failed" or self.round.may_interrupt and self.step.wrappers

    def obeys(self, order):
        """Have the command evaluate a line of shell. Return False if it has ended."""
        with contextlib.suppress(ConnectionError):
            self.connection.sendall(order.encode() + b"\n")
            return self.connection.recv(1) == b"\n"
        return False

    def ends_by_itself(self):
        # If a signal arrives just before `read` blocks, bash delays its trap until the next line.
        deadline = time.monotonic() + PATIENCE
        while self.obeys(":"):
            if time.monotonic() > deadline:
                return False
            time.sleep(0.01)
        return True

    def work(self, outcome):
        result = f"echo {self.step.path} {self.pid}" if outcome == "completed" else "echo junk >&2"
        if self.obeys(result):
            self.outcome = outcome
            log(f"{self.step.path}: process {self.pid} has {outcome}")

    def end(self):
        """Let the command exit. It first completes its work, unless it has failed."""
        if self.outcome is None:
            self.work("completed")
        self.obeys(f"exit {FAILURE if self.outcome == 'failed' else 0}")


@dataclasses.dataclass
class Step:
    path: str
    may_rerun: bool
    is_nesting: bool  # it contains steps, instead of a command
    predecessors: list  # the steps with a command that must complete first
    has_value: bool = False
    wrappers: list = ()  # between `once step` and the command
    runs: list = dataclasses.field(default_factory=list)  # since the last `once forget`
    done_at: int = None  # the number of attempts with which it was shown as done

    def results(self):
        return [f"{self.path} {run.pid}" for run in self.runs if run.outcome == "completed"]


class Runbook:
    def __init__(self, rng, key):
        self.rng, self.key, self.steps = rng, key, {}
        self.shell = rng.choice(["dash", "bash"])
        self.lost = set()  # the processes whose leases the model has revoked
        self.write("main", self.script("", []))

    def write(self, name, text):
        log(f"--- {name}.sh\n{text}")
        pathlib.Path(f"{name}.sh").write_text(text + "\n")

    def wrap(self, kinds, name):
        """Return a random nesting of wrappers, as a list and as the start of a command line."""
        chosen = self.rng.sample(kinds, min(len(kinds), self.rng.choice([0, 0, 0, 1, 1, 2, 3])))
        return chosen, "".join(WRAPPERS[k].format(name=f"{self.key}.{name}") + " " for k in chosen)

    def script(self, prefix, before):
        lines, names = ["set -e"], iter("abcdef")
        for group in range(self.rng.randint(1, 2) if prefix else 2):
            earlier = before + [step for path, step in self.steps.items()
                                if path.startswith(prefix) and not step.is_nesting]
            if self.rng.random() < 0.3:
                lines += [f"{self.step(prefix, next(names), earlier, f'g{group}')} & {job}=$!"
                          for job in "pq"]
                lines.append("s=0; wait $p || s=$?; wait $q; [ $s = 0 ] || exit $s")
            else:
                lines.append(self.step(prefix, next(names), earlier))
        return "\n".join(lines)

    def step(self, prefix, name, predecessors, group=None):
        """Create a step and its script, and return the command line that reaches it."""
        rng, path = self.rng, prefix + name
        file = path.replace("/", "-")
        step = self.steps[path] = Step(path, rng.random() < 0.4,
                                       len(prefix) < 4 and rng.random() < 0.2, predecessors)
        if step.is_nesting:
            self.write(file, self.script(path + "/", predecessors))
        else:
            step.wrappers, inner = self.wrap(list(WRAPPERS), file + ".inner")
            # Unlike once, dlock and timeout pass on the status 0 of a command that they cut short.
            manner = "honest" if step.wrappers or rng.random() < 0.5 else "lying"
            self.write(file, "export STEP_ATTEMPT=$ONCE_ATTEMPT\n"
                             f"exec {inner}bash command.sh {path} {manner}")
        step.has_value = not step.is_nesting and rng.random() < 0.6
        options = ["--value"] * step.has_value + ["--on-crash rerun"] * step.may_rerun
        options += rng.choice([[], [f"--retries {rng.randint(1, 2)} --retry-delay 10ms"]])
        options += rng.choice([[], [], ["--time-limit ${LIMIT_MS}ms"]])
        options += [f"--parallel {group}"] if group else []
        # hbmon run would send the output of the step to a pipe, which once refuses.
        _, outer = self.wrap(["timeout", "dlock"], file + ".outer")
        line = f"{outer}sh pid.sh STEP_PID once step {name} {' '.join(options)} -- sh {file}.sh"
        if step.has_value:
            line = f'(value=$({line}) && echo "{path}=$value" >>"$VALUES")'
        # A careless script ignores a failure, which once can detect if the step was reached.
        return f"{{ {line} || :; }}" if not outer and rng.random() < 0.4 else line

    def look(self):
        """Return the rows of `once steps`, after the checks that hold at any time."""
        rows = {row["step"]: row for row in tool("once", "steps", "-j", self.key, statuses=(0, 1))}
        for path, step in self.steps.items():
            row = rows.get(path, {})
            if step.done_at is not None:
                require((row.get("state"), row.get("attempts")) == ("done", step.done_at),
                        f"{path} was done, but is now {row}")
            if row.get("state") == "done":
                self.require_completed(path)
                step.done_at = row["attempts"]
        return rows

    def require_completed(self, outer=None):
        for path, step in self.steps.items():
            if not step.is_nesting and (outer is None or f"{path}/".startswith(f"{outer}/")):
                require(step.results(), f"{outer or self.key} has succeeded without {path}")

    def review(self, has_succeeded):
        """Return the rows after a round, and check them against the last run of each step."""
        rows = self.look()
        for path, step in self.steps.items():
            require(step.done_at or not has_succeeded, f"{path} is shown as {rows.get(path)}")
            if has_succeeded and step.has_value:
                value = tool("once", "show", self.key, path)
                require(len(value) == 1 and value[0] in step.results(), f"{path} stores {value}")
            if not step.runs:
                continue
            run, row = max(step.runs, key=lambda run: run.attempt), rows.get(path)
            text = f"attempt {run.attempt} of {path} has {run.outcome}, but is shown as {row}"
            require(row, text)
            if row["attempts"] != run.attempt:  # a later one did not get as far as the command
                require(row["attempts"] > run.attempt, text)
            elif not run.round.is_disturbed:
                expected = ("done", 0) if run.outcome == "completed" else ("failed", FAILURE)
                require((row["state"], row["code"]) == expected, text)
            elif row["state"] == "failed":
                require(run.may_be_failure(), text)
        return rows

    def forget(self, path):
        log(f"operator: forget {path}")
        tool("once", "forget", self.key, path)
        self.steps[path].runs = []
        for other in self.steps.values():
            if f"{path}/".startswith(f"{other.path}/"):
                other.done_at = None

    def operate(self, rows):
        """Resolve each unknown outcome from the record. Return whether there was any."""
        unknown = [self.steps[path] for path, row in rows.items()
                   if row["state"] == "crashed" and not self.steps[path].may_rerun]
        for step in unknown:
            if step.results():
                log(f"operator: mark {step.path}")
                # A request of a killed once can still arrive, and complete the step first.
                tool("once", "mark", "--no-sync", self.key, step.path, "--note", "checked",
                     *["--result", step.results()[-1]] * step.has_value, statuses=(0, 1))
            else:
                self.forget(step.path)
            counts["unknown outcomes"] += 1
        return bool(unknown)

    def repeat_steps(self, rows, count):
        # An inner once would replay its result instead of running the command.
        done = [step.path for step in self.steps.values()
                if step.runs and "once" not in step.wrappers
                and rows.get(step.path, {}).get("state") == "done"]
        for path in self.rng.sample(done, min(count, len(done))):
            self.forget(path)


# --- Rounds.

class Round:
    """A call of a runbook, with its faults and rival calls, until no process is left."""

    def __init__(self, book, listener, faults, is_hurried):
        self.book, self.rng, self.listener, self.faults = book, book.rng, listener, faults
        self.calls, self.statuses = {}, []
        self.timers = []  # pairs of a time and a function
        self.frozen = []
        self.is_hurried = is_hurried  # its time limits are short enough to pass
        self.may_interrupt = self.is_disturbed = self.is_hurried

    def call(self):
        name = f"call{counts['calls']}"
        counts["calls"] += 1
        _, outer = self.book.wrap(list(WRAPPERS), name)
        line = (f"exec {outer}sh pid.sh RUN_PID {ONCE} --on-crash rerun --retry-delay 10ms "
                f"--retries {self.rng.randint(0, 1)} {self.book.key} -- {self.book.shell} main.sh")
        limit = self.rng.randint(50, 250) if self.is_hurried else 3600000
        log(f"{name}: LIMIT_MS={limit} {line}")
        pathlib.Path(name).touch()
        store = {"HOLDFAST_STORE": proxy.url} if proxy else {}
        self.calls[name] = subprocess.Popen(
            ["sh", "-c", line], stdin=subprocess.DEVNULL, stdout=sys.stderr, start_new_session=True,
            env={**os.environ, **store, "LIMIT_MS": str(limit), "VALUES": name})

    def collect(self, name):
        self.statuses.append(self.calls.pop(name).returncode)
        log(f"{name}: status {self.statuses[-1]}")
        if self.statuses[-1] == 0:
            self.book.require_completed()
        for line in pathlib.Path(name).read_text().splitlines():
            path, _, value = line.partition("=")
            require(path in self.book.steps and value in self.book.steps[path].results(),
                    f"{name} has received {line}")

    def later(self, seconds, function):
        self.timers.append((time.monotonic() + seconds, function))

    def expire(self, is_lost):
        for pid, lease in claims().items():
            if is_lost(pid):
                log(f"the lease of process {pid} expires")
                self.book.lost.add(pid)
                tool("paxosctl", "lease", "revoke", lease, statuses=(0, 1))

    def expire_dead(self):
        if not self.frozen:
            self.expire(lambda pid: parent_of(pid) is None)
        self.later(0.1, self.expire_dead)

    def admit(self, connection):
        """Check that a command may run, and decide what happens to it."""
        connection.settimeout(PATIENCE)
        words = connection.makefile().readline().split()
        if not words:
            return
        step = self.book.steps[words[0]]
        run = Run(step, *map(int, words[1:]), self, connection)
        log(f"{step.path}: attempt {run.attempt} of once {run.owner} starts as process {run.pid}")
        counts["commands"] += 1
        require(step.done_at is None or run.attempt < step.done_at and run.owner in self.book.lost,
                f"{step.path} runs again after it was done")
        for other in step.predecessors:
            require(other.results(), f"{step.path} starts before {other.path} has completed")
        for other in step.runs:
            first = min(other, run, key=lambda run: run.attempt)
            require(step.may_rerun or first.may_be_failure(),
                    f"{step.path} runs again, although attempt {first.attempt} has not failed")
            require(first.round.is_disturbed or first.outcome == "failed",
                    f"{step.path} runs again, although attempt {first.attempt} has succeeded")
            if other.round is self and other.obeys(":"):
                require(first.owner in self.book.lost, f"two runs of {step.path} overlap")
                counts["permitted overlaps"] += 1
        step.runs.append(run)
        if not self.frozen:  # a frozen process may hold the lock of a local store
            if proxy:  # the next look shows whether a late request has undone a result
                self.book.look()
                proxy.deliver_others(step.path)
            row = self.book.look().get(step.path, {})
            require(self.is_disturbed or row.get("state") == "running", f"it is shown as {row}")
        if not run.obeys(":"):
            return
        if self.is_hurried and self.rng.random() < 0.5:
            self.inject("time limit", run)
        elif self.faults and not self.is_hurried and not self.frozen and self.rng.random() < 0.8:
            self.inject(self.faults.pop(), run)
        else:
            run.end()

    def inject(self, fault, run):
        rng, chain = self.rng, lineage(run.pid)
        log(f"{run.step.path}: {fault}")
        counts["faults"] += 1
        self.is_disturbed |= fault not in ("failure", "rival")
        self.may_interrupt |= fault == "SIGINT"
        if fault == "failure" or rng.random() < 0.5:
            run.work("failed" if fault == "failure" else "completed")
        delay = 0
        if fault == "time limit":
            delay = 0.3
        elif fault == "rival":
            self.call()
            delay = 0.1
        elif fault.startswith("SIG") and chain:
            victim = rng.choice(chain[1:] or chain)
            log(f"to process {victim} of {chain}")
            send([victim], signal.Signals[fault])
            delay = rng.choice([0, 0.1])
        elif fault == "killed command":
            send(chain[:1], signal.SIGKILL)
        elif fault == "killed host":
            send(descendants(), signal.SIGKILL)
        elif fault in ("killed step", "terminated step") and run.client in chain:
            send([run.client], signal.SIGKILL if fault == "killed step" else signal.SIGTERM)
            require(run.ends_by_itself(), f"the command of {run.step.path} outlives its once")
        elif fault == "frozen host":
            self.expire(lambda pid: pid in chain)
            self.frozen = [pid for pid in chain if pid in self.book.lost]
            send(self.frozen, signal.SIGSTOP)
            self.call()
            delay = 0.3
            self.later(delay, self.thaw)
        elif fault.endswith("server"):  # the result of the step is probably in flight
            server("STOP")
            run.end()
            time.sleep(rng.uniform(0, 0.05))
            server("crash" if fault == "killed server" else "CONT")
        self.later(delay, run.end)

    def thaw(self):
        send(self.frozen, signal.SIGCONT)
        self.frozen = []

    def play(self):
        """Return whether a call has succeeded."""
        log(f"=== a round of {self.book.key}")
        self.call()
        self.later(0.1, self.expire_dead)
        deadline = time.monotonic() + PATIENCE
        while self.calls or has_children():
            require(time.monotonic() < deadline, "the round hangs")
            if select.select([self.listener], [], [], 0.01)[0]:
                self.admit(self.listener.accept()[0])
                deadline = time.monotonic() + PATIENCE
            for timer in [timer for timer in self.timers if timer[0] <= time.monotonic()]:
                self.timers.remove(timer)
                timer[1]()
            for name in [name for name, call in self.calls.items() if call.poll() is not None]:
                self.collect(name)
        while select.select([self.listener], [], [], 0)[0]:
            self.admit(self.listener.accept()[0])
        self.expire(lambda pid: True)
        return 0 in self.statuses


def finish(book, listener, fault_count):
    """Call a runbook until it has met its faults, and then without faults until it succeeds."""
    rng = book.rng
    faults, hurried = rng.sample(FAULTS, fault_count), rng.randrange(3)
    for number in range(FAULTY_ROUNDS):
        has_succeeded = Round(book, listener, faults, is_hurried=number == hurried).play()
        rows = book.review(has_succeeded)
        book.operate(rows)
        if not faults and number >= hurried:
            break
        book.repeat_steps(rows, 3 if has_succeeded else rng.randrange(2))
    # A claim of a killed once can reach the store late, and need the operator in one more round.
    for _ in range(CALM_ROUNDS):
        has_succeeded = Round(book, listener, [], is_hurried=False).play()
        rows = book.review(has_succeeded)
        if has_succeeded or not book.operate(rows):
            break
    require(has_succeeded, f"{book.key} fails without a fault")


def main():
    global proxy
    seed, runbooks = map(int, sys.argv[1:3])
    if os.environ.get("MODEL_LATE"):
        proxy = LateWrites(seed)
        background.start(proxy.serve_forever)
        FAULTS.remove("killed server")  # the proxy would turn each refusal into a lost response
    fault_count = int(sys.argv[3]) if sys.argv[3:] else len(FAULTS)
    listener = socket.create_server(("127.0.0.1", 0))
    os.environ["MODEL_PORT"] = str(listener.getsockname()[1])
    pathlib.Path("command.sh").write_text(COMMAND)
    pathlib.Path("pid.sh").write_text('export "$1=$$"; shift; exec "$@"\n')
    pathlib.Path("timeout.sh").write_text('exec timeout "${LIMIT_MS}e-3" "$@"\n')
    for number in range(seed, seed + runbooks):
        finish(Runbook(random.Random(number), f"book{number}"), listener, fault_count)
        if proxy:  # other faults end most calls before a late request can meet a result
            book = Runbook(random.Random(number), f"calm{number}")
            has_succeeded = Round(book, listener, [], is_hurried=False).play()
            book.review(has_succeeded)
            require(has_succeeded, f"{book.key} fails because of late requests")


if __name__ == "__main__":
    background.run_main(supervise, main)

#!/usr/bin/python3
"""Give once try or hbmon until random commands, inputs and signals.

    loop_model.py SEED CASES try|until [SUBSTITUTE...]

Each attempt is a generated shell script that records what it has read and started. The rules are:

- attempts: The command runs as often as the options and its statuses allow.
- status: The status is that of the last attempt, the deadline or the signal.
- input: Each attempt reads from the start, and the caller can read whatever is left. A caller
  that runs the tool in the background, and goes on reading the same file, gets each byte once.
  A check of until gets no input, and finds its end only if the caller's input is empty.
- output: Held output is that of the last attempt, and never appears on standard error.
- processes: No process of a failed attempt sees the next attempt, or outlives the tool.

Each violation is printed after the name of its rule. To test the model itself, SUBSTITUTE runs
instead of the tool, with the number of retries and the command as its arguments.
"""

import os
import random
import signal
import socket
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.append(os.path.join(os.path.dirname(__file__), os.pardir))
import background

FAILURES = [1, 1, 1, 2, 75, 124, 126, 127, 255]
CRASHES = [120, 137, 143]
SIGNALS = [signal.SIGHUP, signal.SIGINT, signal.SIGTERM]
SIZES = [0, 1, 100, 4095, 4096, 4097, 70000, 300000]
SECRET = b"output of attempt"
COMMAND = """
n=$(wc -l <attempts)
echo >>attempts
for pid in $(cat pids); do
    if kill -0 "$pid" 2>/dev/null; then echo "$pid" >>overlaps; fi
done
echo $$ >>pids
if [ -p started ]; then echo >started; read -r _ <resume; fi
. "./script.$n"
"""


class Attempt:
    """The plan of one attempt. Its end is "exit", "kill", "signal" (to the tool) or "hang"."""

    def __init__(self, rng, index, end, status):
        self.index, self.end, self.status = index, end, status
        self.reader = "head"
        self.read_size = rng.choice(SIZES) if rng.random() < 0.4 and end != "hang" else 0
        self.output = rng.choice([b"", b"%s %d" % (SECRET, index)])
        self.output += rng.randbytes(rng.choice(SIZES))
        self.has_child = status != 0 and rng.random() < 0.3

    def script(self):
        lines = [f"{self.reader} -c {self.read_size} >read.{self.index} && : >ended.{self.index}",
                 f"cat output.{self.index}"]
        if self.has_child:
            # once try waits for the children of an attempt that has failed by itself.
            child = {"hang": "setsid sleep 600", "kill": "sleep 600"}.get(self.end, "sleep 0.2")
            lines.append(f"{child} & echo $! >>pids")
        lines.append({
            "exit": f"exit {self.status}",
            "kill": "kill -KILL $$",
            "signal": f"kill -{self.status - 128} $(cat tool); exec sleep 600",
            "hang": "trap 'exit 0' TERM; sleep 600 & echo $! >>pids; wait",
        }[self.end])
        return "; ".join(lines)


class Case:
    """One call of the tool. With a time limit, all attempts hang, whatever the host's speed."""

    def __init__(self, rng, verb):
        self.is_try = verb == "try"
        self.retries = rng.randint(1, 3)
        self.hangs = rng.random() < 0.08
        self.source = rng.choice(["file", "pipe", "pipe", "socket"])
        self.sink = rng.choice(["pipe", "append", "shared"])
        self.input = rng.randbytes(rng.choice(SIZES))
        self.chunk_size = rng.choice([100, 4096, 1 << 20])
        self.spools = self.is_try and rng.random() < 0.25
        self.shares_file = (self.source == "file" and not self.spools and not self.hangs
                            and rng.random() < 0.6)
        self.retry_on = [1, *rng.sample(CRASHES, 2)] if rng.random() < 0.3 else []
        self.command = rng.choice([["--", "sh", "command"], ["-c", "exec sh command"]])
        self.plan = [Attempt(rng, i, *self.choose_end(rng, i)) for i in range(self.retries + 1)]
        if self.input and not self.is_try:
            for attempt in self.plan:
                attempt.reader = "timeout 0.1 head"  # a check finds neither input nor its end

    def choose_end(self, rng, index):
        if self.hangs:
            return "hang", 124 if self.is_try else 1
        if rng.random() < 0.1:
            return "signal", 128 + rng.choice(SIGNALS)
        if rng.random() < 0.2 or (not self.is_try and index == self.retries):
            return "exit", 0
        if rng.random() < 0.1:
            return "kill", 137
        return "exit", rng.choice(FAILURES + CRASHES)

    def tool(self):
        if not self.is_try:
            return ["hbmon", "until", "--interval", "0.01", "-w", "0.2" if self.hangs else "10m"]
        words = ["once", "try", "--retries", str(self.retries), "--retry-delay", "0.01"]
        if self.retry_on:
            words += ["--retry-on", ",".join(map(str, self.retry_on))]
        return words + ["--stdin"] * self.spools + ["--time-limit", "0.2"] * self.hangs

    def is_final(self, attempt):
        if attempt.status == 0 or attempt.end == "signal" or attempt.index == self.retries:
            return True
        if not self.is_try:
            return self.hangs
        return attempt.status not in self.retry_on if self.retry_on else attempt.status in CRASHES

    def input_of(self, attempt):
        return self.input[:attempt.read_size] if self.is_try else b""

    def consumed_by(self, ran):
        """Return the input that the caller does not get, after these attempts."""
        if self.shares_file:
            return b""
        return max(map(self.input_of, ran[-1:] if self.source == "file" else ran))


def open_input(case):
    """Return the tool's standard input. A file starts with a header that is already consumed."""
    if case.source == "file":
        Path("input").write_bytes(b"header" + case.input)
        source = open("input", "rb", buffering=0)
        source.seek(len(b"header"))
        return source
    reader, writer = os.pipe() if case.source == "pipe" else [
        end.detach() for end in socket.socketpair()]

    def produce():
        with open(writer, "wb") as stream:
            for start in range(0, len(case.input), case.chunk_size):
                stream.write(case.input[start:start + case.chunk_size])
                stream.flush()

    background.start(produce)
    return open(reader, "rb", buffering=0)


@contextmanager
def concurrent_caller(case, source):
    """Read from a shared file at the start of each attempt. Yield the bytes that were read."""
    taken = bytearray()
    if not case.shares_file:
        yield taken
        return
    os.mkfifo("started")
    os.mkfifo("resume")
    with open("started", "r+b", buffering=0) as started, \
            open("resume", "r+b", buffering=0) as resume, ThreadPoolExecutor() as pool:

        def read_along():
            while started.read(1) == b"\n":
                taken.extend(source.read(10))
                resume.write(b"\n")

        reader = pool.submit(read_along)
        try:
            yield taken
        finally:
            started.write(b".")
            reader.result()


def kill_leftovers():
    """Kill the recorded processes that still run in this directory, and return their IDs."""
    found = []
    for pid in Path("pids").read_text().split():
        with suppress(OSError):
            if os.path.samefile(f"/proc/{pid}/cwd", "."):
                found.append(pid)
                os.kill(int(pid), signal.SIGKILL)
    return found


def run(case, argv):
    """Return the tool's status, the processes that it left, and the input that the caller got."""
    Path("command").write_text(COMMAND)
    for name in "attempts", "pids", "overlaps":
        Path(name).touch()
    for attempt in case.plan:
        Path(f"script.{attempt.index}").write_text(attempt.script())
        Path(f"output.{attempt.index}").write_bytes(attempt.output)
    with open_input(case) as source, open("out", "ab") as out, open("err", "ab") as err, \
            concurrent_caller(case, source) as taken, \
            subprocess.Popen(["cat"], stdin=subprocess.PIPE, stdout=out) as consumer:
        try:
            status = subprocess.call(
                ["sh", "-c", 'echo $$ >tool; exec "$@"', "sh", *argv], stdin=source,
                stdout=consumer.stdin if case.sink == "pipe" else out,
                stderr=out if case.sink == "shared" else err, start_new_session=True, timeout=120)
        finally:
            leftovers = kill_leftovers()
        return 128 - status if status < 0 else status, leftovers, taken + source.read()


def is_output_right(case, ran):
    output = Path("out").read_bytes()
    if not ran:
        return SECRET not in output
    last = ran[-1]
    if not case.is_try and last.status != 0:
        return case.sink == "shared" or not output
    if case.sink == "shared":
        return case.hangs or all(a.output in output for a in (ran if case.is_try else [last]))
    return last.output.startswith(output) if case.hangs else output == last.output


def violations(case, status, leftovers, rest):
    count = len(Path("attempts").read_text())
    ran = case.plan[:count]
    final = next(filter(case.is_final, case.plan))
    # On a slow host, the time limit can end an attempt before it has recorded anything.
    if count > final.index + 1 or (count <= final.index and not case.hangs):
        yield f"attempts: {count} instead of {final.index + 1}"
    if status != final.status:
        yield f"status: {status} instead of {final.status}"
    for attempt in [] if case.hangs else ran:
        if Path(f"read.{attempt.index}").read_bytes() != case.input_of(attempt):
            yield f"input: attempt {attempt.index} read the wrong bytes"
        must_wait = not case.is_try and case.input and attempt.read_size
        if must_wait and Path(f"ended.{attempt.index}").exists():
            yield f"input: the read of check {attempt.index} has ended"
    if ran and not case.spools and case.consumed_by(ran) + rest != case.input:
        yield f"input: {len(rest)} of {len(case.input)} bytes are left"
    if not is_output_right(case, ran):
        yield "output: the wrong bytes were delivered"
    if SECRET in Path("err").read_bytes():
        yield "output: it was copied to standard error"
    if leftovers or Path("overlaps").read_text():
        yield "processes: one has outlived its attempt"


def main():
    seed, case_count, verb, *substitute = sys.argv[1:]
    print(f"seed {seed}")
    # A background job inherits ignored signals. A handler gives the tool the default action.
    for number in SIGNALS:
        signal.signal(number, signal.default_int_handler)
    home, has_failed = os.getcwd(), False
    for index in range(int(case_count)):
        case = Case(random.Random(f"{seed} {index}"), verb)
        argv = case.tool() + case.command
        if substitute:
            if any(attempt.end in ("hang", "signal") for attempt in case.plan):
                continue
            argv = [*substitute, str(case.retries), "sh", "command"]
        with tempfile.TemporaryDirectory(dir=home) as directory:
            os.chdir(directory)
            found = list(violations(case, *run(case, argv)))
            if found:
                has_failed = True
                print(f"case {index}, from {case.source} to {case.sink}:", *argv)
                print(*(f"    {attempt.script()}" for attempt in case.plan), *found, sep="\n")
                print(Path("err").read_text(errors="replace")[-1000:], flush=True)
            os.chdir(home)
    return int(has_failed)


if __name__ == "__main__":
    background.run_main(main)

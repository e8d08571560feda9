#!/usr/bin/python3
"""Runs the job of keep-two-copies.md through random faults, and judges it with sha256sum.

    copies_model.py SCRIPT HANG_LIBRARY SEED ROUNDS

The working directory must have the guide's nodes, heal and hbmon.conf. Each round loses, hangs,
returns, empties and corrupts nodes, and kills the monitor, the job and the store's leader, while
the job runs. The seed determines the faults, but not how far the job has come. It requires that:

- an intact copy stays intact, unless the model damages it;
- after status 0, each file has two copies, counting those that a fault took during that run;
- once the faults stop, each file with an intact live copy gets two, and all live nodes get the ring;
- the job then exits 0, unless a file has no intact live copy;
- the hook alone makes up for the loss of a node.
"""

import collections
import contextlib
import ctypes
import os
import random
import signal
import subprocess
import sys
import time
from pathlib import Path

PR_SET_CHILD_SUBREAPER = 36
NODES = [f"mnt/{number}/node" for number in range(1, 5)]
NAMES = ["plain", "two  spaces", " edges ", "tab\t", "new\nline", "return\r", "back\\n", "-dash",
         "*", "#", "{}", "'\"$(x)", "\u00e9", "\udcff", ".hidden", "a/b/c", "x" * 255]
JOB_PROGRAMS = {"dlock", "timeout", "two-copies.sh", "hashring", "ckcheck", "tpc-coord"}
# Stands in front of the script, and keeps the lock after a success until the model has judged it.
WRAPPER = """#!/bin/sh
trap : TERM
cat clock >runs/$$
"$SCRIPT" "$@" || exit
mv runs/$$ runs/$$.ok
while [ -e runs/$$.ok ]; do sleep 0.05; done
"""


def require(condition, message):
    if not condition:
        sys.exit(f"FAILED: {message}")


def output(*command, **options):
    return os.fsdecode(subprocess.run(command, capture_output=True, check=False, **options).stdout)


def publish(name, value):
    Path("new").write_text(str(value))
    os.rename("new", name)


def descendants(pid):
    """Return the ID and the name of each running process below pid."""
    children = collections.defaultdict(list)
    for line in output("ps", "-eo", "ppid=,pid=,stat=,comm=").splitlines():
        parent, child, state, name = line.split(None, 3)
        if state[0] != "Z" and name != "ps":
            children[int(parent)].append((int(child), name))
    found = children[pid]
    for child, _ in found:
        found.extend(children[child])
    return found


def kill(pid):
    with contextlib.suppress(ProcessLookupError):
        os.kill(pid, signal.SIGKILL)


class Disk:
    def __init__(self, node):
        self.node, self.path = node, Path(node)
        self.failed_at = None  # the clock when the disk was lost or began to hang
        self.intact = set()
        self.damaged_at = {}  # by file name

    def move(self, path):
        self.path = self.path.rename(path)

    def checksums(self, names):
        lines = output("sha256sum", "-z", *names, cwd=self.path).split("\0")[:-1]
        return {line[66:]: line[:64] for line in lines}


class Model:
    def __init__(self, script, library, seed):
        self.random, self.clock, self.counts = random.Random(seed), 0, collections.Counter()
        self.disks, self.discarded = [Disk(node) for node in NODES], []
        self.files = {f"data/{directory}/{name}": self.random.randbytes(index ** 4)
                      for directory in "ab" for index, name in enumerate(NAMES)}
        self.supply(self.files)
        self.truth = self.disks[0].checksums(self.files)
        subprocess.run(["ckcheck", "sum", "-r", "-C", NODES[0], "-o", "SUMS", "data"], check=True)
        os.mkdir("runs")
        os.mkdir("wrapper")
        publish("wrapper/two-copies.sh", WRAPPER)
        os.chmod("wrapper/two-copies.sh", 0o755)
        publish("clock", 0)
        publish("limit", 60)
        with open("members", "w") as members, open("store.log", "w") as log:
            subprocess.Popen(["paxosd", "--dev", "3", "-d", "cluster"], stdout=members, stderr=log)
        self.wait("the store starts", lambda: len(self.members()) == 3)
        os.environ["HOLDFAST_STORE"] = ",".join(self.members())
        self.environment = dict(os.environ, SCRIPT=script, LD_PRELOAD=library,
                                PATH=f"{os.getcwd()}/wrapper:{os.environ['PATH']}")
        self.start_monitor()

    @staticmethod
    def members():
        return dict(line.split("\t")[1:3] for line in Path("members").read_text().splitlines())

    def start(self, *command, **options):
        return subprocess.Popen(command, env=self.environment, stdin=subprocess.DEVNULL, **options)

    def start_monitor(self):
        with open("events", "a") as events:
            self.monitor = self.start("hbmon", "watch", "--config", "hbmon.conf",
                                      "--state", "state", stdout=events)

    @staticmethod
    def state_changes():
        return sum(b"\thook\t" not in line and line.endswith(b"\tprobe")
                   for line in Path("events").read_bytes().splitlines())

    def live(self):
        return [disk for disk in self.disks if disk.failed_at is None]

    def supply(self, names):
        for name in names:
            path = self.live()[0].path / name
            path.parent.mkdir(parents=True, exist_ok=True)
            Path("new").write_bytes(self.files[name])
            os.rename("new", path)

    # Faults

    def lose(self, disk):
        if disk.failed_at is None:
            disk.failed_at = self.clock
            disk.move(f"lost{self.clock}")

    def hang(self, disk):
        if disk.failed_at is None:
            disk.failed_at = self.clock
            Path(f"{disk.node}.hung").touch()

    def bring_back(self, disk):
        disk.failed_at = None
        disk.move(disk.node)
        Path(f"{disk.node}.hung").unlink(missing_ok=True)

    def empty(self, disk):
        disk.failed_at = self.clock
        disk.move(f"lost{self.clock}")
        self.discarded.append(disk)
        os.mkdir(disk.node)
        Path(f"{disk.node}.hung").unlink(missing_ok=True)
        self.disks[self.disks.index(disk)] = Disk(disk.node)

    def corrupt(self, disk):
        for name in disk.intact.intersection(self.random.sample(list(self.files), 8)):
            with open(disk.path / name, "r+b", buffering=0) as file:
                before = os.stat(file.fileno())
                file.write(b"y" if self.files[name][:1] == b"x" else b"x")
                os.utime(file.fileno(), ns=(before.st_atime_ns, before.st_mtime_ns))
            disk.intact.remove(name)
            disk.damaged_at[name] = self.clock

    def kill_monitor(self, _):
        self.monitor.kill()
        self.monitor.wait()
        self.start_monitor()

    def kill_job(self, _):
        victims = self.random.sample(sorted(JOB_PROGRAMS - {"timeout"}), 3)
        for pid, name in descendants(os.getpid()):
            if name in victims:
                kill(pid)
                self.counts["killed processes"] += 1

    def kill_leader(self, _):
        for fields in map(str.split, output("paxosctl", "status").splitlines()):
            if fields[1] == "leader":
                kill(int(self.members()[fields[0]]))
                self.counts["killed leaders"] += 1

    def inject(self, fault, disk):
        self.clock += 1
        print("model:", self.clock, fault.__name__, disk.node, flush=True)
        fault(disk)
        publish("clock", self.clock)

    # Judgment

    def scan(self, disks):
        for disk in disks:
            intact = {name for name, _ in disk.checksums(self.files).items() & self.truth.items()}
            require(disk.intact <= intact, f"{disk.node} has lost {disk.intact - intact}")
            disk.intact = intact

    def judge_successes(self):
        for run in Path("runs").glob("*.ok"):
            start = int(run.read_text())
            disks = [disk for disk in self.disks + self.discarded
                     if disk.failed_at is None or disk.failed_at > start]
            self.scan(disks)
            for name in self.files:
                nodes = {disk.node for disk in disks
                         if name in disk.intact or disk.damaged_at.get(name, 0) > start}
                require(len(nodes) >= 2, f"status 0 since {start}, but {name!r} is on {nodes}")
            self.counts["true successes"] += 1
            run.unlink()

    def wait(self, what, condition, interval=0.3):
        deadline = time.monotonic() + 120
        while not condition():
            if time.monotonic() > deadline:
                require(False, f"timed out waiting until {what}: {descendants(os.getpid())}")
            self.judge_successes()
            time.sleep(interval)

    def files_with(self, copies):
        self.scan(self.disks)
        return [name for name in self.files
                if sum(name in disk.intact for disk in self.live()) == copies]

    def ring(self):
        return "".join(f"{disk.node}\n" for disk in self.live())

    def has_converged(self):
        rings = [disk.path / "ring" for disk in self.live()]
        return (all(ring.exists() and ring.read_text() == self.ring() for ring in rings)
                and not self.files_with(1))

    def settle(self):
        """Require that one periodic run repairs all that can be repaired."""
        print("model: settle", flush=True)
        self.wait("the monitor has noticed the faults", lambda: self.ring() == output(
            "hbmon", "live", "--timeout", "1s", *NODES))
        changes = self.state_changes()
        self.wait("the job is idle", lambda: not any(
            name == "dlock" for _, name in descendants(os.getpid())))
        publish("limit", 60)
        job = self.start("./heal")
        self.wait("the job ends", lambda: job.poll() is not None)
        if self.state_changes() != changes:  # on a busy host, a wrong verdict is one more fault
            self.settle()
            return
        lost = self.files_with(0)
        require(self.has_converged(), f"a stale ring, or single copies: {self.files_with(1)}")
        require(bool(job.returncode) == bool(lost), f"status {job.returncode}, lost files: {lost}")
        if lost:
            self.counts["unrecoverable files"] += len(lost)
            self.supply(lost)
            self.settle()

    def revive(self, count):
        while len(self.live()) < count:
            failed = [disk for disk in self.disks if disk not in self.live()]
            self.inject(self.bring_back, self.random.choice(failed))

    def play_round(self):
        faults = [self.lose, self.hang, self.bring_back, self.empty, self.corrupt,
                  self.kill_monitor, self.kill_job, self.kill_leader]
        faults += self.random.choices(faults, k=3)
        self.random.shuffle(faults)
        publish("limit", 2)
        job = None
        for fault in faults:
            if job is None or job.poll() is not None:
                job = self.start("./heal")
            end = time.monotonic() + self.random.random() * self.random.choice([0.1, 0.3, 2])
            self.wait("the next fault is due", lambda end=end: time.monotonic() > end, 0.02)
            self.inject(fault, self.random.choice(self.disks))
        self.revive(3)
        self.settle()
        self.inject(self.lose, self.random.choice(self.live()))
        self.wait("the hook has made new copies", self.has_converged)
        self.revive(4)


def main(script, library, seed, rounds):
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    try:
        model = Model(script, library, int(seed))
        model.settle()
        for _ in range(int(rounds)):
            model.play_round()
    finally:
        while processes := descendants(os.getpid()):
            for pid, _ in processes:
                kill(pid)
    print(f"seed {seed}: {model.clock} faults,", dict(model.counts))


if __name__ == "__main__":
    main(*sys.argv[1:])

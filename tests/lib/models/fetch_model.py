#!/usr/bin/python3
"""Kill ckcheck fetch at random points, and let sha256sum judge what it leaves behind.

    fetch_model.py SEED ROUNDS DIE_AT_LIBRARY CLOCK_LIBRARY

Each round publishes files with odd names, and fetches them from faulty sources into a directory
that has intact, edited and unlisted files. Some runs overlap. After every run:

- A listed name is intact, or is as it was before the run.
- Every edit is in place or, after --repair, saved. The unlisted file is unchanged.
- Status 0 means that sha256sum accepts all files.

The last run of a round is not killed. It must succeed, and leave no partial file.
Some sources fail temporarily, so ckcheck runs with CLOCK_LIBRARY, on which pauses take no time.
"""

import os
import random
import shutil
import signal
import subprocess
import sys
import time
from collections import Counter
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.append(os.path.join(os.path.dirname(__file__), os.pardir))
import background
from servers.mirror_server import Server

NAMES = ["plain", "a b", " lead", "trail ", "-n", "new\nline", "tab\there", "back\\slash", "100%",
         "%41", "%2e%2e", "a+b", "q?x=1&y", "#hash", "*", "'\"", "$(id)", "a:b", "caf\u00e9",
         "\udcff\udcfe", "\x1b[31m", "cr\rx", "...", ".hidden", "x" * 255]
DIRECTORIES = ["", "", "d/", "d/e f/", "%2F/", "dir\n?/"]
SIZES = [0, 1, 100, 100, 4096, 4096, 70000, 1 << 20, 9 << 20]
FAULTY = ["corrupt", "404", "403", "endless", "huge", "500", "503", "cut", "page"]
WORKING = ["good", "good", "whole", "unsized", "gzip", "away", "flaky", "flaky", "flaky"]
CLOCK = sys.argv[4]


def require(condition, *details):
    if not condition:
        sys.exit("violation: " + " ".join(map(ascii, details)))


def put(path, data):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(data)


def digests(root):
    """Map the name of every file below root to its checksum, according to sha256sum."""
    output = subprocess.check_output("find . -type f -exec sha256sum -z {} +".split(), cwd=root)
    return {line[68:]: line[:64] for line in os.fsdecode(output).split("\0") if line}


class Round:
    def __init__(self, rng, url, library):
        self.rng, self.url, self.library = rng, url, library
        for root in "origin", "stale", "target":
            shutil.rmtree(root, ignore_errors=True)
            os.mkdir(root)
        names = [rng.choice(DIRECTORIES) + name for name in rng.sample(NAMES, 12)]
        for name in names:
            data = rng.randbytes(rng.choice(SIZES))
            put(Path("origin", name), data)
            for root in "stale", "target":
                if rng.random() < 0.35:
                    put(Path(root, name), rng.choice([data, data[1:] + rng.randbytes(9)]))
        put(Path("target/unlisted"), b"not in the manifest")
        put(Path("SUMS"), subprocess.check_output(["sha256sum", "--", *names], cwd="origin"))
        self.wanted, self.state = digests("origin"), digests("target")
        self.precious = {v for name, v in self.state.items() if v != self.wanted.get(name)}

    def start(self, repair, die_at=None):
        sources = self.rng.sample(FAULTY + ["stale"], self.rng.randrange(3))
        sources.append(self.rng.choice(WORKING + ["origin"]))
        command = ["ckcheck", "fetch", "--max-size", "10M", "-C", "target"]
        command += ["--repair"] * repair + ["SUMS"]
        command += [s if os.path.isdir(s) else f"{self.url}/{s}/" for s in sources]
        fault = {"LD_PRELOAD": f"{self.library}:{CLOCK}", "DIE_AT": str(die_at)} if die_at else {}
        print(f"DIE_AT={die_at}", *command, flush=True)
        return subprocess.Popen(command, env=os.environ | {"LD_PRELOAD": CLOCK} | fault,
                                stdout=subprocess.DEVNULL)

    def judge(self, statuses, repair):
        before, self.state = self.state, digests("target")
        require(set(statuses) <= {0, 1, -signal.SIGKILL, -signal.SIGTERM}, "status", statuses)
        for name in before.keys() | self.state.keys():
            old, new = before.get(name), self.state.get(name)
            if name in self.wanted:
                may_change = repair or old is None
                require(new == old or may_change and new == self.wanted[name], name, old, new)
            else:
                require(new == old or "/." in "/" + name, "unlisted file", name)
        require(self.precious <= set(self.state.values()), "an edit was lost")
        if 0 in statuses:
            subprocess.run(["sha256sum", "--quiet", "-c", "../SUMS"], cwd="target", check=True)

    def interrupt(self):
        """Kill one or two runs, before a system call or after a delay. Return their statuses."""
        repair, is_timed = self.rng.random() < 0.6, self.rng.random() < 0.4
        runs = [self.start(repair, None if is_timed else 1 + int(self.rng.expovariate(1 / 15)))
                for _ in range(self.rng.choice([1, 1, 2]))]
        if is_timed:
            time.sleep(self.rng.uniform(0, 0.15))
            runs[0].send_signal(self.rng.choice([signal.SIGKILL, signal.SIGTERM]))
        statuses = [run.wait() for run in runs]
        self.judge(statuses, repair)
        return statuses

    def finish(self):
        require(self.start(True).wait() == 0, "the last run failed")
        self.judge([0], True)
        for name, digest in self.state.items():
            require(name in self.wanted or digest in self.precious, "left behind", name)


def main():
    seed, rounds, library = sys.argv[1:4]
    server, statuses = Server("origin"), Counter()
    background.start(server.serve_forever)
    for number in range(int(rounds)):
        print(f"seed {seed}, round {number}", flush=True)
        rng = random.Random(f"{seed} {number}")
        current = Round(rng, f"http://127.0.0.1:{server.server_port}", library)
        for _ in range(5):
            statuses.update(current.interrupt())
        current.finish()
    print("statuses:", dict(statuses))
    require(statuses[-signal.SIGKILL] > 0, "no run was killed")


background.run_main(main)

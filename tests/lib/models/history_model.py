#!/usr/bin/python3
"""Runs short histories of a small archive, and compares ckcheck with what happened to the files.

    history_model.py DEPTH [SEED COUNT]

A history is one of the STARTS, and then up to DEPTH of the OPERATIONS. Without a SEED, all of them
run, and otherwise a sample. Each ends with `check`, `check -r`, `sum -o` and `update`. At each run
of ckcheck, the model requires that:

- damage to a recorded file is never called OK or recorded, and its good checksum stays;
- no verb exits with status 0 while a reported failure is open;
- no file is FAILED unless there was damage or a copy, and no repair changes an intact file;
- after an update with status 0, the manifest describes the tree;
- `check` and `scrub` fail the same listed names.

The working directory must be on tmpfs. The exit status is 1 after a contradiction, and 77 if the
file system is not suitable.
"""

import hashlib
import itertools
import mmap
import os
import random
import shutil
import subprocess
import sys
import time
from pathlib import Path

SECOND_NS = 10**9

STARTS = {
    "intact": [],
    "damaged": ["rot a"],
    "failed": ["rot a", "scrub"],
    "linked": ["ln a l", "update", "rot a"],
    "waiting": ["rot a", "scrub", "mv b a", "update"],
    "restored": ["rot a", "scrub", "set_aside a", "scrub"],
}

OPERATIONS = [
    *("rot a", "rot b", "edit a", "edit b", "create a", "rm a"),
    *("mv a n", "mv a b", "mv b a", "swap a b", "ln a n", "cp a n"),
    *("copy_back a", "set_aside a"),
    *("regenerate sha256", "regenerate sha512", "append", "drop a"),
    *("scrub", "repair", "restore a", "update", "accept a"),
]


class Contradiction(Exception):
    pass


class Impossible(Exception):
    """The operation needs a file that does not exist."""


def require(condition, text):
    if not condition:
        raise Contradiction(text)


def checksums(data):
    return {hashlib.sha256(data).hexdigest(), hashlib.sha512(data).hexdigest()}


def read_manifest():
    """Return the checksums of each name."""
    manifest = {}
    for line in Path("SUMS").read_text().splitlines():
        digest, path = line.split("  ")
        manifest.setdefault(path[2:], set()).add(digest)
    return manifest


def rows_of(result, verdict):
    rows = [row.split("\t") for row in result.stdout.splitlines()]
    return {row[1].split("/")[-1] for row in rows if row[0] == verdict}


class File:
    """An inode, which may have several names."""

    def __init__(self, data):
        self.data = data
        self.good = data  # what it would have without damage
        self.is_recorded = False  # an update has recorded `good`, and no edit has hidden that
        self.is_reported = False
        self.has_rotted = False

    def has_known_damage(self):
        return self.is_recorded and self.data != self.good


class History:
    def __init__(self):
        self.files = {}  # by name
        self.log = []
        self.versions = 0
        self.open_failures = set()  # the good contents of the reported files
        self.may_fail = False
        os.mkdir("p")
        for number, name in enumerate(["a", "b", "c", "d"]):
            self.write(name, self.new_data(), 1500000000 * SECOND_NS + number * 10**10 + 123456789)
        shutil.copytree("p", "../backup/p")
        self.originals = {name: file.data for name, file in self.files.items()}
        self.ckcheck("update", "-asha256", "SUMS", "p")
        for file in self.files.values():
            file.is_recorded = True

    def new_data(self):
        self.versions += 1
        return b"%-100d" % self.versions

    def file(self, name):
        if name not in self.files:
            raise Impossible()
        return self.files[name]

    def set_mtime(self, path, mtime_ns=None):
        """The kernel's own timestamps are so coarse that two writes could get the same one."""
        mtime_ns = mtime_ns or time.time_ns()
        os.utime(path, ns=(mtime_ns, mtime_ns))

    def write(self, name, data, mtime_ns=None):
        Path("new").write_bytes(data)
        self.set_mtime("new", mtime_ns)
        os.rename("new", f"p/{name}")
        self.files[name] = File(data)

    # --- What happens to the files.

    def rot(self, name):
        file = self.file(name)
        with open(f"p/{name}", "r+b") as stream, mmap.mmap(stream.fileno(), 0) as pages:
            pages[99] = pages[99] + 1  # on tmpfs, a write after a read changes no timestamp
            file.data = bytes(pages)
        self.may_fail = file.has_rotted = True

    def edit(self, name):
        file = self.file(name)
        file.data = self.new_data()
        Path("p", name).write_bytes(file.data)
        self.set_mtime(f"p/{name}")
        if not file.is_reported:
            file.good, file.is_recorded = file.data, False

    def create(self, name):
        self.write(name, self.new_data())

    def rm(self, name):
        self.file(name)
        os.unlink(f"p/{name}")
        del self.files[name]

    def mv(self, name, other):
        if self.file(name) is self.files.get(other):
            raise Impossible()
        os.rename(f"p/{name}", f"p/{other}")
        self.files[other] = self.files.pop(name)

    def swap(self, name, other):
        self.file(other)
        for source, target in (name, "t"), (other, name), ("t", other):
            self.mv(source, target)

    def ln(self, name, other):
        if other in self.files:
            raise Impossible()
        self.files[other] = self.file(name)
        os.link(f"p/{name}", f"p/{other}")

    def cp(self, name, other):
        self.write(other, self.file(name).data, os.stat(f"p/{name}").st_mtime_ns)
        self.may_fail = True

    def copy_back(self, name):
        self.write(name, self.originals[name], os.stat(f"../backup/p/{name}").st_mtime_ns)
        self.may_fail = True

    def set_aside(self, name):
        self.mv(name, "aside2" if "aside" in self.files else "aside")
        self.copy_back(name)

    # --- What other programs do to the manifest.

    def write_manifest(self, lines):
        Path("SUMS").write_text("".join(lines))
        self.set_mtime("SUMS")

    def line_of(self, name, algorithm):
        return f"{hashlib.new(algorithm, self.files[name].data).hexdigest()}  p/{name}\n"

    def regenerate(self, algorithm):
        self.write_manifest(self.line_of(name, algorithm) for name in sorted(self.files))

    def append(self):
        names = sorted(self.files.keys() - read_manifest().keys())
        if not names:
            raise Impossible()
        lines = [self.line_of(name, "sha256") for name in names]
        self.write_manifest([Path("SUMS").read_text(), *lines])

    def drop(self, name):
        lines = Path("SUMS").read_text().splitlines(keepends=True)
        self.write_manifest(line for line in lines if not line.endswith(f"/{name}\n"))

    # --- The runs of ckcheck.

    def ckcheck(self, *arguments):
        result = subprocess.run(["ckcheck", *arguments], capture_output=True, text=True)
        self.log.append(f"    ckcheck {' '.join(arguments)}: status {result.returncode}")
        self.log += ["        " + row for row in (result.stdout + result.stderr).splitlines()]
        require(result.returncode in (0, 1), "unexpected status")
        require(self.may_fail or not rows_of(result, "FAILED"), "false alarm")
        return result

    def damaged(self):
        return {name for name, file in self.files.items() if file.has_known_damage()}

    def check_status(self, result):
        self.open_failures -= {file.data for file in self.files.values()}
        require(result.returncode != 0 or not self.open_failures, "a failure was forgotten")

    def check_rows(self, result):
        """Check a verb that has read every listed file."""
        self.check_status(result)
        require(not self.damaged() & rows_of(result, "OK"), "damage is OK")
        if not rows_of(result, "FAILED"):  # otherwise, the damaged file may wait
            require(not self.damaged() & rows_of(result, "EDITED"), "damage is EDITED")
        if self.damaged() & read_manifest().keys():
            require(result.returncode != 0, "damage has passed")

    def note_failures(self, result):
        for name in rows_of(result, "FAILED") & self.damaged():
            self.files[name].is_reported = True
            self.open_failures.add(self.files[name].good)

    def check(self, *arguments):
        result = self.ckcheck("check", *arguments)
        self.check_rows(result)
        return rows_of(result, "FAILED")

    def scrub(self):
        failed = self.check("SUMS")
        result = self.ckcheck("scrub", "SUMS")
        self.check_rows(result)
        require(rows_of(result, "FAILED") & read_manifest().keys() == failed, "the verbs differ")
        self.note_failures(result)

    def note_replacements(self):
        """Notice the files that ckcheck has replaced, and return the old ones."""
        tree = {name: Path("p", name).read_bytes() for name in os.listdir("p")}
        names = [n for n in tree if n not in self.files or self.files[n].data != tree[n]]
        old = [self.files[name] for name in names if name in self.files]
        replacements = {tree[name]: File(tree[name]) for name in names}  # links stay links
        self.files.update({name: replacements[tree[name]] for name in names})
        return old

    def repair(self):
        result = self.ckcheck("scrub", "--repair", "--from", "../backup", "SUMS")
        old = self.note_replacements()
        require(all(file.data != file.good for file in old), "a repair has undone an edit")
        self.check_rows(result)
        self.note_failures(result)

    def restore(self, name):
        self.may_fail = True
        result = subprocess.run(
            ["ckcheck", "scrub", "--restore", f"p/{name}", "--from", "../backup", "SUMS"],
            capture_output=True,
        )
        if result.returncode != 0:
            raise Impossible()
        self.note_replacements()
        self.open_failures.discard(self.files[name].data)

    def sum(self):
        """Try `sum -o` only where it must refuse, because it would end the history."""
        self.open_failures -= {file.data for file in self.files.values()}
        if self.damaged() or self.open_failures:
            require(self.ckcheck("sum", "-r", "-o", "SUMS", "p").returncode == 1, "sum has passed")

    def update(self, *options):
        result = self.ckcheck("update", "--delete", "--max-changes=100%", *options, "SUMS", "p")
        manifest = read_manifest()
        listed = set().union(*manifest.values())
        self.check_status(result)
        for name in self.damaged():
            file = self.files[name]
            require(not checksums(file.data) & manifest.get(name, set()), f"{name} is recorded")
            require(checksums(file.good) & listed, f"the checksum of {name} is lost")
        for good in self.open_failures:
            require(checksums(good) & listed, "the checksum of a reported file is lost")
        if result.returncode == 0:
            require(manifest.keys() == self.files.keys(), "the manifest has other names")
        for name, file in self.files.items():
            if checksums(file.data) & manifest.get(name, set()):
                file.good, file.is_recorded, file.is_reported = file.data, True, False
            elif result.returncode == 0:  # an update does not read a file that has only rotted
                require(file.has_rotted, f"{name} has a wrong checksum")
        self.note_failures(result)

    def accept(self, name):
        """Give up the checksum of a name, and vouch for the file that has it."""
        self.open_failures.clear()
        for file in self.files.values():
            if file is self.files.get(name) or file.good == self.originals[name]:
                file.is_recorded = False
        self.update(f"--accept=p/{name}")

    def run(self, operations):
        for operation in operations:
            self.log.append(operation)
            method, *arguments = operation.split()
            getattr(self, method)(*arguments)
        self.log.append("at the end")
        require(self.check("SUMS") == self.check("-r"), "check -r differs")
        self.sum()
        self.update()


def run_history(start, operations):
    """Return whether the history is possible, and whether it has a contradiction."""
    os.makedirs("history/archive")
    os.chdir("history/archive")
    history = History()
    try:
        history.run(STARTS[start] + list(operations))
        return True, False
    except Impossible:
        return False, False
    except Contradiction as contradiction:
        print("\n".join(history.log))
        print(f"CONTRADICTION in {start}; {'; '.join(operations)}: {contradiction}\n", flush=True)
        return True, True
    finally:
        os.chdir("../..")
        shutil.rmtree("history")


def is_suitable():
    """Return whether files have birth times, and can rot without a new ctime."""
    probe = Path("probe")
    probe.write_bytes(b"0")
    os.utime(probe, (1, 1))
    with open(probe, "r+b") as stream, mmap.mmap(stream.fileno(), 0) as pages:
        pages[0] = pages[0] + 1
    is_silent = probe.stat().st_mtime == 1
    has_birth = subprocess.check_output(["stat", "-c", "%W", probe]).strip() != b"0"
    probe.unlink()
    return is_silent and has_birth


def main():
    if not is_suitable():
        print("the file system has no birth times, or notices every write")
        return 77
    histories = [
        (start, operations)
        for depth in range(int(sys.argv[1]) + 1)
        for start in STARTS
        for operations in itertools.product(OPERATIONS, repeat=depth)
    ]
    if len(sys.argv) > 2:
        histories = random.Random(int(sys.argv[2])).sample(histories, int(sys.argv[3]))
    results = [run_history(*history) for history in histories]
    possible, contradictions = (sum(column) for column in zip(*results))
    print(f"{possible} histories, {contradictions} with a contradiction")
    return 1 if contradictions else 0


if __name__ == "__main__":
    sys.exit(main())

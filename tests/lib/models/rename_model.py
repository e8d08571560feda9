#!/usr/bin/python3
"""Renames, links, edits and damages four files at random, and checks which checksums ckcheck keeps.

    rename_model.py FIRST_SEED COUNT

A checksum is "owed" from the moment at which ckcheck has reported its name as FAILED, has left its
file unrecorded, or has overwritten that file in a restore. The debt ends when an intact file is
listed with the checksum again. The model requires that:

- the manifest has every checksum that is owed, and that of every damaged file;
- an update exits with status 0 if and only if the manifest describes the tree;
- a file that has failed is not recorded after a mere rename;
- restoring the failed names from the original contents ends all failures.

The exit status is 1 after a contradiction, whose history is printed, and 77 without birth times.
"""

import hashlib
import os
import random
import shutil
import subprocess
import sys
from pathlib import Path

NAMES = [f"p/{number}" for number in range(1, 6)]
STEPS = 12
SECOND_NS = 10**9


class Contradiction(Exception):
    pass


def require(condition, text):
    if not condition:
        raise Contradiction(text)


def checksum(data):
    return hashlib.md5(data).hexdigest()


def read_manifest():
    return {line[34:]: line[:32] for line in Path("S").read_text().splitlines()}


class File:
    """An inode, which may have several names."""

    def __init__(self, data):
        self.data = data
        self.recorded = None  # the checksum with which it was last listed while it matched
        self.is_edited = False  # it has got a newer mtime since ckcheck last saw it match
        self.has_failed = False  # an update has reported it, and can still recognize it


class History:
    def __init__(self, seed):
        self.random = random.Random(seed)
        self.log = []
        self.files = {}  # by name
        self.versions = {}  # all contents, by checksum
        self.owed = set()
        self.now_ns = 1500000000 * SECOND_NS + 123456789
        self.is_uniform = seed % 2 == 0  # the first files have the same size and mtime

    def write(self, name, file, mtime_ns=None):
        if mtime_ns is None:
            self.now_ns += 10 * SECOND_NS
            mtime_ns = self.now_ns
        Path(name).write_bytes(file.data)
        os.utime(name, ns=(mtime_ns, mtime_ns))
        self.versions[checksum(file.data)] = file.data

    def ckcheck(self, *arguments):
        result = subprocess.run(["ckcheck", *arguments], capture_output=True, text=True)
        self.log.append(f"ckcheck {' '.join(arguments)}: status {result.returncode}")
        self.log += ["    " + row for row in result.stdout.splitlines()]
        require(result.returncode in (0, 1), result.stderr)
        return result

    # --- The steps. Each gets an existing name, and another name that may exist.

    def mv(self, name, other):
        if self.files.get(other) is not self.files[name]:
            os.rename(name, other)
            self.files[other] = self.files.pop(name)

    def ln(self, name, other):
        Path(other).unlink(missing_ok=True)
        os.link(name, other)
        self.files[other] = self.files[name]
        self.files[name].has_failed = False  # like a copy, a further name may count as new

    def create(self, _, other, mtime_ns=None):
        self.files[other] = File(self.random.randbytes(100))
        self.write("new", self.files[other], mtime_ns)
        os.rename("new", other)

    def touch(self, name, _):
        self.files[name].is_edited = True
        self.write(name, self.files[name])

    def append(self, name, _):
        self.files[name].data += self.random.randbytes(10)
        self.touch(name, None)

    def tamper(self, name, _):
        file = self.files[name]
        file.data = self.random.randbytes(len(file.data))
        self.write(name, file, os.stat(name).st_mtime_ns)

    def scrub(self, *_):
        self.note_failures(self.ckcheck("scrub", "-q", "S"))
        for name, listed in read_manifest().items():
            if name in self.files and checksum(self.files[name].data) == listed:
                self.owed.discard(listed)

    def restore(self, name, _):
        wanted = read_manifest().get(name)
        old = self.files.get(name)
        if wanted is None or (old and checksum(old.data) == wanted):
            return
        shutil.rmtree("backup", ignore_errors=True)
        os.makedirs("backup/p")
        Path("backup", name).write_bytes(self.versions[wanted])
        result = self.ckcheck("scrub", "-q", "--restore", name, "--from", "backup", "S")
        require(result.returncode == 0, result.stderr)
        for link in [n for n in NAMES if n == name or self.files.get(n) is old is not None]:
            if Path(link).read_bytes() == self.versions[wanted]:
                self.files[link] = File(self.versions[wanted])
                self.files[link].recorded = wanted
        Path(name + ".damaged").unlink(missing_ok=True)
        if old and old not in self.files.values() and old.recorded in read_manifest().values():
            self.owed.add(old.recorded)
        self.owed.discard(wanted)
        # The entry belongs to the restored file now.
        for file in self.files.values():
            if file is not self.files[name] and (file.recorded == wanted or file is old):
                file.recorded, file.has_failed = None, False

    def update(self, *_):
        result = self.ckcheck("update", "--max-changes=100%", "-amd5", "S", "p", *self.options)
        manifest = read_manifest()
        tree = {name: checksum(file.data) for name, file in self.files.items()}
        require((result.returncode == 0) == (manifest == tree), "the exit status is wrong")
        intact = {tree[name] for name in tree if manifest.get(name) == tree[name]}
        for name, file in self.files.items():
            is_damaged = tree[name] != file.recorded and not file.is_edited
            if file.recorded and tree[name] not in intact:
                self.owed.add(file.recorded)
            elif file.recorded and is_damaged and os.stat(name).st_nlink == 1:
                require(False, f"the damage of {name} was recorded")
            require(not file.has_failed or tree[name] not in intact, f"{name} was released")
        for lost in self.owed - set(manifest.values()):
            raise Contradiction(f"the checksum {lost} was discarded")
        self.owed -= intact
        self.note_failures(result)
        for name, file in self.files.items():
            if manifest[name] == tree[name]:
                file.recorded, file.is_edited = tree[name], False
            elif manifest[name] == file.recorded and os.stat(name).st_nlink == 1:
                file.has_failed = True
        return result.returncode

    def note_failures(self, result):
        manifest = read_manifest()
        for row in result.stdout.splitlines():
            if row.startswith("FAILED\t"):
                self.owed.add(manifest[row.split("\t")[1]])

    def step(self, action, name, other=None):
        self.log.append(f"{action.__name__} {name} {other or ''}")
        action(name, other)

    def run(self):
        os.mkdir("p")
        for name in NAMES[:4]:
            self.create(None, name, self.now_ns if self.is_uniform else None)
        self.create(None, "p/stays")  # without it, the tree can look like an unmounted disk
        self.options = []
        self.update()
        self.options = ["--delete"]
        self.log += Path("S").read_text().splitlines()
        self.step(self.tamper, self.random.choice(NAMES[:4]))
        self.update()
        actions = [self.mv] * 6 + [self.update] * 2 + [self.ln, self.create, self.touch]
        actions += [self.append, self.tamper, self.scrub, self.restore]
        for _ in range(STEPS):
            name = self.random.choice([n for n in NAMES if n in self.files])
            other = self.random.choice([n for n in NAMES if n != name])
            self.step(self.random.choice(actions), name, other)
        self.update()
        for name in read_manifest():
            self.step(self.restore, name)
        require(self.update() == 0, "the restores have not ended the failures")


def main():
    first, count = int(sys.argv[1]), int(sys.argv[2])
    if subprocess.check_output(["stat", "-c", "%W", "."]).strip() == b"0":
        print("the file system has no birth times")
        return 77
    status = 0
    for seed in range(first, first + count):
        os.mkdir(f"seed{seed}")
        os.chdir(f"seed{seed}")
        history = History(seed)
        try:
            history.run()
        except Contradiction as contradiction:
            print("\n".join(history.log), f"\nCONTRADICTION in seed {seed}: {contradiction}\n")
            status = 1
        os.chdir("..")
        shutil.rmtree(f"seed{seed}")
    return status


if __name__ == "__main__":
    sys.exit(main())

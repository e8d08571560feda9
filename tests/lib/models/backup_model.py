#!/usr/bin/python3
"""Runs random histories of a tree and its backup, which real copy programs bring up to date.

    backup_model.py SEED COUNT

The source changes and rots, and gets its manifest from sha256sum or md5sum, also when it is
damaged. Files and manifest reach the backup together or separately. The model requires that:

- a whole scrub of the backup exits with 0 exactly if all files match the manifest;
- a verdict depends only on the file and its line, and a repair writes only what that line says;
- while a failed line is in the manifest and its file differs, `status` is critical, and every scrub
  that selects the file fails.

The working directory must be on tmpfs. The exit status is 1 after a contradiction, and 77 if the
file system is not suitable.
"""

import hashlib
import mmap
import os
import random
import shutil
import subprocess
import sys
import time
from pathlib import Path

from history_model import Contradiction, is_suitable, require

STEPS = 40

# Each copies the operand "$1" from the working directory into the backup.
COPIERS = [
    'rsync -a "$1" ../backup',
    'rsync -a --delete "$1" ../backup',
    'rsync -a --inplace "$1" ../backup',
    'rsync -ac "$1" ../backup',
    'cp -a "$1" ../backup',
    'tar -c "$1" | tar -x -C ../backup',
]


def listed_lines():
    """Return the line of each name in the backup's manifest."""
    return {line.split("  ")[1]: line for line in Path("backup/SUMS").read_text().splitlines()}


def matches(line):
    digest, name = line.split("  ")
    path = Path("backup", name)
    algorithm = "md5" if len(digest) == 32 else "sha256"
    return path.exists() and hashlib.new(algorithm, path.read_bytes()).hexdigest() == digest


def contents():
    return {f"p/{path.name}": path.read_bytes() for path in Path("backup/p").iterdir()}


class History:
    def __init__(self, seed):
        self.random = random.Random(seed)
        self.copier = COPIERS[seed % len(COPIERS)]
        self.log = []
        self.versions = 0
        self.failed_lines = set()
        self.clock_s = int(time.time()) - 1000
        os.makedirs("source/p")
        os.mkdir("backup")
        for _ in range(4):
            self.create()
        self.night()

    def run(self, directory, *command):
        result = subprocess.run(command, cwd=directory, capture_output=True, text=True)
        self.log.append(f"{directory}$ {' '.join(command)}: {result.returncode}")
        self.log += (result.stdout + result.stderr).splitlines()
        return result

    def set_mtime(self, path):
        """rsync and tar compare or keep only whole seconds."""
        self.clock_s += 2
        os.utime(path, (self.clock_s, self.clock_s))

    def pick(self, tree):
        """Choose a file, and prefer one that has failed."""
        paths = sorted(Path(tree, "p").iterdir())
        failed = [path for path in paths if f"p/{path.name}" in self.failed_names()]
        path = self.random.choice(failed if failed and self.random.random() < 0.6 else paths)
        self.log.append(f"  {path}")
        return path

    def failed_names(self):
        return {line.split("  ")[1] for line in self.failed_lines}

    def new_path(self):
        self.versions += 1
        return Path(f"source/p/{self.versions}")

    # --- What happens to the files.

    def write(self, path):
        self.versions += 1
        path.write_bytes((b"%d" % self.versions).ljust(self.random.choice([100, 100, 200])))
        self.set_mtime(path)

    def create(self):
        self.write(self.new_path())

    def edit(self):
        self.write(self.pick("source"))

    def rename(self):
        self.pick("source").rename(self.new_path())

    def delete(self):
        if len(os.listdir("source/p")) > 2:
            self.pick("source").unlink()

    def rot(self):
        path = self.pick(self.random.choice(["source", "backup", "backup"]))
        with open(path, "r+b") as stream, mmap.mmap(stream.fileno(), 0) as pages:
            pages[99] = pages[99] + 1  # on tmpfs, a write after a read changes no timestamp

    def touch(self):
        self.set_mtime(self.pick(self.random.choice(["source", "backup"])))

    def list_source(self):
        program = self.random.choice(["sha256sum"] * 5 + ["md5sum"])
        self.run("source", "sh", "-c", f"{program} p/* >SUMS")
        self.set_mtime("source/SUMS")

    def copy(self, name):
        result = self.run("source", "sh", "-c", self.copier, "sh", name)
        require(result.returncode == 0, "the copy has failed")

    def copy_files(self):
        self.copy("p")

    def copy_manifest(self):
        self.list_source()
        self.copy("SUMS")

    def night(self):
        self.copy_manifest()
        self.copy_files()
        self.scrub()

    # --- The runs of ckcheck.

    def ckcheck_scrub(self, *options, only=None):
        lines, before = listed_lines(), contents()
        result = self.run("backup", "ckcheck", "scrub", *options, "SUMS")
        require(result.returncode in (0, 1), "the scrub has ended with an error")
        for name, data in contents().items():
            require(data == before.get(name) or matches(lines[name]), f"{name} was harmed")
        self.failed_lines &= set(lines.values())
        for verdict, name in (row.split("\t") for row in result.stdout.splitlines()):
            require(name in lines, f"{name} is not listed")
            is_good = verdict in ("OK", "REPAIRED")
            require(is_good or verdict in ("FAILED", "MISSING"), f"{name} is {verdict}")
            if is_good or "-b" not in options:  # with a budget, a failure may not have been read
                require(is_good == matches(lines[name]), f"{name} is wrongly {verdict}")
            if verdict == "FAILED":
                self.failed_lines.add(lines[name])
            elif is_good:
                self.failed_lines.discard(lines[name])
        self.check_failures(result, only)
        return result

    def check_failures(self, result, only):
        names = {line.split("  ")[1] for line in self.failed_lines if not matches(line)}
        if names and (only is None or only in names):
            require(result.returncode == 1, f"the scrub has passed despite {names}")
        if names:
            status = self.run("backup", "ckcheck", "status", "--exit-code", "SUMS")
            require(status.returncode == 2, f"the status is not critical despite {names}")

    def scrub(self, *options):
        has_passed = self.ckcheck_scrub(*options).returncode == 0
        require(has_passed == all(map(matches, listed_lines().values())), "the status is wrong")

    def repair(self):
        self.scrub("--repair", "--from", "../source")

    def scrub_some(self):
        self.ckcheck_scrub("-b", "25%")

    def scrub_one(self):
        name = self.random.choice(sorted(listed_lines()))
        self.ckcheck_scrub("--only", name, only=name)

    def restore(self):
        name = self.random.choice(sorted(self.failed_names() & set(listed_lines())) or [None])
        if name is not None:
            result = self.ckcheck_scrub("--restore", name, "--from", "../source", only=name)
            require(result.returncode == 1 or matches(listed_lines()[name]), "nothing is restored")

    def play(self):
        changes = [self.create, self.edit, self.rename, self.delete, self.touch, self.rot, self.rot]
        copies = [self.copy_files, self.copy_manifest, self.night]
        scrubs = [self.scrub, self.repair, self.scrub_some, self.scrub_one, self.restore]
        for _ in range(STEPS):
            step = self.random.choice(changes + copies + scrubs)
            self.log.append(step.__name__)
            step()
        self.scrub()


def run_history(seed):
    """Return whether the history is free of contradictions."""
    history = History(seed)
    try:
        history.play()
        return True
    except Contradiction as contradiction:
        print("\n".join(history.log))
        print(f"CONTRADICTION with seed {seed}: {contradiction}\n", flush=True)
        return False
    finally:
        shutil.rmtree("source")
        shutil.rmtree("backup")


def main():
    if not is_suitable():
        print("the file system has no birth times, or notices every write")
        return 77
    first, count = int(sys.argv[1]), int(sys.argv[2])
    contradictions = sum(not run_history(seed) for seed in range(first, first + count))
    print(f"{count} histories, {contradictions} with a contradiction")
    return 1 if contradictions else 0


if __name__ == "__main__":
    sys.exit(main())

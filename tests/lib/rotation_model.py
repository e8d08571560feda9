#!/usr/bin/python3
"""Runs the cron lines of heal-copies.md, with the real rsync, through random bad days.

    rotation_model.py GUIDE FIRST_SEED SEEDS NIGHTS

nightly_model.py damages files. This model also mishandles disks: two backup disks take turns, disks
are not mounted, and manifests and states are lost or copied. It requires that:

- no disk loses its good copy of a file that the owner has not edited or deleted;
- the mirror job fails, and changes no backup, if a disk or the manifest is missing;
- after a mirror job that exits 0, the backup has exactly the right files;
- intact disks are mirrored without an error;
- rot is repaired or reported within one scrub cycle.

The working directory and the exit status are as for nightly_model.py.
"""

import os
import random
import re
import shutil
import subprocess
import sys
from pathlib import Path

from nightly_model import Contradiction, can_rot, overwrite_silently, require

SOURCE, BACKUP, SHELF, AWAY = map(Path, ["srv", "backup", "shelf", "away"])
MANIFEST, CYCLE = "archive.sha256", 20


def contents(root):
    return {p.relative_to(root): p.read_bytes() for p in root.rglob("*") if p.is_file()}


def run(line):
    line = re.sub(r" /(srv|backup)", r' "$top"/\1', line.replace("\\%", "%"))
    print(line, flush=True)
    return subprocess.run(f"top=$PWD; {line}", shell=True, check=False).returncode


class History:
    def __init__(self, guide, seed):
        self.mirror_line, *self.scrub_lines = re.findall(r"(?m)^0 \d \* \* \* (.*)", guide)
        self.random = random.Random(seed)
        self.truth, self.clock = {}, 1_300_000_000
        for number in range(12):
            self.write(Path(f"photos/d{number % 3}/a[{number}]"))
        for disk in SOURCE, BACKUP, SHELF:
            disk.mkdir(exist_ok=True)
            (disk / f"{MANIFEST}.id").write_text("id")
        run(f"cd /srv && ckcheck update -q {MANIFEST} photos")
        self.night()

    def write(self, path):
        self.clock += 100
        self.truth[path] = self.random.randbytes(100)
        (SOURCE / path).parent.mkdir(parents=True, exist_ok=True)
        (SOURCE / path).write_bytes(self.truth[path])
        os.utime(SOURCE / path, (self.clock, self.clock))

    def any_path(self):
        return self.random.choice(sorted(self.truth))

    def rename_directory(self, old):
        self.clock += 1
        new = old.with_name(f"d{self.clock}")
        (SOURCE / old).rename(SOURCE / new)
        self.truth = {new / p.name if p.parent == old else p: data
                      for p, data in self.truth.items()}

    def work(self):
        path = self.any_path()
        self.write(path.with_name(f"n{self.clock}"))
        (SOURCE / path).unlink()
        del self.truth[path]
        self.write(self.any_path())
        if self.random.random() < 0.3:
            self.rename_directory(path.parent)

    def job(self, line):
        def good_copies():
            return {(disk, data) for disk in (SOURCE, BACKUP) for data in contents(disk).values()
                    if data in self.truth.values()}

        before = good_copies()
        status = run(line)
        require(before <= good_copies(), "a good copy was lost")
        return status

    def night(self):
        require(self.job(self.mirror_line) == 0, "a false alarm from the mirror job")
        copied = {"photos" / p: data for p, data in contents(BACKUP / "photos").items()}
        require(copied == self.truth, "a wrong backup has passed")
        require(not any(map(self.job, self.scrub_lines)), "a false alarm from a scrub")

    def refused_night(self):
        before = contents(BACKUP)
        require(self.job(self.mirror_line) != 0, "a false success")
        require(contents(BACKUP) == before, "the backup was changed")

    # --- The bad days. Each ends with what the guide tells the operator to do.

    def rotate(self):
        BACKUP.rename(AWAY)
        SHELF.rename(BACKUP)
        AWAY.rename(SHELF)

    def unmount(self):
        disk, scrub = self.random.choice(list(zip([SOURCE, BACKUP], self.scrub_lines)))
        disk.rename(AWAY)
        (disk / "photos").mkdir(parents=True)
        (disk / "photos/stray").write_text("stray")
        self.refused_night()
        require(self.job(scrub) != 0, "a missing disk has passed")
        shutil.rmtree(disk)
        AWAY.rename(disk)

    def lose_manifest(self):
        (SOURCE / MANIFEST).unlink()
        self.refused_night()
        shutil.copy2(BACKUP / MANIFEST, SOURCE)

    def lose_state(self):
        self.random.choice([SOURCE / f"{MANIFEST}.state", BACKUP / "backup.state"]).unlink()

    def copy_state(self):
        """The verifications of the source must not hide rot in the backup."""
        (BACKUP / "backup.state").unlink()
        shutil.copy2(SOURCE / f"{MANIFEST}.state", BACKUP / "backup.state")
        self.rot(BACKUP)
        (BACKUP / "backup.state").unlink()

    def put_back(self, disk, path, before):
        (disk / path).write_bytes(self.truth[path])
        os.utime(disk / path, ns=(before.st_atime_ns, before.st_mtime_ns))

    def rot(self, disk=None):
        disk, path = disk or self.random.choice([SOURCE, BACKUP]), self.any_path()
        before = (disk / path).stat()
        overwrite_silently(disk / path, bytes(100))
        require(any(self.job(self.scrub_lines[disk == BACKUP]) != 0
                    or (disk / path).read_bytes() == self.truth[path] for _ in range(CYCLE)),
                "rot has gone unnoticed")
        self.put_back(disk, path, before)
        (disk / f"{path}.damaged").unlink(missing_ok=True)

    def rot_and_rename(self):
        path = self.any_path()
        data, before = self.truth[path], (SOURCE / path).stat()
        overwrite_silently(SOURCE / path, bytes(100))
        self.rename_directory(path.parent)
        for _ in range(2):
            require(self.job(self.mirror_line) != 0, "a failed file has passed")
            self.rotate()
        self.put_back(SOURCE, next(p for p in self.truth if self.truth[p] == data), before)

    def live(self, nights):
        events = [self.rotate, self.rotate, self.unmount, self.lose_manifest, self.lose_state,
                  self.copy_state, self.rot, self.rot_and_rename]
        for night in range(nights):
            if night % len(events) == 0:
                self.random.shuffle(events)
            event = events[night % len(events)]
            print(f"--- day {night}: {event.__name__}")
            event()
            # Right after damage or without a state, an edit would need --accept.
            if event not in (self.rotate, self.unmount):
                self.night()
            self.work()
            self.night()


def main():
    guide = Path(sys.argv[1]).read_text()
    first, seeds, nights = map(int, sys.argv[2:5])
    if not can_rot():
        print("a write through a mapping changes the timestamps in this directory")
        return 77
    for seed in range(first, first + seeds):
        os.mkdir(f"seed{seed}")
        os.chdir(f"seed{seed}")
        try:
            History(guide, seed).live(nights)
        except Contradiction as contradiction:
            print(f"CONTRADICTION in seed {seed}: {contradiction}")
            return 1
        os.chdir("..")
    return 0


if __name__ == "__main__":
    sys.exit(main())

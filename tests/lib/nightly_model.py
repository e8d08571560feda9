#!/usr/bin/python3
"""Runs the two nightly jobs of a protected archive through a random history, and checks them.

    nightly_model.py FIRST_SEED SEEDS NIGHTS DIE_AT_LIBRARY

Each day, people edit, move, copy, link and delete files, and disks damage files and recovery data.
Each night, `ckcheck update --protect` and `ckcheck scrub --repair` run, and are sometimes killed.
The model knows the true contents of every file. It reads the PAR2 files with a parser of its own to
decide which damage is within the redundancy. It requires that:

- no run changes a file, except to restore its true contents;
- a repair saves the version that it replaces, if that could have been an edit;
- the manifest never lists corrupt contents of a file that had been recorded;
- after an update that exits 0, the manifest lists exactly the true contents;
- a night with a full scrub repairs all damage that was within the redundancy, except in a
  renamed file that has nothing left to identify it, and if it succeeds, every file is protected
  again;
- both jobs are silent unless something is damaged.

The history is logged to standard output. The exit status is 1 at the first contradiction.
Modification times come from a simulated clock.
"""

import collections
import dataclasses
import hashlib
import os
import pathlib
import random
import shutil
import struct
import subprocess
import sys

TREE, MANIFEST, STATE = pathlib.Path("photos"), "SUMS", pathlib.Path("SUMS.state")
RECOVERY = pathlib.Path("SUMS.recovery")
PERCENT, SECTOR, SECOND = 10, 4096, 10**9
# The files in each directory at the start. The second tree is large enough for several sets.
TREES = [{"a": 40, "b/c": 30, "b/d": 15, "e": 15}, {"a": 102, "b/c": 98, "b/d": 15, "e": 99}]
UPDATE = ["update", "-q", "--delete", "--protect", f"{PERCENT}%", MANIFEST, str(TREE)]
SCRUB = ["scrub", "-q", "--repair", MANIFEST]


class Contradiction(Exception):
    pass


def require(condition, text):
    if not condition:
        raise Contradiction(text)


def md5(data):
    return hashlib.md5(data).digest()


def sha256(data):
    return hashlib.sha256(data).hexdigest()


@dataclasses.dataclass
class File:
    good: bytes  # what its owner wrote
    actual: bytes  # what the disk holds
    is_recorded: bool = False  # an update has recorded `good` and the current mtime
    # It was edited and got an older mtime, or was written while corrupt, so a person must decide.
    needs_accept: bool = False
    is_renamed: bool = False  # since the last update that succeeded

    @property
    def is_corrupt(self):
        return self.good != self.actual

    @property
    def is_recognizable(self):
        """It has an intact sector, or at most one wrong byte."""
        return sum(a != b for a, b in zip(self.good, self.actual)) <= 1 or any(
            self.good[at:at + SECTOR] == self.actual[at:at + SECTOR]
            for at in range(0, len(self.actual) - SECTOR + 1, SECTOR))


class Par2Set:
    """The intact packets of one PAR2 set."""

    def __init__(self):
        self.block_size = 0
        self.file_ids = []
        self.file_md5s = {}
        self.block_md5s = {}
        self.exponents = set()

    def add_packet(self, kind, body):
        if kind == b"PAR 2.0\0Main\0\0\0\0":
            self.block_size, count = struct.unpack_from("<QI", body)
            self.file_ids = [body[12 + 16 * i:28 + 16 * i] for i in range(count)]
        elif kind == b"PAR 2.0\0FileDesc":
            self.file_md5s[body[:16]] = body[16:32]
        elif kind == b"PAR 2.0\0IFSC\0\0\0\0":
            self.block_md5s[body[:16]] = [body[i:i + 16] for i in range(16, len(body), 20)]
        elif kind == b"PAR 2.0\0RecvSlic":
            self.exponents.add(body[:4])

    @property
    def is_usable(self):
        return bool(self.file_ids) and all(
            i in self.file_md5s and i in self.block_md5s for i in self.file_ids)

    @property
    def redundancy(self):
        return 100 * len(self.exponents) / sum(map(len, self.block_md5s.values()))

    def count_lost_blocks(self, files_by_md5):
        """Edited and deleted files count as wholly lost, so this is an upper bound."""
        lost = 0
        for file_id in self.file_ids:
            file = files_by_md5.get(self.file_md5s[file_id])
            for i, expected in enumerate(self.block_md5s[file_id]):
                block = file.actual[i * self.block_size:][:self.block_size] if file else b""
                lost += not file or md5(block.ljust(self.block_size, b"\0")) != expected
        return lost


def read_sets():
    sets = collections.defaultdict(Par2Set)
    for path in RECOVERY.glob("*.par2"):
        data = path.read_bytes()
        at = data.find(b"PAR2\0PKT")
        while 0 <= at <= len(data) - 64:
            packet = data[at:at + struct.unpack_from("<Q", data, at + 8)[0]]
            if len(packet) >= 64 and md5(packet[32:]) == packet[16:32]:
                sets[packet[32:48]].add_packet(packet[48:64], packet[64:])
            at = data.find(b"PAR2\0PKT", at + 8)
    return [s for s in sets.values() if s.is_usable]


def read_manifest():
    lines = pathlib.Path(MANIFEST).read_text().splitlines() if os.path.exists(MANIFEST) else []
    return {pathlib.Path(line[66:]): line[:64] for line in lines}


class History:
    def __init__(self, seed, die_at_library, counts):
        self.random = random.Random(seed)
        self.die_at_library = die_at_library
        self.counts = counts
        self.now = 1_300_000_000 * SECOND
        self.tick = self.random.choice([1, 1, 100, SECOND, 2 * SECOND])  # of the file system
        self.names = 0
        self.files = {}
        self.links = set()  # the last components of the names that have become symbolic links
        self.is_recovery_damaged = False
        self.is_state_damaged = False
        self.was_killed = False
        self.has_renamed_directory = False  # since the last update
        for directory, count in TREES[seed % len(TREES)].items():
            for _ in range(count):
                self.create(TREE / directory / "any")

    # --- Helpers for the events.

    def next_time(self):
        self.now += 3 * SECOND + self.random.randrange(3600 * SECOND)
        return self.now // self.tick * self.tick

    def new_path(self, directory):
        self.names += 1
        return directory / f"n{self.names}"

    def any_path(self):
        return self.random.choice(sorted(self.files))

    def new_contents(self):
        return self.random.randbytes(self.random.choice([40, 3000, 8192, 20000, 20000, 50001]))

    def store(self, path, mtime, is_replaced=False):
        target = pathlib.Path("temporary") if is_replaced else path
        path.parent.mkdir(parents=True, exist_ok=True)
        target.write_bytes(self.files[path].actual)
        os.utime(target, ns=(mtime, mtime))
        target.rename(path)

    def write(self, path, data, may_replace=True):
        old = self.files.get(path)
        needs_accept = old is not None and (old.needs_accept or old.is_corrupt)
        self.files[path] = File(data, data, needs_accept=needs_accept)
        self.store(path, self.next_time(), self.random.random() < 0.5 and may_replace)

    def flip_bit(self, data):
        at = self.random.randrange(len(data))
        return data[:at] + bytes([data[at] ^ 1 << self.random.randrange(8)]) + data[at + 1:]

    def zero_sector(self, data):
        at = self.random.randrange(len(data)) // SECTOR * SECTOR
        return (data[:at] + bytes(SECTOR) + data[at + SECTOR:])[:len(data)]

    def damage(self, path, how):
        """Nothing can detect damage to a file that was written since the last update."""
        file = self.files[path]
        if file.is_recorded:
            file.actual = how(file.actual)
            self.store(path, path.stat().st_mtime_ns)

    # --- What people do. Each event gets a random file.

    def create(self, path):
        self.write(self.new_path(path.parent), self.new_contents())

    def rewrite(self, path):
        self.write(path, self.new_contents())

    def edit_one_bit(self, path):
        if not self.files[path].is_corrupt:
            self.write(path, self.flip_bit(self.files[path].actual))

    def append(self, path):
        self.write(path, self.files[path].actual + self.random.randbytes(100))

    def backdate(self, path):
        """Put an older version in place, as `cp -p` does."""
        mtime = path.stat().st_mtime_ns - 86400 * SECOND * self.random.randint(1000, 2000)
        self.edit_one_bit(path)
        if not self.files[path].is_corrupt:
            self.files[path].needs_accept = True
            self.store(path, mtime)

    def touch(self, path):
        if self.files[path].is_recorded and not self.files[path].is_corrupt:
            # Several files that were replaced unchanged would count as a copy of the tree.
            self.write(path, self.files[path].actual, may_replace=False)

    def copy(self, path):
        if not self.files[path].is_corrupt:
            self.write(self.new_path(self.any_path().parent), self.files[path].actual)

    def delete(self, path):
        if sum(p.parent == path.parent for p in self.files) > 4:
            path.unlink()
            del self.files[path]

    def replace_with_link(self, path):
        """Replace a file with a link to another file, as people do with duplicates."""
        other = self.any_path()
        if other == path or sum(p.parent == path.parent for p in self.files) <= 4:
            return
        print(f"  to {other}")
        self.delete(path)
        path.symlink_to(os.path.relpath(other, path.parent))
        self.links.add(path.name)

    def move(self, path):
        if sum(p.parent == path.parent for p in self.files) > 4:
            target = self.new_path(self.any_path().parent)
            print(f"  to {target}")
            path.rename(target)
            self.files[target] = self.files.pop(path)
            self.files[target].is_renamed = True

    def rename_directory(self, path):
        old = self.random.choice([p for p in path.parents if TREE in p.parents])
        new = self.new_path(old.parent)
        print(f"  {old} to {new}")
        old.rename(new)
        self.has_renamed_directory = True
        for p, file in self.files.items():
            file.is_renamed |= old in p.parents
        self.files = {new / p.relative_to(old) if old in p.parents else p: file
                      for p, file in self.files.items()}

    def change_mode(self, path):
        path.chmod(path.stat().st_mode ^ 0o040)

    def move_to_another_disk(self):
        """Copy the tree as `cp -a` does, to a file system that may round the timestamps."""
        self.tick = self.random.choice([1, 100, SECOND, 2 * SECOND])
        for path in self.files:
            self.store(path, path.stat().st_mtime_ns // self.tick * self.tick, True)

    # --- What disks do.

    def rot(self, path):
        self.damage(path, self.flip_bit)

    def lose_sector(self, path):
        self.damage(path, self.zero_sector)

    def lose_tail(self, path):
        self.damage(path, lambda data: data[:max(len(data) - 1000, len(data) // 2 + 1)])

    def lose_many_sectors(self, path):
        """The damage to a directory is often beyond the redundancy."""
        neighbors = sorted(p for p in self.files if p.parent == path.parent)
        for other in self.random.sample(neighbors, min(len(neighbors), 15)):
            self.damage(other, lambda data: bytes(len(data)))

    def damage_recovery_file(self, _):
        paths = sorted(p for p in RECOVERY.glob("*") if p.suffix in (".par2", ".tsv"))
        path = self.random.choice(paths)
        how = self.random.choice([self.flip_bit, self.zero_sector, None])
        print(f"  {path}: {how.__name__ if how else 'deleted'}")
        self.is_recovery_damaged = True
        if how is None:
            path.unlink()
            return
        before = path.stat()
        path.write_bytes(how(path.read_bytes()))
        os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))

    def lose_state(self, _):
        self.is_state_damaged = True
        if self.random.random() < 0.5:
            STATE.unlink(missing_ok=True)
        elif STATE.exists() and STATE.stat().st_size > 0:
            STATE.write_bytes(self.zero_sector(STATE.read_bytes()))

    def day(self):
        weights = {
            self.create: 7, self.rewrite: 3, self.edit_one_bit: 3, self.append: 2, self.touch: 2,
            self.backdate: 1, self.copy: 2, self.delete: 8, self.move: 4, self.rename_directory: 2,
            self.change_mode: 1, self.rot: 4, self.lose_sector: 3, self.lose_tail: 1,
            self.lose_many_sectors: 1, self.damage_recovery_file: 2, self.lose_state: 1,
            self.replace_with_link: 2,
        }
        count = self.random.randrange(5)
        for event in self.random.choices(list(weights), list(weights.values()), k=count):
            path = self.any_path()
            print(event.__name__, path)
            event(path)

    # --- The nightly jobs.

    def check_tree(self):
        for path, file in self.files.items():
            require(path.exists(), f"{path} has disappeared")
            found = path.read_bytes()
            require(found in (file.actual, file.good), f"{path} was overwritten")
            if found != file.actual:
                # Simulated damage changes the ctime, so it could have been an edit.
                self.counts["repairs"] += 1
                saved = [p.read_bytes() for p in RECOVERY.glob("damaged/**/*") if p.is_file()]
                require(file.actual in saved, f"the replaced version of {path} was not saved")
            file.actual = found
        shutil.rmtree(RECOVERY / "damaged", ignore_errors=True)
        for path in TREE.rglob("n*"):
            if path.name in self.links:
                require(path.is_symlink(), f"the link {path} was replaced")
            else:
                require(path.is_dir() or path in self.files, f"{path} has appeared")
        listed = read_manifest()
        for path, file in self.files.items():
            require(not file.is_corrupt or listed.get(path) != sha256(file.actual),
                    f"the corrupt contents of {path} were adopted")

    def run(self, arguments, may_die=False):
        """Run ckcheck, and return its exit status, or None if it was killed."""
        environment = dict(os.environ)
        if may_die and self.random.random() < 0.2:
            environment.update(LD_PRELOAD=self.die_at_library,
                               DIE_AT=str(self.random.randint(1, self.random.choice([8, 40]))))
        # To scrub, a large directory that was renamed looks like one that is not mounted.
        may_complain = (self.is_recovery_damaged or self.is_state_damaged or self.was_killed
                        or (self.has_renamed_directory and arguments[0] == "scrub")
                        or any(f.is_corrupt or f.needs_accept for f in self.files.values()))
        result = subprocess.run(["ckcheck", *arguments], env=environment, text=True, check=False,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        print("ckcheck", *arguments, "->", result.returncode, environment.get("DIE_AT", ""))
        print(result.stdout, end="")
        self.check_tree()
        if result.returncode == -9 and "DIE_AT" in environment:
            self.counts["kills"] += 1
            self.was_killed = True
            return None
        require(result.returncode in (0, 1), "unexpected exit status")
        require(may_complain or (result.returncode, result.stdout) == (0, ""), "a false alarm")
        return result.returncode

    def update(self, *options, may_die=False):
        status = self.run([*UPDATE, *options], may_die)
        if status == 0:
            truth = {path: sha256(file.good) for path, file in self.files.items()}
            wrong = set(truth.items()) ^ set(read_manifest().items())
            require(not wrong, f"the manifest is wrong about {sorted({str(p) for p, _ in wrong})}")
            for file in self.files.values():
                file.is_recorded, file.needs_accept, file.is_renamed = True, False, False
            self.has_renamed_directory = False
        return status

    def find_repairable(self):
        by_md5 = {md5(file.good): file
                  for file in sorted(self.files.values(), key=lambda file: file.is_corrupt)}
        covered = set()
        for par2 in read_sets():
            if par2.count_lost_blocks(by_md5) <= len(par2.exponents):
                covered.update(par2.file_md5s.values())
        return {path for path, file in self.files.items()
                if file.is_corrupt and by_md5[md5(file.good)] is file and md5(file.good) in covered
                and (file.is_recognizable or not file.is_renamed)}

    def check_protection(self):
        sets = [par2 for par2 in read_sets() if par2.redundancy >= PERCENT * 0.95]
        current = {md5(file.good): file for file in self.files.values()}
        covered = {digest for par2 in sets if par2.count_lost_blocks(current) == 0
                   for digest in par2.file_md5s.values()}
        for path, file in self.files.items():
            require(md5(file.good) in covered, f"{path} lacks its full redundancy")
        data = sum(len(file.good) for file in self.files.values())
        space = sum(path.stat().st_size for path in RECOVERY.glob("*.par2"))
        require(space <= data * PERCENT * 1.4 / 100 + 1024 * len(self.files),
                f"{space} bytes of recovery data protect {data} bytes")

    def restore_from_backup(self):
        for path, file in self.files.items():
            if file.is_corrupt:
                print("restore from a backup", path)
                self.counts["beyond the redundancy"] += 1
                file.actual = file.good
                self.store(path, path.stat().st_mtime_ns, True)

    def thorough_night(self):
        repairable = self.find_repairable()
        accepted = [f"--accept={path}" for path, file in self.files.items() if file.needs_accept]
        statuses = self.update(*accepted), self.run(SCRUB)
        corrupt = {path for path, file in self.files.items() if file.is_corrupt}
        require(not corrupt & repairable, f"not repaired: {[str(p) for p in corrupt & repairable]}")
        require(statuses[1] == 1 or not corrupt, "scrub has missed a corrupt file")
        if statuses != (0, 0):
            self.restore_from_backup()
            require((self.run(SCRUB), self.update(), self.run(SCRUB))[1:] == (0, 0),
                    "the archive is intact, but the jobs still fail")
        self.check_protection()
        self.is_recovery_damaged = self.is_state_damaged = self.was_killed = False

    def ordinary_night(self):
        status = self.update(may_die=True)
        if self.random.random() < 0.3:
            self.day()  # people also work between the two jobs
        if self.run([*SCRUB[:-1], "-b", "20%", MANIFEST], may_die=True) == 1 or status == 1:
            self.thorough_night()

    def live(self, nights):
        self.thorough_night()
        for night in range(nights):
            print(f"--- day {night}")
            self.counts["nights"] += 1
            self.day()
            if self.random.random() < 0.7 and night < nights - 1:
                self.ordinary_night()
                continue
            self.thorough_night()
            if self.random.random() < 0.1:
                print("move_to_another_disk")
                self.move_to_another_disk()
                self.rot(self.any_path())
                self.thorough_night()


def main():
    first, seeds, nights = map(int, sys.argv[1:4])
    library = os.path.abspath(sys.argv[4])
    counts = collections.Counter()
    for seed in range(first, first + seeds):
        print(f"seed {seed}")
        os.mkdir(f"seed{seed}")
        os.chdir(f"seed{seed}")
        try:
            History(seed, library, counts).live(nights)
        except Contradiction as contradiction:
            print(f"CONTRADICTION in seed {seed}: {contradiction}")
            return 1
        os.chdir("..")
        shutil.rmtree(f"seed{seed}")
    print(", ".join(f"{name}: {count}" for name, count in sorted(counts.items())))
    return 0


if __name__ == "__main__":
    sys.exit(main())

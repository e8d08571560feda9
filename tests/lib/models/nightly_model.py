#!/usr/bin/python3
"""Runs the nightly jobs of an archive and its backup through a random history, and checks them.

    nightly_model.py FIRST_SEED SEEDS NIGHTS DIE_AT_LIBRARY INSTANT_SLEEP_LIBRARY
    nightly_model.py FIRST_SEED SEEDS INCIDENTS accidents|mounts
    nightly_model.py FIRST_SEED SEEDS INCIDENTS hints DIE_AT_LIBRARY

Each day, people edit, move, copy, link and delete files, and disks damage both copies and the
recovery data. Sometimes a whole disk is lost. Each night, these jobs run, and are sometimes killed:

1. `ckcheck update --protect` records the changes to the source.
2. `ckcheck scrub --repair --from` heals the source from its recovery data and the backup.
3. A sync copies the files whose size or mtime differs, as `rsync -a --delete` does.
4. `ckcheck scrub -C --state --repair --from` verifies the backup, and heals it from the source.

The model knows the true contents of every file. It reads the PAR2 files with a parser of its own to
decide which damage is within the redundancy. It requires that:

- no run changes a file, except to give it its true contents, so corruption never spreads;
- without --restore, no run replaces a file whose stamp has changed since it last matched, or brings
  back a missing file;
- a repair saves the version that it replaces;
- no run changes the other copy or its state;
- the manifest never lists corrupt contents of a file that had been recorded;
- after an update that exits 0, the manifest lists exactly the true contents;
- a full scrub fails if a file of the source is corrupt, or if the backup differs from the manifest;
- a file that is intact in the other copy, or within the redundancy, comes back with --repair if its
  stamp is unchanged, and otherwise with --restore;
- once the jobs succeed, every file is protected again;
- all jobs are silent unless something is damaged.

For each seed and each unit of a budget, a second history checks the coverage of a backup that gets
more new and rewritten data than the budget on most nights. It requires that:

- every run reads an old file, and every old file is read again within a bounded number of nights;
- new files get their share, and no run reads much more than its budgets allow.

The second form runs a small archive through accidents and FAILED files. Before its owner resolves
them, some files are restored or removed, and the state or its backup copy is lost. With "mounts",
which needs a private mount namespace, disks are also absent on some nights. It requires that:

- once a job has reported damage, no unattended run discards the file's checksum or recovery data,
  or calls the archive ok;
- neither --force nor --accept DIRECTORY releases a FAILED file;
- the jobs are silent again once every file is restored or accepted by its name;
- if a disk was only absent, mounting it is enough, even if edits are pending.

The third form has moved files, mistakes, restores that fail, runs that are killed, and an operator
who follows each hint literally. It requires that:

- a file keeps its checksum once a run has printed its failure or a stop, even if it was killed
  afterwards, and once a restore of it has ended;
- a restore of a file exits with status 0 only if the file has its true contents.

The history is logged to standard output. The exit status is 1 at the first contradiction.
Modification times come from a simulated clock.

Bit rot changes no timestamp. Neither does a write through a shared mapping on tmpfs, so the working
directory must be on one. The exit status is 77 if such a write changes a timestamp.
"""

import collections
import dataclasses
import functools
import hashlib
import mmap
import os
import pathlib
import random
import re
import shutil
import struct
import subprocess
import sys
import time

TREE, MANIFEST, STATE = pathlib.Path("photos"), "SUMS", pathlib.Path("SUMS.state")
RECOVERY = pathlib.Path("SUMS.recovery")
BACKUP, BACKUP_STATE = pathlib.Path("backup"), pathlib.Path("backup.state")
PERCENT, SECTOR, SECOND = 10, 4096, 10**9
PATHS_MAX = 16  # the number of times that --restore may be given
# The files in each directory at the start. The second tree is large enough for several sets.
TREES = [{"a": 40, "b/c": 30, "b/d": 15, "e": 15}, {"a": 102, "b/c": 98, "b/d": 15, "e": 99}]
UPDATE = ["update", "-q", "--protect", f"{PERCENT}%", MANIFEST, str(TREE)]

Stamp = collections.namedtuple("Stamp", "size mtime ctime inode")


class Contradiction(Exception):
    pass


def require(condition, text):
    if not condition:
        raise Contradiction(text)


def require_none(paths, text):
    require(not paths, f"{text}: {' '.join(sorted(map(str, paths)))}")


@functools.lru_cache(4096)
def md5(data):
    return hashlib.md5(data).digest()


@functools.lru_cache(4096)
def sha256(data):
    return hashlib.sha256(data).hexdigest()


# Each name is parsed once, because every run is followed by a check of all files.
parse_path = functools.cache(pathlib.Path)


def stamp_of(path):
    st = os.lstat(path)
    return Stamp(st.st_size, st.st_mtime_ns, st.st_ctime_ns, st.st_ino)


def overwrite_silently(path, data):
    """Replace the contents with as many bytes. Return whether the stamp has stayed the same."""
    before = stamp_of(path)
    with open(path, "r+b") as file, mmap.mmap(file.fileno(), 0) as mapping:
        # On tmpfs, a read maps the page writable, so the kernel does not notice the write.
        mapping.read()
        mapping[:] = data
    return stamp_of(path) == before


@dataclasses.dataclass
class File:
    good: bytes  # what its owner wrote; in the backup, only the manifest counts
    actual: bytes  # what the disk holds
    is_recorded: bool = False  # an update has recorded `good` and the current mtime
    # It was edited without a newer mtime, or was written while corrupt, so a person must decide.
    needs_accept: bool = False
    matched: tuple = None  # its checksum and stamp when a run may last have seen it match
    verified: tuple = None  # the same, when a run must have recorded them

    @property
    def is_corrupt(self):
        return self.good != self.actual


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
    return {parse_path(line[66:]): line[:64] for line in lines if not line.startswith("#")}


class Copy:
    """The source or the backup. Paths are relative to `root`, as in the manifest."""

    def __init__(self, root, state):
        self.root = root
        self.state = state
        self.files = {}
        self.links = {}  # the targets of the symbolic links, at the last survey
        self.is_state_damaged = False
        self.has_failed = False  # the last run has reported a problem

    def survey(self):
        """Return the stamps of the regular files, and refresh `links`."""
        stamps, self.links = {}, {}
        directories = [str(TREE)] if (self.root / TREE).exists() else []
        for directory in directories:
            for entry in os.scandir(self.root / directory):
                name = f"{directory}/{entry.name}"
                if entry.is_symlink():
                    self.links[parse_path(name)] = os.readlink(entry)
                elif entry.is_dir():
                    directories.append(name)
                elif not entry.name.startswith(".holdfast-"):  # left by a killed repair
                    stamps[parse_path(name)] = stamp_of(entry)
        return stamps

    def mtime(self, path):
        return stamp_of(self.root / path).mtime

    def store(self, path, mtime, is_replaced=False):
        """Write a file as a process does, which changes its ctime."""
        name = self.root / path
        target = pathlib.Path("temporary") if is_replaced else name
        before = stamp_of(target) if target.exists() else None
        name.parent.mkdir(parents=True, exist_ok=True)
        target.write_bytes(self.files[path].actual)
        os.utime(target, ns=(mtime, mtime))
        while stamp_of(target) == before:  # until the next tick of the kernel's clock
            os.utime(target, ns=(mtime, mtime))
        if is_replaced:
            target.rename(name)

    def damage(self, path, how):
        """Nothing can detect damage to a file that was written since the last update."""
        file = self.files.get(path)
        if file is None or not file.is_recorded:
            return
        size = len(file.actual)
        file.actual = how(file.actual)
        if len(file.actual) != size:
            self.store(path, self.mtime(path))
        else:
            require(overwrite_silently(self.root / path, file.actual), "rot changed a timestamp")

    def delete(self, path):
        (self.root / path).unlink()
        del self.files[path]

    def set_links(self, links):
        """Create and remove symbolic links. The last survey must be current."""
        for path, _ in self.links.items() - links.items():
            (self.root / path).unlink()
        for path, target in links.items() - self.links.items():
            (self.root / path).parent.mkdir(parents=True, exist_ok=True)
            (self.root / path).symlink_to(target)

    def find_intact(self, listed):
        return {path for path, file in self.files.items()
                if listed.get(path) == sha256(file.actual)}

    def find_rotten(self, listed):
        """Return the files that differ, although the state has their current stamps."""
        return {path for path in self.files.keys() - self.find_intact(listed)
                if self.files[path].verified == (listed.get(path), stamp_of(self.root / path))}

    def note_verified(self):
        """Call this after a run that must have recorded the stamps of all files that match."""
        for path in self.find_intact(read_manifest()):
            self.files[path].verified = self.files[path].matched


def take_saved_versions():
    """Return the contents of the files that repairs have saved, and remove those files."""
    paths = [pathlib.Path(directory, name) for directory, _, names in os.walk(".")
             for name in names if "damaged" in directory or "damaged" in name]
    saved = [path.read_bytes() for path in paths]
    for path in paths:
        path.unlink()
    return saved


class History:
    def __init__(self, seed, die_at_library, counts):
        self.seed = seed
        self.random = random.Random(seed)
        self.die_at_library = die_at_library
        self.counts = counts
        self.now = 1_300_000_000 * SECOND
        self.tick = self.random.choice([1, 1, 100, SECOND, 2 * SECOND])  # of the file system
        self.names = 0
        self.source = Copy(pathlib.Path("."), STATE)
        self.backup = Copy(BACKUP, BACKUP_STATE)
        self.files = self.source.files
        BACKUP.mkdir()
        self.listed_links = {}  # the symbolic links at the last update that succeeded
        self.is_recovery_damaged = False
        self.was_killed = False
        self.suspects = set()  # the paths that may have FAILED since an update succeeded
        self.loses_state = False  # the next disk that is lost also holds the state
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
        return self.random.choice(sorted(self.files, key=str))

    def neighbors(self, path):
        return sorted((p for p in self.files if p.parts[:-1] == path.parts[:-1]), key=str)

    def new_contents(self):
        return self.random.randbytes(self.random.choice([40, 3000, 8192, 20000, 20000, 50001]))

    def write(self, path, data, may_replace=True, mtime=None):
        old = self.files.get(path)
        needs_accept = old is not None and (old.needs_accept or old.is_corrupt or bool(mtime))
        self.files[path] = File(data, data, needs_accept=needs_accept)
        is_replaced = self.random.random() < 0.5 and may_replace
        self.source.store(path, mtime or self.next_time(), is_replaced)

    def flip_bit(self, data):
        at = self.random.randrange(len(data))
        return data[:at] + bytes([data[at] ^ 1 << self.random.randrange(8)]) + data[at + 1:]

    def zero_sector(self, data):
        at = self.random.randrange(len(data)) // SECTOR * SECTOR
        return (data[:at] + bytes(SECTOR) + data[at + SECTOR:])[:len(data)]

    def any_rot(self, data):
        return self.random.choice([self.flip_bit, self.zero_sector])(data)

    # --- What people do. Each event gets a random file.

    def create(self, path):
        self.write(self.new_path(path.parent), self.new_contents())

    def rewrite(self, path):
        self.write(path, self.new_contents())

    def edit_one_bit(self, path, mtime=None):
        if not self.files[path].is_corrupt:
            self.write(path, self.flip_bit(self.files[path].actual), mtime=mtime)

    def edit_keeping_mtime(self, path):
        """Edit as a tagger does. The sync misses this, because the size stays the same too."""
        self.edit_one_bit(path, self.source.mtime(path))

    def rewrite_keeping_mtime(self, path):
        """Put a new version in place, as a build with fixed timestamps does."""
        self.write(path, self.new_contents(), mtime=self.source.mtime(path))

    def backdate(self, path):
        """Put an older version in place, as `cp -p` does."""
        age = 86400 * SECOND * self.random.randint(1000, 2000)
        self.edit_one_bit(path, self.source.mtime(path) - age)

    def append(self, path):
        self.write(path, self.files[path].actual + self.random.randbytes(100))

    def touch(self, path):
        if self.files[path].is_recorded and not self.files[path].is_corrupt:
            # Several files that were replaced unchanged would count as a copy of the tree.
            self.write(path, self.files[path].actual, may_replace=False)

    def copy(self, path):
        if not self.files[path].is_corrupt:
            self.write(self.new_path(self.any_path().parent), self.files[path].actual)

    def delete(self, path):
        if len(self.neighbors(path)) > 4:
            self.source.delete(path)

    def replace_with_link(self, path):
        """Replace a file with a link to another file, as people do with duplicates."""
        other = self.any_path()
        if other != path and len(self.neighbors(path)) > 4:
            print(f"  to {other}")
            self.source.delete(path)
            path.symlink_to(os.path.relpath(other, path.parent))

    def move(self, path):
        if len(self.neighbors(path)) > 4:
            target = self.new_path(self.any_path().parent)
            print(f"  to {target}")
            path.rename(target)
            self.files[target] = self.files.pop(path)

    def rename_directory(self, path):
        old = self.random.choice([p for p in path.parents if TREE in p.parents])
        new = self.new_path(old.parent)
        print(f"  {old} to {new}")
        old.rename(new)
        self.has_renamed_directory = True
        for moved in [p for p in self.files if str(p).startswith(f"{old}/")]:
            self.files[new / moved.relative_to(old)] = self.files.pop(moved)

    def change_mode(self, path):
        path.chmod(path.stat().st_mode ^ 0o040)

    def move_to_another_disk(self):
        """Copy the tree as `cp -a` does, to a file system that may round the timestamps."""
        self.tick = self.random.choice([1, 100, SECOND, 2 * SECOND])
        for path in self.files:
            self.source.store(path, self.source.mtime(path) // self.tick * self.tick, True)

    def edit_backup(self, path):
        """Edit the wrong copy, with or without a new mtime."""
        if path in self.backup.files:
            self.backup.files[path].actual = self.flip_bit(self.backup.files[path].actual)
            mtime = self.random.choice([self.next_time(), self.backup.mtime(path)])
            self.backup.store(path, mtime, self.random.random() < 0.5)

    def delete_from_backup(self, path):
        if path in self.backup.files:
            self.backup.delete(path)

    def copy_backup_badly(self, path):
        """Copy the backup as `cp -r` does, with new mtimes, and corrupt one file on the way."""
        self.rot_in_backup(path)
        mtime = self.next_time()
        for other in self.backup.files:
            self.backup.store(other, mtime, True)

    # --- What disks do.

    def rot(self, path):
        self.source.damage(path, self.any_rot)

    def rot_in_backup(self, path):
        self.backup.damage(path, self.any_rot)

    def rot_in_both(self, path):
        self.rot(path)
        self.rot_in_backup(path)

    def lose_tail(self, path):
        self.source.damage(path, lambda data: data[:max(len(data) - 1000, len(data) // 2 + 1)])

    def lose_many_sectors(self, path):
        """The damage to a directory is often beyond the redundancy, and may hit both copies."""
        neighbors = self.neighbors(path)
        for copy, count in (self.source, 15), (self.backup, self.random.choice([0, 8])):
            for other in self.random.sample(neighbors, min(len(neighbors), count)):
                copy.damage(other, lambda data: bytes(len(data)))

    def damage_recovery_file(self, _):
        paths = sorted(p for p in RECOVERY.glob("*") if p.suffix in (".par2", ".tsv"))
        path = self.random.choice(paths)
        how = self.random.choice([self.flip_bit, self.zero_sector, None])
        print(f"  {path}: {how.__name__ if how else 'deleted'}")
        self.is_recovery_damaged = True
        if how is None:
            path.unlink()
        else:
            overwrite_silently(path, how(path.read_bytes()))

    def lose_state(self, _):
        copy = self.random.choice([self.source, self.backup])
        print(f"  {copy.state}")
        copy.is_state_damaged = True
        for file in copy.files.values():
            file.verified = None
        if self.random.random() < 0.5:
            copy.state.unlink(missing_ok=True)
        elif copy.state.exists() and copy.state.stat().st_size > 0:
            # --state refuses to overwrite a file that does not begin like a state.
            data, kept = copy.state.read_bytes(), 16 if copy is self.backup else 0
            copy.state.write_bytes(data[:kept] + self.zero_sector(data)[kept:])

    def happen(self, event, path):
        print(event.__name__, path)
        event(path)

    def day(self):
        weights = {
            self.create: 7, self.rewrite: 3, self.edit_one_bit: 3, self.append: 2, self.touch: 2,
            self.edit_keeping_mtime: 3, self.rewrite_keeping_mtime: 1, self.backdate: 1,
            self.copy: 2, self.delete: 8, self.move: 4, self.rename_directory: 2,
            self.change_mode: 1, self.replace_with_link: 2, self.rot: 7, self.lose_tail: 1,
            self.lose_many_sectors: 2, self.damage_recovery_file: 2, self.lose_state: 2,
            self.rot_in_backup: 3, self.rot_in_both: 3, self.edit_backup: 2,
            self.delete_from_backup: 1,
        }
        count, path = self.random.randrange(7), None
        for event in self.random.choices(list(weights), list(weights.values()), k=count):
            # Often apply several events to one file, since most bugs need a combination.
            if path not in self.files or self.random.random() < 0.5:
                path = self.any_path()
            self.happen(event, path)

    # --- Running ckcheck.

    def check_changes(self, copy, before, restored):
        """Check what a run did to its own copy, which had the stamps `before`."""
        links, after, listed = copy.links, copy.survey(), read_manifest()
        require_none(before.keys() - after.keys(), "disappeared")
        require(links == copy.links, "a symbolic link was changed")
        changed = [p for p in after if after[p] != before.get(p) and "damaged" not in p.name]
        saved = take_saved_versions()
        for path in changed:
            found, file = (copy.root / path).read_bytes(), copy.files.get(path)
            require(sha256(found) == listed.get(path), f"{path} was given wrong contents")
            if path in restored:
                self.counts["restores"] += 1
            else:
                self.counts["repairs"] += 1
                require(file, f"{path} has appeared")
                require(file.matched == (listed[path], before[path]),
                        f"{path} was replaced, although it may have been edited")
            if file is None:
                copy.files[path] = File(found, found, is_recorded=True)
                continue
            require(found != file.actual, f"{path} was replaced, although it was intact")
            require(copy is self.backup or found == file.good, f"an edit of {path} was undone")
            require(file.actual in saved, f"the replaced version of {path} was not saved")
            file.actual = found
        for path in copy.find_intact(listed):
            copy.files[path].matched = listed[path], after[path]
        require_none([path for path, file in self.files.items()
                      if file.is_corrupt and listed.get(path) == sha256(file.actual)],
                     "corrupt contents were adopted")

    def find_abandoned(self):
        """Return the vanished files that may have FAILED, and so stay listed until accepted."""
        wanted = {sha256(file.good) for file in self.files.values() if file.is_corrupt}
        return {path for path, checksum in read_manifest().items()
                if path in self.suspects and path not in self.files and checksum not in wanted}

    def may_complain(self, copy, verb):
        if copy.is_state_damaged or self.is_recovery_damaged or self.was_killed:
            return True
        if copy is self.backup:
            listed = read_manifest()
            return copy.find_intact(listed) != listed.keys() or copy.links != self.listed_links
        if self.find_abandoned():
            return True
        # To scrub, a large directory that was renamed looks like one that is not mounted.
        return (self.has_renamed_directory and verb == "scrub") or any(
            file.is_corrupt or file.needs_accept for file in self.files.values())

    def run(self, copy, arguments, may_die=False, restored=()):
        """Run ckcheck on a copy. Return its exit status, or None if killed, and its output."""
        other = self.backup if copy is self.source else self.source

        def survey_other():
            return other.survey(), other.links, other.state.exists() and stamp_of(other.state)

        environment = dict(os.environ)
        if may_die and self.random.random() < 0.2:
            environment.update(LD_PRELOAD=self.die_at_library,
                               DIE_AT=str(self.random.randint(1, self.random.choice([8, 40]))))
        before, other_before = copy.survey(), survey_other()
        self.suspects.update(p for p, f in self.files.items() if f.is_corrupt or f.needs_accept)
        may_complain = restored or self.may_complain(copy, arguments[0])
        result = subprocess.run(["ckcheck", *arguments], env=environment, text=True, check=False,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        print("ckcheck", *arguments, "->", result.returncode, environment.get("DIE_AT", ""))
        print(result.stdout, end="")
        require(survey_other() == other_before, "the other copy or its state was changed")
        self.check_changes(copy, before, restored)
        if result.returncode == -9 and "DIE_AT" in environment:
            self.counts["kills"] += 1
            self.was_killed = True
            return None, result.stdout
        require(result.returncode in (0, 1), "unexpected exit status")
        alarms = result.stdout
        if copy is self.backup and copy.has_failed:  # the failed lines may have left the manifest
            alarms = re.sub(r"ckcheck: warning: \S+ forgetting .*\nhint: .*\n", "", alarms)
        copy.has_failed = result.returncode != 0
        require(may_complain or (result.returncode, alarms) == (0, ""), "a false alarm")
        return result.returncode, result.stdout

    def update(self, *options, may_die=False):
        delete = ["--delete"] if os.path.exists(MANIFEST) else []
        status, _ = self.run(self.source, [*UPDATE, *delete, *options], may_die)
        if status == 0:
            truth = {path: sha256(file.good) for path, file in self.files.items()}
            require_none({path for path, _ in truth.items() ^ read_manifest().items()},
                         "the manifest is wrong about")
            for file in self.files.values():
                file.is_recorded, file.needs_accept = True, False
            self.source.note_verified()
            self.suspects.clear()
            self.listed_links = self.source.links
            self.has_renamed_directory = False
        return status

    def scrub_command(self, copy, *options, uses_other=True):
        place = ["-C", str(BACKUP), "--state", str(BACKUP_STATE)] if copy is self.backup else []
        other = ["--from", "." if copy is self.backup else str(BACKUP)] if uses_other else []
        return ["scrub", "-q", *place, *other, *options, MANIFEST]

    def find_bad(self, copy):
        """Return the files that must fail a scrub."""
        if copy is self.source:
            return {path for path, file in self.files.items() if file.is_corrupt}
        listed = read_manifest()
        return listed.keys() - copy.find_intact(listed)

    def scrub_share(self, copy):
        return self.run(copy, self.scrub_command(copy, "--repair", "-b", "20%"), may_die=True)[0]

    def scrub_all(self, copy, repairs=True, uses_other=True):
        options = ["--repair"] if repairs else []
        command = self.scrub_command(copy, *options, uses_other=repairs and uses_other)
        status, output = self.run(copy, command)
        bad = self.find_bad(copy)
        require(status == 1 or not bad, "a corrupt copy has passed")
        reported = {parse_path(line.split("\t")[1]) for line in output.splitlines() if "\t" in line}
        require_none((bad & copy.files.keys() & read_manifest().keys()) - reported, "not reported")
        return status

    def restore(self, copy, paths):
        """Restore files by name."""
        names = sorted(map(str, paths))
        for at in range(0, len(names), PATHS_MAX):
            some = names[at:at + PATHS_MAX]
            restored = set(map(parse_path, some))
            command = self.scrub_command(copy, *(f"--restore={name}" for name in some))
            status, _ = self.run(copy, command, restored=restored)
            require(status == bool(restored & self.find_bad(copy)), "a wrong exit status")

    def restore_all(self, copy):
        listed = read_manifest()
        # ckcheck replaces no file with a link, and root restores no link without a recorded owner.
        for path in copy.files.keys() & self.listed_links.keys():
            copy.delete(path)
        copy.survey()
        copy.set_links(self.listed_links)
        status, _ = self.run(copy, self.scrub_command(copy, "--restore=."), restored=listed)
        require(status == (copy.find_intact(listed) != listed.keys()), "a wrong exit status")

    # --- The nights.

    def sync(self):
        """Like rsync, copy corrupt files too, and miss changes that keep the size and mtime."""
        print("sync")
        stamps, copied = self.source.survey(), self.backup.survey()
        for path in copied.keys() - stamps.keys():
            self.backup.delete(path)
        self.backup.set_links(self.source.links)
        for path, stamp in stamps.items():
            if path not in copied or copied[path][:2] != stamp[:2]:
                file = self.files[path]
                self.backup.files[path] = File(file.good, file.actual, is_recorded=True)
                self.backup.store(path, stamp.mtime, True)

    def find_within_redundancy(self):
        by_md5 = {md5(file.good): file
                  for file in sorted(self.files.values(), key=lambda file: file.is_corrupt)}
        covered = set()
        for par2 in read_sets():
            if par2.count_lost_blocks(by_md5) <= len(par2.exponents):
                covered.update(par2.file_md5s.values())
        return {path for path, file in self.files.items()
                if file.is_corrupt and by_md5[md5(file.good)] is file and md5(file.good) in covered}

    def find_under_old_names(self):
        """Return the corrupt files that were renamed since the sync, and kept size and mtime."""
        renamed = self.find_bad(self.source) - self.backup.files.keys()
        return {path for path in renamed for old, file in self.backup.files.items()
                if file.actual == self.files[path].good
                and stamp_of(path)[:2] == stamp_of(BACKUP / old)[:2]}

    def check_protection(self):
        sets = [par2 for par2 in read_sets() if par2.redundancy >= PERCENT * 0.95]
        current = {md5(file.good): file for file in self.files.values()}
        covered = {digest for par2 in sets if par2.count_lost_blocks(current) == 0
                   for digest in par2.file_md5s.values()}
        require_none([path for path, file in self.files.items() if md5(file.good) not in covered],
                     "without its full redundancy")
        data = sum(len(file.good) for file in self.files.values())
        space = sum(path.stat().st_size for path in RECOVERY.glob("*.par2"))
        require(space <= data * PERCENT * 1.4 / 100 + 1024 * len(self.files),
                f"{space} bytes of recovery data protect {data} bytes")

    def restore_from_tape(self, path, data, mtime):
        print("restore from a tape", path)
        self.counts["lost in both copies"] += 1
        self.files[path] = File(data, data, is_recorded=True)
        self.source.store(path, mtime, True)

    def heal_source(self):
        source, truth = self.source, {p: sha256(file.good) for p, file in self.files.items()}
        uses_backup = self.random.random() < 0.7
        in_backup = self.backup.find_intact(truth) | self.find_under_old_names()
        in_sets = self.find_within_redundancy() if self.find_bad(source) else set()
        repairable = {p for p in source.find_rotten(truth) & (in_sets | in_backup)
                      if uses_backup or p in in_sets}
        accepted = [f"--accept={path}" for path, file in self.files.items() if file.needs_accept]
        accepted += [f"--accept={path}" for path in sorted(self.find_abandoned())]
        statuses = self.update(*accepted), self.scrub_all(source, uses_other=uses_backup)
        require_none(self.find_bad(source) & repairable, "not repaired")
        if statuses != (0, 0):
            self.restore(source, self.find_bad(source))
            require_none(self.find_bad(source) & (in_sets | in_backup), "not restored")
            for path in sorted(self.find_bad(source)):
                self.restore_from_tape(path, self.files[path].good, source.mtime(path))
            require((self.scrub_all(source), self.update(), self.scrub_all(source))[1:] == (0, 0),
                    "the source is intact, but the jobs still fail")
        self.check_protection()
        source.is_state_damaged = self.is_recovery_damaged = False

    def heal_backup(self):
        """The source must be intact, and match the manifest."""
        backup, repairs = self.backup, self.random.random() < 0.8
        if self.random.random() < 0.8 or not backup.files:
            self.sync()
        if self.random.random() < 0.5:  # changes that the sync would have undone
            event = self.random.choices(
                [self.edit_backup, self.delete_from_backup, self.copy_backup_badly], [3, 2, 1])[0]
            self.happen(event, self.any_path())
        rotten = backup.find_rotten(read_manifest())
        status = self.scrub_all(backup, repairs)
        require_none(self.find_bad(backup) & rotten if repairs else [], "not repaired")
        require(status == 1 or self.listed_links.items() <= backup.links.items(),
                "a copy with wrong links has passed")
        if status != 0:
            if len(self.find_bad(backup)) > PATHS_MAX or self.random.random() < 0.5:
                self.restore_all(backup)
            else:
                self.restore(backup, self.find_bad(backup))
            require_none(self.find_bad(backup), "not restored")
            self.sync()
            require(self.scrub_all(backup) == 0, "the backup is intact, but its scrub still fails")
        backup.note_verified()
        backup.is_state_damaged = False

    def thorough_night(self):
        self.heal_source()
        self.heal_backup()
        self.was_killed = False

    def ordinary_night(self):
        statuses = [self.update(may_die=True)]
        if self.random.random() < 0.3:
            self.day()  # people also work between the jobs
        statuses.append(self.scrub_share(self.source))
        self.sync()
        statuses.append(self.scrub_share(self.backup))
        if 1 in statuses:
            self.thorough_night()

    # --- Rare events, which take turns, so that even a short history has all of them.

    def change_disk(self):
        self.move_to_another_disk()
        self.rot(self.any_path())

    def rebuild(self, copy, other):
        """Replace a disk with an empty one, and fill it from the other, which has some damage."""
        self.counts["lost disks"] += 1
        for _ in range(self.random.choice([0, 3])):
            other.damage(self.any_path(), self.any_rot)
        shutil.rmtree(TREE if copy is self.source else BACKUP)
        copy.root.mkdir(exist_ok=True)
        copy.files.clear()
        if self.loses_state:
            print("  with its state")
            copy.state.unlink()
            if copy is self.source:  # only a copy of the manifest is left
                shutil.rmtree(RECOVERY)
                pathlib.Path(f"{MANIFEST}.previous").unlink(missing_ok=True)
                os.rename(shutil.copy2(MANIFEST, "temporary"), MANIFEST)
        elif self.random.random() < 0.5:
            print("  with a copy of its state")
            os.rename(shutil.copy2(copy.state, "temporary"), copy.state)
        self.restore_all(copy)
        require_none(other.find_intact(read_manifest()) - copy.files.keys(), "not restored")

    def lose_backup_disk(self):
        self.rebuild(self.backup, self.source)

    def lose_source_disk(self):
        lost = {path: (file.good, self.source.mtime(path)) for path, file in self.files.items()}
        self.sync()
        self.rebuild(self.source, self.backup)
        require_none([path for path in self.files if self.source.mtime(path) != lost[path][1]],
                     "restored without its mtime")
        for path in sorted(lost.keys() - self.files.keys()):
            self.restore_from_tape(path, *lost[path])

    def live(self, nights):
        rare_events = [self.change_disk, self.lose_backup_disk, self.lose_source_disk]
        self.random.shuffle(rare_events)
        self.thorough_night()
        for night in range(nights):
            print(f"--- day {night}")
            self.counts["nights"] += 1
            self.day()
            if night % 6 == 3:
                self.thorough_night()
                event = rare_events[night // 6 % len(rare_events)]
                self.loses_state = (self.seed + night // 6 // len(rare_events)) % 2 == 0
                print(event.__name__)
                event()
                self.thorough_night()
            elif self.random.random() < 0.15 or night == nights - 1:
                self.thorough_night()
            else:
                self.ordinary_night()


class Coverage:
    """Scrubs a backup with a budget, while files arrive and are rewritten in place."""

    OLD_FILES, SIZE_MAX, SHARE = 24, 3072, 4  # the budget is about 1 / SHARE of the old files
    RATE = 1024  # bytes per second of the simulated clock

    def __init__(self, seed, unit, instant_sleep_library):
        self.random = random.Random(seed)
        self.unit = unit
        self.environment = dict(os.environ, LD_PRELOAD=instant_sleep_library)
        self.contents = {}
        self.unverified = set()
        (BACKUP / TREE).mkdir(parents=True)
        for number in range(self.OLD_FILES):
            self.write(f"old{number}", self.random.randint(self.RATE, self.SIZE_MAX))
        self.old = set(self.contents)
        self.budget = self.size(self.old) // self.SHARE // self.RATE * self.RATE

    def size(self, paths):
        return sum(len(self.contents[path]) for path in paths)

    def write(self, name, size):
        """An existing file keeps its inode and birth time, as with `rsync --inplace`."""
        path = TREE / name
        self.contents[path] = self.random.randbytes(size)
        self.unverified.add(path)
        (BACKUP / path).write_bytes(self.contents[path])

    def replace_dumps(self, night):
        """Write one dump that exceeds the budget, or many small ones, or on some days none."""
        count = self.random.choice([0, 1, 1, 1, 12, 12])
        is_in_place = self.random.random() < 0.5
        names = [f"dump{n}" if is_in_place else f"dump{n}-{night}" for n in range(count)]
        for path in self.contents.keys() - self.old - {TREE / name for name in names}:
            (BACKUP / path).unlink()
            del self.contents[path]
            self.unverified.discard(path)
        for name in names:
            self.write(name, 2 * self.budget // count)

    def scrub(self):
        """Return the files that the run has read."""
        pathlib.Path(MANIFEST).write_text(
            "".join(f"{sha256(data)}  {path}\n" for path, data in self.contents.items()))
        budget = {"share": f"{100 // self.SHARE}%", "size": f"{self.budget // 1024}K",
                  "time": f"{self.budget // self.RATE}s"}[self.unit]
        command = ["ckcheck", "scrub", "-C", str(BACKUP), "--state", str(BACKUP_STATE), "-j1",
                   f"--limit-rate={self.RATE}", "-b", budget, MANIFEST]
        result = subprocess.run(command, env=self.environment, text=True, check=False,
                                stdout=subprocess.PIPE)
        read = [parse_path(line.split("\t")[1]) for line in result.stdout.splitlines()]
        print(*command, "->", result.returncode, *(path.name for path in read))
        require(result.returncode == 0, "a false alarm")
        return read

    def check_shares(self, read):
        """The last file of each share may exceed it."""
        waiting = self.unverified - self.old
        new, old = [p for p in read if p in waiting], [p for p in read if p not in waiting]
        budget = self.size(self.contents) // self.SHARE if self.unit == "share" else self.budget
        require(old, "no old file was read")
        require(new or not waiting, "no new file was read")
        if self.unit == "time":
            slack = self.RATE // 2  # for rounding, and the waits for racy timestamps
            require(self.size(read[:-1]) - slack <= budget <= self.size(read) + slack,
                    "wrong duration")
            require(self.size(new[:-1]) - slack <= budget / 2 <= self.size(old) + slack,
                    "wrong share of time")
        else:
            require(self.size(old[:-1]) <= budget <= self.size(old), "wrong amount of old files")
            require(self.size(new[:-1]) <= budget, "too many new files were read")
            require(self.size(new) >= min(budget, self.size(waiting)), "too few new files")

    def live(self, nights):
        self.unverified -= set(self.scrub())
        time.sleep(1.02 - time.time() % 1)  # verifications have a resolution of one second
        last_read = dict.fromkeys(self.old, 0)
        least = (self.budget - self.RATE) // 2 if self.unit == "time" else self.budget
        limit = -(-self.size(self.old) // least)
        for night in range(1, max(nights, 2 * limit) + 1):
            self.replace_dumps(night)
            read = self.scrub()
            self.check_shares(read)
            self.unverified -= set(read)
            last_read.update((path, night) for path in read if path in self.old)
            require_none([path for path in self.old if night - last_read[path] >= limit],
                         f"not read for {limit} nights")


class Accidents:
    """Leaves reported damage unresolved for several nights."""

    BASE = pathlib.Path("base")
    LIMIT = 5  # of the guard; ordinary work stays below it

    def __init__(self, seed, has_mounts, counts):
        self.random = random.Random(seed)
        self.counts = counts
        self.now = 1_300_000_000 * SECOND
        self.good = {}  # the true contents and mtime of each file
        self.lost, self.failed = set(), set()  # the files damaged by an accident, and by a disk
        self.edited = set()  # deliberately, during this incident
        self.is_stopped = False  # by an accident
        self.mount_point = [self.BASE, self.BASE / TREE / "b"][seed % 2] if has_mounts else None
        if has_mounts:
            self.mount_point.mkdir(parents=True)
            os.mkdir("disk")
            self.mount("-t", "tmpfs", "none", "disk")
            self.mount("--bind", "disk", self.mount_point)
        for directory, count in ("a", 12), ("b", self.random.choice([3, 8])):
            (self.BASE / TREE / directory).mkdir(parents=True, exist_ok=True)
            for number in range(count):
                self.create(TREE / directory / str(number))

    @staticmethod
    def mount(*arguments):
        subprocess.run(["mount", "-n", *arguments], check=True)

    @staticmethod
    def unmount(*paths):
        subprocess.run(["umount", "-n", *paths], check=True)

    @property
    def damaged(self):
        return self.lost | self.failed

    def is_intact(self, path):
        return (self.BASE / path).exists() and (self.BASE / path).read_bytes() == self.good[path][0]

    def choose(self, paths, least, most):
        return self.random.sample(sorted(paths), min(len(paths), self.random.randint(least, most)))

    def choose_intact(self, least, most):
        """Each disk keeps one permanent file, as the manual advises."""
        paths = self.good.keys() - self.damaged - self.edited
        return self.choose([path for path in paths if path.name != "0"], least, most)

    def new_version(self):
        self.now += 3600 * SECOND + self.random.randrange(SECOND)
        return self.random.randbytes(SECTOR), self.now

    def store(self, path, data, mtime):
        (self.BASE / path).write_bytes(data)
        os.utime(self.BASE / path, ns=(mtime, mtime))

    def create(self, path):
        self.good[path] = self.new_version()
        self.store(path, *self.good[path])

    # --- Running ckcheck.

    def run(self, verb, *arguments):
        command = ["ckcheck", verb, "-C", self.BASE, MANIFEST, *arguments]
        result = subprocess.run(command, text=True, check=False, stdout=subprocess.PIPE,
                                stderr=subprocess.STDOUT)
        print(*command, "->", result.returncode)
        print(result.stdout if verb != "status" else "", end="")
        require(result.returncode in (0, 1, 2, 74, 77), "unexpected exit status")
        # An update repairs bit rot if it has to renew the file's recovery set.
        self.failed -= set(filter(self.is_intact, self.failed))
        return result.returncode, result.stdout

    def update(self, *options):
        delete = ["--delete"] if os.path.exists(MANIFEST) else []
        return self.run("update", "-q", "--protect=100%", f"--max-changes={self.LIMIT}", *delete,
                        *options, TREE)

    def scrub(self, *options):
        return self.run("scrub", "-q", *options)

    def check_remembered(self, paths):
        paths = [path for path in paths if not self.is_intact(path)]
        listed = read_manifest()
        protected = {digest for par2 in read_sets() if par2.exponents
                     for digest in par2.file_md5s.values()}
        require_none([p for p in paths if listed.get(p) != sha256(self.good[p][0])],
                     "the checksum was discarded")
        require_none([p for p in paths if md5(self.good[p][0]) not in protected],
                     "the recovery data was discarded")
        require(not paths or self.run("status", "--exit-code")[0] == 2,
                "the status is not critical")

    def failing_night(self, paths):
        for job in self.random.sample([self.update, self.scrub], 2):
            status, _ = job()
            self.check_remembered(paths)
            require(status != 0 or all(map(self.is_intact, paths)), "a damaged archive has passed")

    def quiet_night(self):
        require(self.update() == self.scrub() == (0, ""), "a false alarm")
        require(self.run("status", "--exit-code")[0] == 0, "a false alarm of status")
        require(read_manifest() == {path: sha256(data) for path, (data, _) in self.good.items()},
                "the manifest is wrong")
        self.edited.clear()

    # --- How an incident begins.

    def corrupt(self, is_silent):
        for path in self.choose_intact(1, 2):
            print(f"  corrupt {path}")
            self.failed.add(path)
            if is_silent:
                overwrite_silently(self.BASE / path, self.new_version()[0])
            else:
                age = self.random.choice([0, 1000 * 86400 * SECOND])
                self.store(path, self.good[path][0][:-1], self.good[path][1] - age)

    def accident(self):
        for path in self.choose_intact(self.LIMIT + 1, self.LIMIT + 3):
            print(f"  lose {path}")
            self.lost.add(path)
            if self.random.random() < 0.5:
                (self.BASE / path).unlink()
            else:
                self.store(path, *self.new_version())
        if self.random.random() < 0.3:
            self.corrupt(is_silent=False)
        require(self.update()[0] == 77, "the guard has missed an accident")
        self.is_stopped = True

    def failure(self):
        job = self.random.choice([self.update, self.scrub])
        self.corrupt(is_silent=job == self.scrub)
        require(job()[0] == 1, "corruption was not reported")

    def absent_disk(self):
        self.unmount(self.mount_point)
        self.failing_night(self.good.keys() - self.edited)
        self.mount("--bind", "disk", self.mount_point)

    # --- What happens before it is resolved.

    def edit(self):
        for path in self.choose_intact(1, 1):
            print(f"  edit {path}")
            self.edited.add(path)
            self.create(path)

    def partial_restore(self):
        for path in sorted(self.damaged - set(self.choose(self.damaged, 1, 2))):
            print(f"  restore {path}")
            self.store(path, *self.good[path])
            self.lost.discard(path)
            self.failed.discard(path)

    def removal(self):
        for path in self.choose(self.failed or self.lost, 1, 2):
            print(f"  remove {path}")
            (self.BASE / path).unlink(missing_ok=True)

    def lost_state(self):
        """The loss of both states lifts the protection, so a night must pass between the two."""
        path = self.random.choice([STATE, RECOVERY / "state"])
        print(f"  {path}")
        path.unlink(missing_ok=True)

    def override(self):
        if not self.lost:
            self.update(self.random.choice(["--force", f"--accept={TREE}"]))
            self.check_remembered(self.failed)
            self.is_stopped = False

    def resolve(self):
        """Give up at most one file, and restore the others from the recovery data alone."""
        abandoned = set(self.choose(self.damaged, 0, 1))
        wanted = sorted(self.damaged - abandoned)
        if wanted:
            status, _ = self.scrub(*(f"--restore={path}" for path in wanted))
            require(status == 0 and all(map(self.is_intact, wanted)), "not restored")
        for path in abandoned:
            (self.BASE / path).unlink(missing_ok=True)
        accepted = abandoned | (self.edited if self.is_stopped else set())
        require(self.update(*(f"--accept={path}" for path in sorted(accepted)))[0] == 0,
                "all damage is resolved, but the update fails")
        for path in abandoned:
            self.create(path)
        self.lost, self.failed, self.is_stopped = set(), set(), False

    def happen(self, event):
        print(event.__name__)
        self.counts[event.__name__.replace("_", " ")] += 1
        event()

    def live(self, incidents):
        absence = [self.absent_disk] if self.mount_point else []
        events = [self.partial_restore, self.removal, self.lost_state, self.override, self.edit]
        self.quiet_night()
        for _ in range(incidents):
            self.edit()
            self.happen(self.random.choice([self.accident, self.failure, *absence]))
            if self.damaged:
                self.check_remembered(self.damaged)
                for _ in range(self.random.randint(1, 3)):
                    for event in self.random.sample(events + absence, 2):
                        self.happen(event)
                    self.failing_night(self.damaged)
                self.resolve()
            self.quiet_night()
        if self.mount_point:
            self.unmount(self.mount_point, "disk")


class Hints(Accidents):
    """Has an operator recover from mistakes and corruption by doing what the messages say."""

    def __init__(self, seed, die_at_library, counts):
        super().__init__(seed, False, counts)
        self.die_at_library = die_at_library
        self.reported = set()
        self.names = 0

    def run(self, verb, *arguments, may_die=False):
        environment = dict(os.environ)
        if may_die:
            environment.update(LD_PRELOAD=self.die_at_library,
                               DIE_AT=str(self.random.randint(1, 12)))
        command = ["ckcheck", verb, "-C", self.BASE, MANIFEST, *arguments]
        result = subprocess.run(command, env=environment, text=True, check=False,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        print(*command, "->", result.returncode, environment.get("DIE_AT", ""))
        print(result.stdout if verb != "status" else "", end="")
        self.counts["kills"] += result.returncode == -9
        self.reported |= {path for path in self.damaged if f"FAILED\t{path}\n" in result.stdout}
        if "stopped updating" in result.stdout:
            self.reported |= self.damaged
        self.reported = {path for path in self.reported if not self.is_intact(path)}
        listed = read_manifest()
        require_none([p for p in self.reported if listed.get(p) != sha256(self.good[p][0])],
                     "the checksum was discarded")
        return result.returncode, result.stdout

    def update(self, *options, may_die=False):
        delete = ["--delete"] if os.path.exists(MANIFEST) else []
        return self.run("update", "-q", "--protect=20%", f"--max-changes={self.LIMIT}", *delete,
                        *options, TREE, may_die=may_die)

    def ask_for(self, path, *options, may_die=False):
        is_listed = read_manifest().get(path) == sha256(self.good[path][0])
        status, output = self.run("scrub", f"--restore={path}", *options, may_die=may_die)
        require(status != 0 or self.is_intact(path), f"the restore of {path} has passed falsely")
        if status != -9 and is_listed and not self.is_intact(path):
            self.counts["failed restores"] += 1
            self.reported.add(path)
        return status, output

    # --- What happens before the operator looks.

    def move(self):
        """Moved files use up the recovery data of their set, until an update has found them."""
        for path in self.choose_intact(4, 7):
            self.names += 1
            target = TREE / f"album{self.names // 10}" / f"moved{self.names}"
            (self.BASE / target).parent.mkdir(exist_ok=True)
            (self.BASE / path).rename(self.BASE / target)
            self.good[target] = self.good.pop(path)
            self.edited.add(target)

    def overwrite(self):
        for path in self.choose_intact(1, 1) or sorted(self.failed):
            print(f"  overwrite {path}")
            self.lost.add(path)
            self.store(path, *self.new_version())

    def overwrite_many(self):
        for _ in range(self.LIMIT + 1):
            self.overwrite()

    def delete(self):
        for path in self.choose_intact(1, 1):
            print(f"  delete {path}")
            self.lost.add(path)
            (self.BASE / path).unlink()

    def rot_and_interrupt(self):
        """The user interrupts the scrub, and then a bad backup is copied over the file."""
        self.corrupt(is_silent=True)
        self.run("scrub", "-q", may_die=True)
        for path in sorted(self.failed & self.reported):
            self.store(path, *self.new_version())

    def cron(self):
        self.update(may_die=self.random.random() < 0.5)

    def restore_from_absent_disk(self):
        for path in self.choose(self.damaged, 1, 1):
            self.ask_for(path, "--from=absent")

    # --- The operator.

    def recover(self, path):
        status, output = self.ask_for(path, may_die=self.random.random() < 0.3)
        if status == -9 or "run the usual update command" in output:
            if status != -9 or self.random.random() < 0.5:
                self.happen(self.cron)
            status, output = self.ask_for(path)
        if status == 0:
            require(self.ask_for(path)[0] == 0, "a restore cannot be repeated")
        else:
            self.counts["backups"] += 1
            self.store(path, *self.good[path])
        self.reported.discard(path)

    def live(self, incidents):
        events = [self.move, self.move, self.overwrite, self.overwrite, self.overwrite_many,
                  self.delete, self.rot_and_interrupt, self.cron, self.restore_from_absent_disk]
        self.quiet_night()
        for _ in range(incidents):
            for event in self.random.sample(events, 4):
                self.happen(event)
            for path in sorted(self.damaged):
                if not self.is_intact(path):
                    self.recover(path)
            self.update(*(f"--accept={path}" for path in sorted(self.damaged)))
            self.lost, self.failed = set(), set()
            self.quiet_night()


def can_rot():
    probe = pathlib.Path("probe")
    probe.write_bytes(b"a")
    os.utime(probe, (0, 0))
    is_silent = overwrite_silently(probe, b"b")
    probe.unlink()
    return is_silent


def live_with_backup(seed, nights, counts, die_at_library, instant_sleep_library):
    for unit in "share", "size", "time":
        os.mkdir(unit)
        os.chdir(unit)
        Coverage(seed, unit, instant_sleep_library).live(nights)
        os.chdir("..")
        shutil.rmtree(unit)
    History(seed, die_at_library, counts).live(nights)


def main():
    first, seeds, length = map(int, sys.argv[1:4])
    libraries = list(map(os.path.abspath, sys.argv[4:6]))
    counts = collections.Counter()
    if not can_rot():
        print("a write through a mapping changes the timestamps in this directory")
        return 77
    for seed in range(first, first + seeds):
        print(f"seed {seed}")
        os.mkdir(f"seed{seed}")
        os.chdir(f"seed{seed}")
        try:
            if sys.argv[4] in ("accidents", "mounts"):
                Accidents(seed, sys.argv[4] == "mounts", counts).live(length)
            elif sys.argv[4] == "hints":
                Hints(seed, libraries[1], counts).live(length)
            else:
                live_with_backup(seed, length, counts, *libraries)
        except Contradiction as contradiction:
            print(f"CONTRADICTION in seed {seed}: {contradiction}")
            return 1
        os.chdir("..")
        shutil.rmtree(f"seed{seed}")
    print(", ".join(f"{name}: {count}" for name, count in sorted(counts.items())))
    return 0


if __name__ == "__main__":
    sys.exit(main())

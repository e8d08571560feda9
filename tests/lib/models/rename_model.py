#!/usr/bin/python3
"""Renames, links, edits and damages files at random, and checks what ckcheck records and reports.

    rename_model.py KIND FIRST_SEED COUNT

KIND selects the histories:

- moves: single renames, links and edits of four files, around a damaged file;
- snapshots: backups whose unchanged files are hard links to those of the previous backup;
- accepted: such snapshots of files that the owner changes without a newer mtime, and accepts;
- manifests: another program truncates, reverts, converts and regenerates the manifest;
- rotations: numbered dumps and logs, of which the oldest is overwritten;
- chains: such rotations, which go on for many nights while one name is FAILED;
- photos: an album that is renumbered, either directly or by a copy of a renumbered source.

The classes Moves, Routine, Accepted, Manifests and Chains state what is required. The exit status
is 1 after a contradiction, whose history is printed, and 77 without birth times.
"""

import hashlib
import os
import random
import shutil
import subprocess
import sys
import time
from pathlib import Path

NAMES = [f"p/{number}" for number in range(1, 6)]
STEPS = 12
NIGHTS = 8
ID_BYTES = 16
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
    """The random choices, the clock for mtimes, and the log of one history."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.log = []
        self.versions = {}  # all contents, by checksum
        self.now_ns = 1500000000 * SECOND_NS + 123456789

    def write(self, name, data, mtime_ns=None):
        """Write a file in place. By default, it gets a newer mtime than any other."""
        if mtime_ns is None:
            self.now_ns += 10 * SECOND_NS
            mtime_ns = self.now_ns
        Path(name).write_bytes(data)
        os.utime(name, ns=(mtime_ns, mtime_ns))
        self.versions[checksum(data)] = data

    def ckcheck(self, *arguments):
        result = subprocess.run(["ckcheck", *arguments], capture_output=True, text=True)
        self.log.append(f"ckcheck {' '.join(arguments)}: status {result.returncode}")
        self.log += ["    " + row for row in (result.stdout + result.stderr).splitlines()]
        require(result.returncode in (0, 1), result.stderr)
        return result

    def restore_from_backup(self, name, data):
        shutil.rmtree("backup", ignore_errors=True)
        Path("backup", name).parent.mkdir(parents=True)
        Path("backup", name).write_bytes(data)
        result = self.ckcheck("scrub", "-q", "--restore", name, "--from", "backup", "S")
        require(result.returncode == 0, result.stderr)
        Path(name + ".damaged").unlink(missing_ok=True)


class Moves(History):
    """Arbitrary steps on four files, one of which has failed.

    A checksum is "owed" from the moment at which ckcheck has reported its name as FAILED, has left
    its file unrecorded, or has overwritten that file in a restore. The debt ends when an intact
    file is listed with the checksum again, or an edit of a file that has only waited is recorded.
    The model requires that:

    - the manifest has every checksum that is owed, and that of every damaged file;
    - an update exits with status 0 if and only if the manifest describes the tree;
    - a file that has failed is not recorded after a mere rename;
    - restoring the failed names from the original contents ends all failures.
    """

    def __init__(self, seed):
        super().__init__(seed)
        self.files = {}  # by name
        self.owed = set()
        self.reported = set()  # the checksums of the names that have been reported as FAILED
        self.is_uniform = seed % 2 == 0  # the first files have the same size and mtime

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
        self.write("new", self.files[other].data, mtime_ns)
        os.rename("new", other)

    def touch(self, name, _):
        self.files[name].is_edited = True
        self.write(name, self.files[name].data)

    def append(self, name, _):
        self.files[name].data += self.random.randbytes(10)
        self.touch(name, None)

    def tamper(self, name, _):
        file = self.files[name]
        file.data = self.random.randbytes(len(file.data))
        self.write(name, file.data, os.stat(name).st_mtime_ns)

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
        self.restore_from_backup(name, self.versions[wanted])
        for link in [n for n in NAMES if n == name or self.files.get(n) is old is not None]:
            if Path(link).read_bytes() == self.versions[wanted]:
                self.files[link] = File(self.versions[wanted])
                self.files[link].recorded = wanted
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
            if file.is_edited and tree[name] in intact and file.recorded not in self.reported:
                self.owed.discard(file.recorded)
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

    def has_moved_damage(self, name):
        file = self.files.get(name)
        if file is None or file.recorded in (None, checksum(file.data)):
            return False
        return file.recorded in read_manifest().values() and (file.has_failed or not file.is_edited)

    def note_failures(self, result):
        manifest = read_manifest()
        for row in result.stdout.splitlines():
            if row.startswith("FAILED\t"):
                name = row.split("\t")[1]
                # A scrub reports a damaged file under its new name, which has another checksum.
                moved = self.files[name].recorded if self.has_moved_damage(name) else None
                self.owed.add(moved or manifest[name])
                self.reported.add(moved or manifest[name])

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


def files_in(directory):
    return sorted(str(path) for path in Path(directory).rglob("*") if path.is_file())


def read_tree():
    return {name: checksum(Path(name).read_bytes()) for name in files_in("p")}


def names_with(result, *verdicts):
    rows = [row.split("\t") for row in result.stdout.splitlines()]
    return {row[1] for row in rows if row[0] in verdicts}


class Routine(History):
    """A tree that the same jobs change every day, with an update every night.

    Files get damaged, and the owner answers the reports, sometimes days late, by restoring the
    damaged files and accepting the other reported names. The model requires that:

    - damage is never recorded, and the good checksum stays while a damaged file has any name;
    - an update exits with status 0 if and only if the manifest describes the tree;
    - no alarm is raised unless a file has been damaged or emptied since the last answer;
    - a failure spreads only to the entry whose file now has the failed name;
    - status lists each file that waits for such a failure to end;
    - one answer ends all failures, unless it uncovers more damage.

    The first ID_BYTES of the contents identify a file through its renames, copies and edits.
    A subclass provides set_up and jobs, and makes the system calls of the programs that it names.
    """

    def __init__(self, seed):
        super().__init__(seed)
        self.originals = {}  # the good checksum for each damaged one
        self.suspects = set()  # the IDs of the damaged, emptied or doubtful files, until an answer
        self.failed = set()  # the names that were reported since the last answer
        self.backdated = set()  # the checksums of the files that were added with an old mtime
        self.has_damage = seed % 4 != 0
        if seed % 2 == 1:  # a camera's mtimes are whole seconds
            self.now_ns -= self.now_ns % SECOND_NS

    def id_of(self, digest):
        return self.versions[digest][:ID_BYTES]

    def replace(self, name, data, mtime_ns=None):
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        self.write("new", data, mtime_ns)
        os.rename("new", name)

    def create(self, name, mtime_ns=None):
        data = self.random.randbytes(self.random.choice([100, 100, 120]))
        self.replace(name, data, mtime_ns)
        if mtime_ns is not None:
            self.backdated.add(checksum(data))

    def rsync(self, source, target, in_place=False):
        """Act like `rsync -a --delete`, optionally with --inplace."""
        for name in set(os.listdir(target)) - set(os.listdir(source)):
            Path(target, name).unlink()
        for name in sorted(os.listdir(source)):
            original, copy = Path(source, name), Path(target, name)
            mtime_ns = original.stat().st_mtime_ns
            if not copy.exists() or copy.stat().st_mtime_ns != mtime_ns:
                (self.write if in_place else self.replace)(copy, original.read_bytes(), mtime_ns)

    def damage(self):
        manifest, tree = read_manifest(), read_tree()
        recorded = [name for name in tree if manifest.get(name) == tree[name]]
        names = [name for name in recorded if name != "p/stays" and not name.startswith("p/log")]
        if names:
            self.damage_file(self.random.choice(names))

    def damage_file(self, name):
        """Change a file, but not its size or mtime."""
        good = checksum(Path(name).read_bytes())
        data = Path(name).read_bytes()[:-8] + self.random.randbytes(8)
        self.log.append(f"damage {name}")
        self.write(name, data, os.stat(name).st_mtime_ns)
        self.originals[checksum(data)] = good
        self.suspects.add(data[:ID_BYTES])

    def check_spread(self, reported, before, after, tree):
        """Check the reported names, given the manifests before and after the run."""
        causes = set(self.failed)
        for listing in before, after, tree:
            causes |= {name for name in listing if self.id_of(listing[name]) in self.suspects}
        # If a file is deleted and an older one takes its name, that is rightly doubtful.
        present = {self.id_of(digest) for digest in tree.values()}
        for name in before.keys() & tree.keys():
            is_older = tree[name] in self.backdated and tree[name] not in before.values()
            if is_older and self.id_of(before[name]) not in present:
                causes.add(name)
                self.suspects.add(self.id_of(tree[name]))
        blocked = {self.id_of(tree[name]) for name in causes if name in tree}
        for name in sorted(reported - causes):
            require(causes, f"false alarm: {name}")
            if name not in tree:
                continue  # beside a failure, --delete may keep the entry of any missing file
            is_blocked = name in before and self.id_of(before[name]) in blocked
            require(is_blocked, f"a failure has spread to {name}")
        self.failed |= reported

    def update(self, *options):
        """Run an update and check it. Return the names that it has reported."""
        before, tree = read_manifest(), read_tree()
        result = self.ckcheck("update", "--delete", "--max-changes=100%", *options, "S", "p")
        manifest = read_manifest()
        for name, digest in tree.items():
            if digest in self.originals:
                require(manifest.get(name) != digest, f"the damage of {name} was recorded")
                is_kept = self.originals[digest] in manifest.values()
                require(is_kept, f"the checksum of {name} was discarded")
        require((result.returncode == 0) == (manifest == tree), "the exit status is wrong")
        reported = names_with(result, "FAILED", "EMPTIED", "MISSING")
        require(reported or result.returncode == 0, "the update has failed without a report")
        self.check_spread(reported, before, manifest, tree)
        waiting = {name for name in manifest if manifest[name] != tree.get(name)} - reported
        if waiting:
            hidden = waiting - set(self.ckcheck("status", "S").stdout.split())
            require(not hidden, f"status does not show {sorted(hidden)}")
        return reported

    def scrub(self, has_seen_moves=True):
        """Run a scrub. If no update has seen the last moves, any moved file may fail."""
        manifest = read_manifest()
        reported = names_with(self.ckcheck("scrub", "-q", "S"), "FAILED")
        if has_seen_moves:
            self.check_spread(reported, manifest, manifest, read_tree())
        self.failed |= reported

    def answer(self, reported):
        while reported:
            manifest, tree = read_manifest(), read_tree()
            accepted = []
            for name in sorted(reported):
                good = self.originals.get(tree.get(name))
                if good is None:
                    accepted.append(name)
                elif good == manifest.get(name):
                    self.restore_from_backup(name, self.versions[good])
                else:  # the file's entry is still under its old name
                    self.log.append(f"copy the good version to {name}")
                    self.replace(name, self.versions[good], os.stat(name).st_mtime_ns)
                    accepted.append(name)
            is_damage_left = self.originals.keys() & set(read_tree().values())
            reported = self.update(*[f"--accept={name}" for name in accepted])
            require(is_damage_left or not reported, "the answer has not ended the failures")
            require(not reported or read_tree() != tree or read_manifest() != manifest, "stuck")
        if not self.originals.keys() & set(read_tree().values()):
            self.suspects.clear()
        self.failed.clear()

    def run(self):
        self.create("p/stays")  # without it, the tree can look like an unmounted disk
        self.set_up()
        self.ckcheck("update", "-q", "-amd5", "S", "p")
        for night in range(1, NIGHTS + 1):
            self.log.append(f"--- day {night}")
            if self.has_damage and self.random.random() < 0.4:
                self.damage()
                if self.random.random() < 0.5:
                    self.scrub()
            for job in self.jobs():
                self.log.append(job.__name__)
                job()
            # A scrub cannot tell an unlisted older file from a bad restore of the listed one.
            unlisted = set(read_tree().values()) - set(read_manifest().values())
            if self.has_damage and not unlisted & self.backdated and self.random.random() < 0.2:
                self.scrub(has_seen_moves=False)
            reported = self.update()
            if reported and self.random.random() < 0.5:
                self.scrub()
            if night == NIGHTS or self.random.random() < 0.5:
                self.answer(reported)


class Snapshots(Routine):
    def set_up(self):
        for name in "abc":
            self.create(f"source/{name}")
        self.days = 0
        for directory in "p/day00", "p/daily.0":
            os.mkdir(directory)
            self.rsync("source", directory)

    def jobs(self):
        return self.random.sample([self.work, self.link_dest, self.rsnapshot], 2)

    def work(self):
        self.create(self.random.choice(files_in("source")))

    def link_and_rsync(self, previous, target):
        shutil.copytree(previous, target, copy_function=os.link)
        self.rsync("source", target)

    def link_dest(self):
        """Add a dated snapshot like `rsync --link-dest`, and keep the last two."""
        self.days += 1
        self.link_and_rsync(f"p/day{self.days - 1:02}", f"p/day{self.days:02}")
        if self.days >= 2:
            shutil.rmtree(f"p/day{self.days - 2:02}")

    def rsnapshot(self):
        """Rotate the snapshots, link daily.0 to daily.1 like `cp -al`, and refresh daily.0."""
        shutil.rmtree("p/daily.2", ignore_errors=True)
        if os.path.exists("p/daily.1"):
            os.rename("p/daily.1", "p/daily.2")
        shutil.copytree("p/daily.0", "p/daily.1", copy_function=os.link)
        self.rsync("source", "p/daily.0")


class Accepted(Snapshots):
    """Rotating snapshots of doubtful edits. A version that has been accepted never fails again."""

    def edit_doubtfully(self):
        """Edit a source file, whose mtime stays or goes back, and copy it as `rsync -c` does."""
        name = self.random.choice("abc")
        data = Path("source", name).read_bytes() + self.random.randbytes(10)
        age_ns = self.random.choice([0, 1000 * SECOND_NS])
        mtime_ns = os.stat(f"source/{name}").st_mtime_ns - age_ns
        self.log.append(f"edit {name}, {age_ns} ns older")
        for directory in "source", "p/daily.0":
            self.replace(f"{directory}/{name}", data, mtime_ns)
        return f"p/daily.0/{name}"

    def run(self):
        self.create("p/stays")
        self.set_up()
        update = ["update", "--max-changes=100%", "-amd5", "S", "p"]
        self.ckcheck(*update)
        for night in range(1, NIGHTS + 1):
            self.log.append(f"--- day {night}")
            self.rsnapshot()
            edited = {self.edit_doubtfully()} if self.random.random() < 0.5 else set()
            failed = names_with(self.ckcheck(*update, "--delete"), "FAILED", "MISSING")
            require(failed <= edited, f"false alarm: {sorted(failed - edited)}")
            if failed:
                self.ckcheck(*update, "--delete", f"--accept={failed.pop()}")
            require(read_manifest() == read_tree(), "the manifest does not describe the tree")


class Manifests(Routine):
    """Ordinary work and damage, while another program changes the manifest. The model requires:

    - damage is never recorded, and the good checksum stays;
    - a run reports every damaged file that it can know of, and no other file;
    - status fails from the report of a damaged file until its restore.
    """

    def __init__(self, seed):
        super().__init__(seed)
        self.saved = []  # each version of the manifest that an update has left
        self.recorded = {}  # the last of them, by name
        self.is_reported = False
        self.names = 0

    def write(self, name, data, mtime_ns=None):
        """Use the real clock, because a line without a record has the mtime of its manifest."""
        super().write(name, data, time.time_ns() if mtime_ns is None else mtime_ns)

    def write_manifest(self, lines):
        if lines:
            self.write("S", "".join(line + "\n" for line in lines).encode())

    def truncate(self):
        lines = Path("S").read_text().splitlines()
        self.write_manifest(lines[: self.random.randrange(len(lines))])

    def drop_lines(self):
        lines = Path("S").read_text().splitlines()
        self.write_manifest([line for line in lines if self.random.random() < 0.5])

    def revert(self):
        Path("S").write_bytes(self.random.choice(self.saved))
        os.utime("S", ns=(SECOND_NS + len(self.log), SECOND_NS + len(self.log)))

    def convert(self):
        self.write_manifest([line + "\r" for line in Path("S").read_text().splitlines()])

    def regenerate(self):
        self.write_manifest([f"{digest}  {name}" for name, digest in read_tree().items()])

    def pick(self):
        """Return a file that is recorded and intact, or a new one."""
        tree = read_tree()
        names = [name for name in tree if self.recorded.get(name) == tree[name]]
        return self.random.choice([name for name in names if name != "p/stays"] or [self.add()])

    def add(self):
        self.names += 1
        self.create(f"p/{self.names}")
        return f"p/{self.names}"

    def edit(self):
        name = self.pick()
        self.write(name, Path(name).read_bytes() + b"edited")

    def delete(self):
        os.unlink(self.pick())

    def harm(self):
        name = self.pick()
        if name in self.recorded:
            self.damage_file(name)

    def rename(self):
        names = [name for name in read_tree() if name in self.recorded and name != "p/stays"]
        self.names += 1
        if names:
            os.rename(self.random.choice(names), f"p/{self.names}")

    def damaged(self):
        return {name for name, digest in read_tree().items() if digest in self.originals}

    def verify(self):
        failed = names_with(self.ckcheck("scrub", "-q", "S"), "FAILED")
        require(self.damaged() & self.recorded.keys() <= failed <= self.damaged(), "wrong scrub")
        self.is_reported |= bool(failed)

    def monitor(self):
        require(self.ckcheck("status", "S").returncode == 1 or not self.is_reported, "status is OK")

    def record(self):
        result = self.ckcheck("update", "--delete", "--max-changes=100%", "S", "p")
        self.saved.append(Path("S").read_bytes())
        self.recorded, tree = read_manifest(), read_tree()
        require(names_with(result, "FAILED") == self.damaged(), "the update is wrong")
        for name, digest in tree.items():
            good = self.originals.get(digest, digest)
            require(self.recorded.get(name) == good, f"{name} has the wrong checksum")
        require(self.damaged() or result.returncode == 0, "false alarm")
        self.is_reported = bool(self.damaged())
        if self.random.random() < 0.5:
            for name in sorted(self.damaged()):
                self.restore_from_backup(name, self.versions[self.recorded[name]])
            self.is_reported = False

    def run(self):
        self.create("p/stays")
        for _ in range(5):
            self.add()
        self.ckcheck("update", "-q", "-amd5", "S", "p")
        self.record()
        meddling = [self.truncate, self.drop_lines, self.revert, self.convert, self.regenerate]
        work = [self.add, self.edit, self.delete, self.harm, self.harm, self.rename]
        runs = [self.verify, self.monitor, self.record] * 2
        for action in self.random.choices(meddling + work + runs, k=3 * STEPS) + [self.record]:
            self.log.append(action.__name__)
            action()


class Rotations(Routine):
    LENGTH = 5

    def set_up(self):
        for number in reversed(range(self.LENGTH)):
            self.create(f"p/dump.{number}")
            self.create(f"p/log.{number}")

    def jobs(self):
        jobs = [self.rotate_dumps, self.append_to_log, self.rotate_logs]
        jobs = [job for job in jobs if self.random.random() < 0.7]
        return [self.empty_log] + jobs if self.has_damage and self.random.random() < 0.1 else jobs

    def rotate(self, prefix):
        for number in reversed(range(self.LENGTH - 1)):
            os.rename(f"{prefix}.{number}", f"{prefix}.{number + 1}")
        self.create(f"{prefix}.0")

    def rotate_dumps(self):
        self.rotate("p/dump")

    def rotate_logs(self):
        self.rotate("p/log")

    def append_to_log(self):
        self.write("p/log.0", Path("p/log.0").read_bytes() + self.random.randbytes(10))

    def empty_log(self):
        """Truncate the log, and let an update see that before the next line is written."""
        identity = Path("p/log.0").read_bytes()[:ID_BYTES]
        self.suspects.add(identity)
        self.failed.add("p/log.0")
        self.write("p/log.0", b"")
        self.update()
        self.write("p/log.0", identity + self.random.randbytes(10))


class Chains(Rotations):
    """Nightly rotations over a FAILED name. Besides Routine's rules, the model requires that:

    - only the name of the damaged file fails, and the newest name if the damage was found there;
    - accepting them records the whole chain, unless a damaged file has moved to the oldest name.
    """

    def run(self):
        prefix = self.random.choice(["p/dump", "p/log"])
        last = f"{prefix}.{self.LENGTH - 1}"
        self.create("p/stays")
        self.set_up()
        self.ckcheck("update", "-q", "-amd5", "S", "p")
        start = self.random.choice([0, 2, self.LENGTH - 1, self.LENGTH - 1])
        newest = {f"{prefix}.0"} if start == 0 else set()
        self.damage_file(f"{prefix}.{start}")
        self.scrub()
        for night in range(1, self.random.randint(1, 2 * self.LENGTH) + 1):
            failed = newest | {f"{prefix}.{min(start + night, self.LENGTH - 1)}"}
            self.failed |= failed
            if prefix == "p/log" and not newest:
                self.append_to_log()
            self.log.append(f"rotate {prefix}")
            self.rotate(prefix)
            require(self.update() == failed, "the failure has spread")
            if self.random.random() < 0.3:
                reported = names_with(self.ckcheck("scrub", "-q", "S"), "FAILED")
                require(reported == failed, "a scrub has spread the failure")
        is_listed = read_tree()[last] in read_manifest().values()
        if failed == {last} and is_listed and self.random.random() < 0.5:
            self.damage_file(last)
            require(self.update(f"--accept={last}") == {last}, "another name has failed")
        self.answer(failed)


class Photos(Routine):
    def set_up(self):
        # The owner edits the album either in the tree, or in a source that is copied to the tree.
        self.copy = self.random.choice([None, None, self.copy_in_place, self.copy_by_rename])
        self.album = "source" if self.copy else "p/album"
        os.mkdir("p/album")
        for number in range(6):
            self.create(f"{self.album}/{number:02}")
        if self.copy:
            self.copy()

    def jobs(self):
        edits = [self.swap, self.shuffle, self.cull, self.insert_new, self.insert_older]
        jobs = self.random.choices(edits, k=self.random.randint(1, 2))
        if self.copy:
            return jobs + [self.copy]
        # After a copy, only a matching checksum can identify a renumbered file.
        is_intact = not self.suspects and not self.failed
        return jobs + [self.change_inodes] if is_intact and len(jobs) == 1 else jobs

    def renumber(self, names):
        for number, name in enumerate(names):
            os.rename(name, f"{self.album}/temporary{number}")
        for number in range(len(names)):
            os.rename(f"{self.album}/temporary{number}", f"{self.album}/{number:02}")
        self.log.append("    the new order is " + " ".join(Path(name).name for name in names))

    def swap(self):
        names = files_in(self.album)
        first, second = self.random.sample(range(len(names)), 2)
        names[first], names[second] = names[second], names[first]
        self.renumber(names)

    def shuffle(self):
        names = files_in(self.album)
        self.random.shuffle(names)
        self.renumber(names)

    def cull(self):
        names = files_in(self.album)
        if len(names) > 3:
            os.unlink(names.pop(self.random.randrange(len(names))))
            self.renumber(names)

    def insert_new(self, mtime_ns=None):
        names = files_in(self.album)
        self.create(f"{self.album}/new", mtime_ns)
        names.insert(self.random.randrange(len(names)), f"{self.album}/new")
        self.renumber(names)

    def insert_older(self):
        self.insert_new(self.now_ns - self.random.randrange(10**4, 10**8) * SECOND_NS)

    def copy_in_place(self):
        self.rsync("source", "p/album", in_place=True)

    def copy_by_rename(self):
        self.rsync("source", "p/album")

    def change_inodes(self):
        """Give each photo a new inode, as a remount of exFAT or the unpacking of a tarball does."""
        for name in files_in("p/album"):
            self.replace(name, Path(name).read_bytes(), os.stat(name).st_mtime_ns)


KINDS = {
    kind.__name__.lower(): kind
    for kind in (Moves, Snapshots, Accepted, Manifests, Rotations, Chains, Photos)
}


def main():
    kind, first, count = KINDS[sys.argv[1]], int(sys.argv[2]), int(sys.argv[3])
    if subprocess.check_output(["stat", "-c", "%W", "."]).strip() == b"0":
        print("the file system has no birth times")
        return 77
    status = 0
    for seed in range(first, first + count):
        os.mkdir(f"seed{seed}")
        os.chdir(f"seed{seed}")
        history = kind(seed)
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

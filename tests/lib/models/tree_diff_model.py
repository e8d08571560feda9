"""Compares ckcheck diff with a model that knows the contents of two random directory trees.

Usage: tree_diff_model.py SEED ROUNDS, in a scratch directory.
"""
import os
import random
import shutil
import subprocess
import sys
from collections import Counter

NAMES = [b"a", b"a.b", b"-", b" x ", b"n\nl", b"t\tb", b"b\\s", b"\xff", b"\xc3\xa9", b"e\xcc\x81",
         b".hidden", b"SUMS.state"]
CONTENTS = [("file", data) for data in (b"", b"a", b"b", bytes(70001), bytes(70000) + b"1")]
CONTENTS += [("link", target) for target in (b"a", b"./a", b"..", b"/absent")]


def put(tree, content):
    """Store content under a random name, replacing whatever is in the way."""
    name = b"/".join(random.choices(NAMES, k=random.randint(1, 3)))
    for other in list(tree):
        if other.startswith(name + b"/") or name.startswith(other + b"/"):
            del tree[other]
    tree[name] = content


def write(root, tree):
    shutil.rmtree(root, ignore_errors=True)
    os.makedirs(root + b"/empty-" + root)
    for name, (kind, data) in tree.items():
        path = root + b"/" + name
        os.makedirs(os.path.dirname(path), exist_ok=True)
        if kind == "link":
            os.symlink(data, path)
            continue
        with open(path, "wb") as file:
            file.write(data)
        os.chmod(path, random.choice([0o400, 0o755]))
        os.utime(path, (0, random.choice([0, 1000])))


def unescape(field):
    return field.decode("unicode_escape").encode("latin-1")


def check(old, new):
    operands = [random.choice(["%s", "./%s/", "%s//", "%s/.", "A/../%s"]) % root for root in "AB"]
    run = subprocess.run(["ckcheck", "diff", *operands], capture_output=True, check=False)
    state = (old.keys(), new.keys(), run)
    assert run.returncode == (1 if old != new else 0 if old else 66), state
    rows = {b"CHANGED": [], b"MISSING": [], b"NEW": []}
    moves = 0
    for line in run.stdout.splitlines():
        verdict, *names = map(unescape, line.split(b"\t"))
        if verdict == b"MOVED":
            assert new[names[0]] == old[names[1]], state
            rows[b"MISSING"].append(names[1])
            verdict = b"NEW"
            moves += 1
        rows[verdict].append(names[0])
    gone, added = old.keys() - new.keys(), new.keys() - old.keys()
    changed = [name for name in old.keys() & new.keys() if old[name] != new[name]]
    assert list(map(sorted, rows.values())) == list(map(sorted, (changed, gone, added))), state
    pairs = Counter(map(old.get, gone)) & Counter(map(new.get, added))
    assert moves == sum(pairs.values()), state


def main():
    print("seed", sys.argv[1])
    random.seed(sys.argv[1])
    for _ in range(int(sys.argv[2])):
        old = {}
        for _ in range(random.randrange(10)):
            put(old, random.choice(CONTENTS))
        new = dict(old)
        for _ in range(random.randrange(4)):
            action = random.choice(["add", "edit", "move", "remove"]) if new else "add"
            name = random.choice(list(new)) if new else None
            if action == "edit":
                new[name] = random.choice(CONTENTS)
            elif action == "remove":
                del new[name]
            else:
                put(new, new.pop(name) if action == "move" else random.choice(CONTENTS))
        write(b"A", old)
        write(b"B", new)
        check(old, new)


main()

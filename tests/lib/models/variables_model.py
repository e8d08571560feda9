#!/usr/bin/env python3
"""Checks the invariant of bin/once/call/call.c with random calls of `once KEY`.

    variables_model.py SEED CASES

Each case is a history of one key, whose command has steps or has none. The calls vary in their
variables, command line, failures, --diverge, --on-crash and --retries. The command logs each of its
attempts to a file, and the model keeps the attempts that bind the key. A call must exit with
status 122 and run nothing if, and only if, it disagrees with one of those attempts.

The model creates its files in the current directory.
"""
import collections
import os
import random
import subprocess
import sys

CALLS = 12
COMPARED = ("DB", "JOB")
IGNORED = ("API_TOKEN", "ONCE_EXTRA", "UNNAMED")
VALUES = (None, "", "a", "b")  # None: the variable is unset
TEXT = ': "${DB-} ${JOB-} ${API_TOKEN-} ${ONCE_EXTRA-}"; . ./script'

# $END selects how an attempt ends. The steps name no variable, so only the key compares any.
PLAIN = """
echo attempt >>log
case $END in early | fail) exit 1 ;; crash) exit 255 ;; esac
"""
RUNBOOK = """
echo attempt >>log
[ "$END" != early ] || exit 1
once step first -- true
once step second --on-crash rerun -- sh plain
"""

Call = collections.namedtuple("Call", "text values excused on_crash retries end")


class Key:
    """What the model knows about a key, from the log and from the ends that it has chosen."""

    def __init__(self):
        self.attempts = []  # the calls whose attempts bind the key
        self.has_steps = self.is_done = self.has_crashed = self.has_ever_crashed = False

    def disagrees(self, call):
        compared = [name for name in COMPARED if name not in call.excused]
        return any(earlier.text != call.text or
                   any(earlier.values[name] != call.values[name] for name in compared)
                   for earlier in self.attempts)

    def advance(self, call, is_runbook):
        """Apply a call. Return its name, its exit status, and whether it runs the command."""
        if self.disagrees(call):
            return "refused", 122, False
        if self.is_done:
            return "replayed", 0, False
        if self.has_crashed and call.on_crash is None:
            return "in doubt", 120, False
        if self.has_crashed and call.on_crash == "ask:true":
            self.is_done = True
            return "confirmed", 0, False
        self.attempts.append(call)
        self.has_steps |= is_runbook and call.end != "early"
        self.is_done = call.end == "ok"
        self.has_crashed = call.end == "crash" and not self.has_steps
        self.has_ever_crashed |= self.has_crashed
        if call.end in ("early", "fail") and not self.has_steps and not self.has_ever_crashed:
            self.attempts = []  # an ordinary failure frees the key
        return "ran", {"ok": 0, "early": 1, "fail": 1, "crash": 120}[call.end], True


def random_call(rng, usual):
    values = {name: usual[name] if rng.random() < 0.75 else rng.choice(VALUES) for name in COMPARED}
    values.update((name, rng.choice(VALUES)) for name in IGNORED)
    return Call(text=TEXT if rng.random() < 0.95 else TEXT + " ",
                values=values,
                excused=[name for name in COMPARED if rng.random() < 0.4],
                on_crash=rng.choice((None, "rerun", "rerun", "ask:true", "ask:false")),
                retries=rng.random() < 0.2,
                end=rng.choice(("ok", "early", "fail", "fail", "crash", "crash")))


def once(*args, **variables):
    environment = dict(os.environ, HOLDFAST_STORE=f"local:{os.getcwd()}/store.db", **variables)
    environment = {name: value for name, value in environment.items() if value is not None}
    return subprocess.run(("once",) + args, env=environment, stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)


def perform(name, call):
    """Return the completed process, and whether it has run the command."""
    options = ["--no-sync"] + [f"--diverge={variable}=" for variable in call.excused]
    if call.on_crash is not None:
        options += ["--on-crash", call.on_crash]
    if call.retries:
        options += ["--retries", "1", "--retry-delay", "0"]
    write("log", "")
    process = once(*options, name, "-c", call.text, END=call.end, **call.values)
    return process, os.path.getsize("log") > 0


def write(path, text):
    with open(path, "w", encoding="ascii") as file:
        file.write(text)


def check_history(rng, name, is_runbook, counts):
    usual = {variable: rng.choice(VALUES) for variable in COMPARED}
    key, history = Key(), []
    write("script", RUNBOOK if is_runbook else PLAIN)
    for _ in range(CALLS):
        if key.is_done and rng.random() < 0.2:
            once("forget", name).check_returncode()
            key, history = Key(), history + ["forget"]
        call = random_call(rng, usual)
        history.append(call)
        outcome, status, must_run = key.advance(call, is_runbook)
        process, has_run = perform(name, call)
        if (process.returncode, has_run) != (status, must_run):
            print(*history, process.stdout, sep="\n")
            sys.exit(f"{name}: expected status {status} ({outcome}), "
                     f"but got {process.returncode}, with has_run={has_run}")
        counts[outcome] += 1


def main():
    seed, cases = int(sys.argv[1]), int(sys.argv[2])
    counts = collections.Counter()
    print("seed", seed)
    write("plain", PLAIN)
    for case in range(cases):
        is_runbook = case % 2 == 1
        name = f"{'runbook' if is_runbook else 'plain'}-{case}"
        check_history(random.Random(f"{seed} {case}"), name, is_runbook, counts)
    print(dict(counts))


main()

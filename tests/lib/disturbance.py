"""Runs one call of a tool, and sends it a signal or takes away its output at a chosen point.

A point is the Nth system call of one kind in the tool's main thread, such as "fsync#2", or WAIT,
the time at which the tool waits for something that does not happen. The tool runs under ptrace(2)
until the point, and freely afterward. Only x86-64 is supported.
"""

import collections
import contextlib
import ctypes
import dataclasses
import fcntl
import os
import re
import shlex
import signal
import subprocess
import termios
import time
from pathlib import Path
from signal import SIGCHLD, SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGTRAP

HANG_SECONDS = 60
WAIT = "wait"
# The delay lets a tool get from its first pause to its long wait. If the host is slow, the signal
# arrives earlier, where the same rules hold.
SETTLE_SECONDS = 0.1

LIBC = ctypes.CDLL(None)
LIBC.ptrace.argtypes = [ctypes.c_long] * 4
TRACEME, PEEKUSER, DETACH, SYSCALL, SETOPTIONS = 0, 3, 17, 24, 0x4200
TRACESYSGOOD, TRACEEXEC, ORIG_RAX_OFFSET = 0x1, 0x10, 15 * 8
# The system calls that are points. Variants of one call share a name.
KINDS = {number: kind for kind, numbers in {
    "read": (0, 19), "write": (1, 18, 20), "open": (2, 257, 437), "close": (3,),
    "sigaction": (13,), "sigmask": (14,), "signalfd": (289,), "kill": (62, 424),
    "connect": (42,), "send": (44, 46), "receive": (45, 47), "fork": (56, 57, 58, 435),
    "lock": (72, 73), "fsync": (74, 75), "rename": (82, 86, 264, 265, 316), "mkdir": (83, 258),
    "unlink": (84, 87, 263), "pause": (7, 23, 35, 61, 128, 230, 232, 247, 270, 271, 281, 441),
}.items() for number in numbers}


@dataclasses.dataclass(frozen=True)
class Mode:
    """What happens to the call. An output is "" if it works, or else "pipe", "tty" or "full"."""

    signal: int = 0
    to_group: bool = False
    stdout: str = ""
    stderr: str = ""
    has_point: bool = True  # otherwise, the outputs are dead from the start

    is_hangup = property(lambda self: self.stderr == "tty")  # the kernel then sends SIGHUP
    cancels = property(lambda self: self.signal != 0 or self.is_hangup)


def eventually(condition):
    """Wait until the condition is true. Return False if that takes so long that it is a hang."""
    deadline = time.monotonic() + HANG_SECONDS
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(0.005)
    return True


def list_children(pid):
    return set(map(int, Path(f"/proc/{pid}/task/{pid}/children").read_text().split()))


class Disturbance:
    """One call of a case. The class Case in cancel_sweep.py describes what a case provides."""

    def __init__(self, case, mode, point):
        self.case, self.mode, self.point = case, mode, point
        self.points = []  # those that the tool has reached
        self.readers = {}  # the other ends of the tool's descriptors 1 and 2
        self.outputs = {1: "", 2: ""}
        self.has_fired = self.has_hung = False
        self.had_children = False  # at the point, the tool had not yet reaped all its children
        self.process = None

    def open_output(self, number, kind):
        if kind == "full":
            return os.open("/dev/full", os.O_WRONLY)
        self.readers[number], writer = os.openpty() if kind == "tty" else os.pipe()
        os.set_blocking(self.readers[number], False)
        return writer

    def close_reader(self, number):
        """Save what the tool has written to this descriptor so far, and stop reading."""
        if number in self.readers:
            with contextlib.suppress(OSError):  # there is nothing to read
                self.outputs[number] = os.read(self.readers[number], 65536).decode("latin-1")
            os.close(self.readers.pop(number))

    def kill_outputs(self):
        for number, kind in (1, self.mode.stdout), (2, self.mode.stderr):
            if kind:
                self.close_reader(number)

    def prepare_child(self):
        for number in SIGINT, SIGHUP, SIGTERM, SIGQUIT:
            signal.signal(number, signal.SIG_DFL)  # a background job ignores some of them
        if self.mode.is_hangup:
            fcntl.ioctl(2, termios.TIOCSCTTY, 0)
        LIBC.ptrace(TRACEME, 0, 0, 0)

    def start(self):
        stdout = self.open_output(1, self.mode.stdout)
        stderr = os.dup(stdout) if self.mode.is_hangup else self.open_output(2, self.mode.stderr)
        if not self.mode.has_point:
            self.kill_outputs()
        with open(self.case.input) as stdin:
            self.process = subprocess.Popen(
                shlex.split(self.case.command), stdin=stdin, stdout=stdout, stderr=stderr,
                start_new_session=True, preexec_fn=self.prepare_child)
        os.close(stdout)
        os.close(stderr)

    def fire(self):
        pid, self.has_fired = self.process.pid, True
        if self.mode.cancels:
            self.case.note_signal()
        self.had_children = bool(list_children(pid))
        if self.mode.signal:
            os.kill(-pid if self.mode.to_group else pid, self.mode.signal)
        self.kill_outputs()

    def record_call(self, counts):
        """Record the system call that the tool is entering, and fire if that is the point."""
        kind = KINDS.get(LIBC.ptrace(PEEKUSER, self.process.pid, ORIG_RAX_OFFSET, 0))
        if kind:
            counts[kind] += 1
            self.points.append(f"{kind}#{counts[kind]}")
            if self.points[-1] == self.point:
                self.fire()

    def trace(self):
        """Trace the tool until it has been disturbed, has ended, or hangs."""
        pid, counts, is_entry = self.process.pid, collections.Counter(), True
        deadline, settled_at = time.monotonic() + HANG_SECONDS, None
        os.waitpid(pid, 0)
        LIBC.ptrace(SETOPTIONS, pid, 0, TRACESYSGOOD | TRACEEXEC)
        LIBC.ptrace(SYSCALL, pid, 0, 0)
        while time.monotonic() < deadline:
            found, status = os.waitpid(pid, os.WNOHANG)
            if found and not os.WIFSTOPPED(status):
                self.process.returncode = os.waitstatus_to_exitcode(status)
                return
            if found:
                stop = os.WSTOPSIG(status)
                if stop == SIGTRAP | 0x80 and not self.has_fired:
                    if is_entry:
                        self.record_call(counts)
                    is_entry = not is_entry
                forwarded = 0 if stop & 0x7F == SIGTRAP else stop
                LIBC.ptrace(DETACH if self.has_fired else SYSCALL, pid, 0, forwarded)
                if self.has_fired:
                    return
            elif self.has_fired or not self.case.is_waiting(self.points):
                signal.sigtimedwait([SIGCHLD], 0.02)
            elif settled_at is None:
                settled_at = time.monotonic() + SETTLE_SECONDS
            elif time.monotonic() < settled_at:
                signal.sigtimedwait([SIGCHLD], 0.02)
            else:
                self.point = WAIT  # the tool would not get any further
                self.fire()
                os.kill(pid, SIGCHLD)  # only a tracee that has stopped can be detached
        self.has_hung = True

    def is_idle(self):
        """Return whether the tool has ended, or has read its signal and is asleep again."""
        if self.process.poll() is not None:
            return True
        status = Path(f"/proc/{self.process.pid}/status").read_text()
        pending = int(re.search(r"ShdPnd:\t(\w+)", status)[1], 16)
        return "State:\tS" in status and not pending & 1 << self.mode.signal - 1

    def run(self):
        """Return the result as subprocess.run does. Its returncode is negative after a signal."""
        self.start()
        signal.pthread_sigmask(signal.SIG_BLOCK, [SIGCHLD])
        self.trace()
        signal.pthread_sigmask(signal.SIG_UNBLOCK, [SIGCHLD])
        if not self.mode.cancels:
            self.case.release()
        elif self.mode in self.case.patient_modes:
            eventually(self.is_idle)
            self.case.release()
        if self.has_hung or not eventually(lambda: self.process.poll() is not None):
            self.has_hung = True
            self.process.kill()
            self.process.wait()
        self.close_reader(1)
        self.close_reader(2)
        return subprocess.CompletedProcess(self.case.command, self.process.returncode,
                                           self.outputs[1], self.outputs[2])

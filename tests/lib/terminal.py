"""Runs a command as the session leader of a pseudo-terminal, as sshd or a terminal emulator does.

    terminal.py COMMAND [ARG...]

SIGUSR1 to this program types Ctrl-C, and SIGUSR2 closes the terminal. The file `leader` gets the
command's process ID, and `ending` finally gets "exit STATUS" or "signal NAME". What the command
writes to the terminal is copied to standard output.
"""

import os
import pty
import signal
import sys


def hang_up(*_):
    # Unlike close, this leaves the interrupted read a descriptor, on which it finds the end.
    os.dup2(os.open(os.devnull, os.O_RDWR), master)


controls = {signal.SIGUSR1, signal.SIGUSR2}
signal.pthread_sigmask(signal.SIG_BLOCK, controls)
pid, master = pty.fork()
if pid == 0:
    signal.pthread_sigmask(signal.SIG_SETMASK, [])
    with open("leader", "w") as file:
        print(os.getpid(), file=file)
    os.execvp("env", ["env", "--default-signal", *sys.argv[1:]])
signal.signal(signal.SIGUSR1, lambda *_: os.write(master, b"\x03"))
signal.signal(signal.SIGUSR2, hang_up)
signal.signal(signal.SIGTERM, lambda *_: os.killpg(pid, signal.SIGKILL))
signal.pthread_sigmask(signal.SIG_UNBLOCK, controls)
try:
    while text := os.read(master, 4096):
        os.write(1, text)
except OSError:  # the last process has closed the terminal
    pass
status = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
with open("ending", "w") as file:
    print(f"exit {status}" if status >= 0 else f"signal {signal.Signals(-status).name}", file=file)

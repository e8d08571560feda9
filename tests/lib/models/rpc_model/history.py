"""What the clients asked for, what they were told, and what really happened.

Clients, faults and commands all append to the file `history`. A position in that file is the only
clock of the model, so no invariant depends on the speed of the host.
"""

import dataclasses
import enum
import itertools
import math
import os
import threading

FAILURE_STATUS = 3
TRUNCATED_STATUS = 74  # the command succeeded, but its output is incomplete or mixed
# A resumed fleet reports this for a failed host if --max-failures prevents another attempt.
NOT_RETRIED_REASON = "the earlier call with this key did not succeed"


class Claim(enum.Enum):
    """What a response promises."""
    COMPLETED = "the command ran to completion on this host"
    NOT_RUN = "this attempt did not start the command, and never will"
    STOPPED = "the command was terminated or never started"
    UNKNOWN = "the command may have run"
    ACCEPTED = "the job is durable, and will run unless it has already"
    WITHDRAWN = "the job was refused because its credential was revoked"
    NOTHING = "the client was interrupted, or could not ask"
    INVALID = "the manuals do not allow this response"


@dataclasses.dataclass(eq=False)
class Request:
    """A piece of work. Unless its method is idempotent, it must run at most once on each host."""
    name: str
    method: str
    seconds: float
    lines: int
    padding: int
    on_sigterm: str  # die, ignore, or linger: clean up for a moment, and then fail
    failing_hosts: str
    key: str
    secret_file: str = None  # a credential that will be revoked, instead of the permanent ones
    may_lose_output: bool = False  # the server has no room for it

    @property
    def argument(self):
        return f"{self.name}:{self.seconds}:{self.lines}:{self.on_sigterm}:{self.failing_hosts}"

    def input(self, attempt):
        """Return a JSON document whose first line tells the command which attempt started it."""
        return (f'{{"attempt": {attempt} ,\n"request": "{self.argument}", '
                f'"padding": "{"x" * self.padding}"}}\n').encode()

    def output(self, run):
        """Return the standard output of a run. It begins and ends with the run's process ID."""
        numbers = "".join(f"{number + 1}\n" for number in range(self.lines))
        return (f"{run.host} {self.name} {run.attempt} {run.pid}\n".encode() +
                self.input(run.attempt).partition(b"\n")[2] + f"{numbers}end {run.pid}\n".encode())

    def errors(self, host):
        return f"{host} {self.name}\n".encode()

    def status(self, host):
        return FAILURE_STATUS if host in self.failing_hosts else 0


@dataclasses.dataclass(eq=False)
class Attempt:
    """One exchange with one host about a request. Fields that a response lacks are None."""
    number: int  # identifies the input, so all attempts with one key repeat it
    verb: str
    request: Request
    host: str
    begin: int
    end: float = math.inf
    claim: Claim = Claim.NOTHING
    is_disruptive: bool = False  # the client had a short timeout, was signaled, or canceled the job
    needs_cause: bool = True  # only a fault can excuse a result other than completion
    status: int = None
    output: bytes = None
    errors: bytes = None
    is_truncated: bool = False  # the client said that the output is incomplete or mixed
    job: str = None


@dataclasses.dataclass
class FleetRun:
    """One invocation of rpc fleet that was not interrupted. A limit of 0 means none."""
    attempts: list  # one for each host, in the order of the hosts file
    window: int
    batch: int
    max_failures: int
    status: int
    results: dict  # the JSON object of each host, by name
    summary: dict  # the number of hosts in each state
    retry: list  # the names of the hosts in the retry file
    is_keyed: bool
    is_resumed: bool


@dataclasses.dataclass
class Fault:
    kind: str  # server, runner, command, connection or capacity
    host: str
    victim: str  # the name of the only request that it can affect, or None
    begin: int
    end: float = math.inf


@dataclasses.dataclass
class Revocation:
    kind: str  # reload or restart
    queued: list  # the requests whose jobs were waiting with the revoked credential


@dataclasses.dataclass
class Run:
    """One execution of the command, as the command itself recorded it."""
    pid: int
    host: str
    name: str
    started: int
    attempt: int = None
    finished: int = None
    is_truncated: bool = False


class History:
    def __init__(self):
        self.fd = os.open("history", os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o644)
        self.lock = threading.Lock()
        self.numbers = itertools.count(1)
        self.attempts, self.faults, self.fleets = [], [], []
        self.revocations = []
        self.violations = []  # that a scenario has found itself: the request's name and a sentence
        self.known_runs, self.latest_runs, self.read_size = [], {}, 0

    def note(self, text):
        """Append a line, and return its time."""
        with self.lock:
            os.write(self.fd, f"{text}\n".encode())
            return os.lseek(self.fd, 0, os.SEEK_CUR)

    def begin(self, verb, request, host, number=None):
        number = number or next(self.numbers)
        time = self.note(f"begin {number} {host} {request.name} {verb} {request.method} "
                         f"{request.argument}")
        attempt = Attempt(number, verb, request, host, time)
        self.attempts.append(attempt)
        return attempt

    def end(self, attempt, claim, response):
        attempt.claim = claim
        attempt.end = self.note(f"end {attempt.number} {attempt.host} {attempt.request.name} "
                                f"{attempt.verb} {claim.name} {response!r:.400}")

    def begin_fault(self, kind, host, victim):
        fault = Fault(kind, host, victim, self.note(f"fault {kind} {host} {victim or '-'} begins"))
        self.faults.append(fault)
        return fault

    def end_fault(self, fault):
        fault.end = self.note(f"fault {fault.kind} {fault.host} {fault.victim or '-'} ends")

    def runs(self):
        """Return all runs so far, in the order in which they started."""
        with self.lock, open("history", "rb") as file:
            file.seek(self.read_size)
            for line in file:
                if not line.endswith(b"\n"):
                    break
                self.read_size += len(line)
                if line.startswith(b"run "):
                    self.add_event(*line.decode().split()[1:])
            return list(self.known_runs)

    def add_event(self, pid, host, name, event, attempt=None):
        if event == "started":
            self.latest_runs[pid] = Run(int(pid), host, name, self.read_size)
            self.known_runs.append(self.latest_runs[pid])
        elif event == "read":
            self.latest_runs[pid].attempt = int(attempt)
        elif event == "truncated":
            self.latest_runs[pid].is_truncated = True
        else:
            self.latest_runs[pid].finished = self.read_size

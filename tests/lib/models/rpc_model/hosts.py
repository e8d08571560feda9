"""Real servers behind proxies, and the faults that can strike them."""

import contextlib
import ctypes
import fcntl
import os
import re
import select
import signal
import socket
import subprocess
import threading
import time

import background

RECORD = os.path.join(os.path.dirname(os.path.abspath(__file__)), "record")
WEBHOOK_SECRET = "a-secret-that-only-the-model-and-the-servers-know"
PR_SET_CHILD_SUBREAPER = 36

# Only a hang takes this long.
PATIENCE_SECONDS = 120

CONFIG = """\
listen = 127.0.0.1:{port}
listen = unix:{name}.socket
hook-listen = 127.0.0.1:{hook_port}
state-dir = {directory}/{name}.state
key-file = {directory}/key
key-file = {directory}/{name}.secret
slots = 32
queue = 1000
per-peer = 1000
{settings}"""
METHOD = """\
[method {method}]
command = "{record}" {name}
directory = {directory}
allow = any
argument = request matches [a-z0-9:.]+
webhook = github {directory}/webhook.secret
webhook = bearer {directory}/webhook.secret
webhook = github {directory}/{name}.secret
webhook = bearer {directory}/{name}.secret
{setting}
"""
METHODS = {"work": "", "serial": "concurrency = 1", "stream": "webhook-reply = output",
           "gated": "concurrency = 1", "idempotent": "idempotent = yes"}


def free_port():
    return int(subprocess.check_output([os.environ["HOLDFAST_BUILD"] + "/tests/lib/free_port"]))


def write_private(path, text):
    with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w") as file:
        file.write(text)


def wait_until(condition, description):
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not condition():
        if time.monotonic() > deadline:
            raise RuntimeError(f"timed out waiting until {description}")
        time.sleep(0.005)


def close_gate(request):
    """Keep the command of a request from finishing until the returned file is closed."""
    gate = open(f"{request.name}.gate", "w")
    fcntl.flock(gate, fcntl.LOCK_EX)
    return gate


def adopt_orphans():
    """Make the processes of killed servers our children, so that they can be found and stopped."""
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)


def lineage(pid):
    """Return a live descendant and its ancestors below this process, or [] for any other PID."""
    pids = []
    while pid != os.getpid():
        try:
            with open(f"/proc/{pid}/stat") as file:
                state, parent = file.read().rpartition(")")[2].split()[:2]
        except (OSError, ValueError):
            return []
        if state == "Z":
            return []
        pids.append(pid)
        pid = int(parent)
    return pids


def descendants():
    return [int(name) for name in os.listdir("/proc") if name.isdigit() and lineage(int(name))]


def request_of(pid):
    """Return the name of the request in the command line of a process, or None."""
    with contextlib.suppress(OSError), open(f"/proc/{pid}/cmdline") as file:
        if found := re.search(r"\0([\w.]+):[\d.]+:\d+:\w+:\w*\0$", file.read()):
            return found[1]
    return None


def kill(pid):
    with contextlib.suppress(ProcessLookupError):
        os.kill(pid, signal.SIGKILL)


class Proxy:
    """Forwards TCP connections to a port, and cuts some of them."""

    def __init__(self, host, port):
        self.host, self.server_port = host, port
        self.cuts = []
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        background.start(self.accept)

    def cut_next(self, is_reply, passed_chunks, failed_retries=0):
        """Cut the next connection after this many chunks from one side, and then some at once."""
        self.cuts += [(False, 0)] * failed_retries + [(is_reply, passed_chunks)]

    def accept(self):
        while True:
            client, _ = self.listener.accept()
            cut = self.cuts.pop() if self.cuts else (None, None)
            background.start(self.serve, client, *cut)

    def serve(self, client, is_reply, passed_chunks):
        with client, contextlib.suppress(OSError), socket.socket() as server:
            server.connect(("127.0.0.1", self.server_port))
            replies = background.start(self.copy, server, client,
                                       passed_chunks if is_reply else None)
            self.copy(client, server, None if is_reply else passed_chunks)
            replies.join()

    def copy(self, source, target, passed_chunks):
        with contextlib.suppress(OSError):
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(1 << 16):
                if passed_chunks == 0:
                    self.cut(source, target)
                    return
                passed_chunks = passed_chunks and passed_chunks - 1
                target.sendall(data)
        with contextlib.suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)

    def cut(self, *sockets):
        with self.host.fault("connection"):
            for end in sockets:
                with contextlib.suppress(OSError):
                    end.shutdown(socket.SHUT_RDWR)


class Host:
    def __init__(self, name, history, settings="", variables=None):
        self.name, self.history = name, history
        self.variables = variables or {}  # added to the environment of the next server
        self.lock = threading.RLock()  # excludes faults that kill the server or a runner
        self.server = None
        self.secret_file = f"{name}.secret"
        self.replace_secret()
        values = {"name": name, "directory": os.getcwd(), "record": RECORD, "settings": settings,
                  "port": free_port(), "hook_port": free_port()}
        write_private(f"{name}.conf", CONFIG.format(**values) + "".join(
            METHOD.format(method=method, setting=setting, **values)
            for method, setting in METHODS.items()))
        self.proxy = Proxy(self, values["port"])
        self.hook_proxy = Proxy(self, values["hook_port"])
        self.address = f"127.0.0.1:{self.proxy.port}"
        self.admin_address = f"unix:{name}.socket"
        self.start()

    def start(self):
        reader, writer = os.pipe()
        with open(f"{self.name}.log", "ab") as log, open(reader, "rb") as ready:
            self.server = subprocess.Popen(
                ["rpc", "serve", "--config", f"{self.name}.conf", "--ready-fd", str(writer)],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, pass_fds=[writer],
                env=os.environ | self.variables)
            os.close(writer)
            if not select.select([ready], [], [], PATIENCE_SECONDS)[0] or not ready.readline():
                raise RuntimeError(f"server {self.name} did not start: see {self.name}.log")

    @contextlib.contextmanager
    def fault(self, kind, victim=None):
        fault = self.history.begin_fault(kind, self.name, victim)
        yield
        self.history.end_fault(fault)

    def check_alive(self):
        if self.server.poll() is not None:
            raise RuntimeError(f"server {self.name} exited with status {self.server.returncode}")

    def restart(self, signal_number, while_down):
        with self.lock, self.fault("server"):
            self.check_alive()
            self.server.send_signal(signal_number)
            while_down()
            self.server.wait()
            self.start()

    def replace_secret(self):
        """Replace the revocable secret, which is a key, a token and a webhook secret at once."""
        write_private(self.secret_file, os.urandom(32).hex())

    def reload_count(self):
        with open(f"{self.name}.log", "rb") as log:
            return log.read().count(b"config: reloaded")

    def reload(self):
        """Reload the configuration. This is not a fault, so it excuses no failure."""
        count = self.reload_count()
        self.server.send_signal(signal.SIGHUP)
        wait_until(lambda: self.reload_count() > count, f"server {self.name} has reloaded")

    def kill_runner(self, run, rng, is_outermost=False):
        """Kill the runner of a run. Without a run, kill any child of the server."""
        with self.lock:
            if run:
                runners = [pid for pid in lineage(run.pid)[1:] if pid != self.server.pid]
            else:
                runners = [pid for pid in descendants() if lineage(pid)[1:] == [self.server.pid]]
            if runners:
                pid = runners[-1] if is_outermost else rng.choice(runners)
                with self.fault("runner", request_of(pid)):
                    kill(pid)

    def kill_command(self, run):
        if lineage(run.pid) and request_of(run.pid) == run.name:  # PIDs are reused in long runs
            with self.fault("command", run.name):
                kill(run.pid)

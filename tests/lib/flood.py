"""Usage: flood.py PID PROBE-PORT CLIENTS PORT|PATH PROTOCOL [ARGUMENT...]

Floods one listener of a daemon on this host with a bounded number of valid requests, which
flood_requests.py builds. The clients never wait for an answer, and every second client reads none.
Meanwhile, another client sends one HTTP request after another to PROBE-PORT; these are the probes.

Fails if the daemon dies, answers none of the flood's requests, or exceeds one of the limits below.
All times are CPU time of the daemon's main thread, so a crowded host cannot cause a failure. The
daemon must run in the current directory, with preload/iteration_clock.c.
"""
import contextlib
import os
import pathlib
import re
import select
import signal
import socket
import struct
import sys
import time

from flood_requests import PROTOCOLS

IS_RELEASE = os.environ["HOLDFAST_MODE"] == "release"
SLOWDOWN = 1 if IS_RELEASE else 10

ITERATION_MS_MAX = 100 * SLOWDOWN  # for which timers and members wait
PROBE_MS_MAX = 1000 * SLOWDOWN  # a probe may wait for one turn of every client
GROWTH_MIB_MAX = 128 + 32  # the budget for requests, and the buffers of the connections

# The flood lasts for FLOOD_MS, or for PROBES_MAX probes if it keeps the daemon less busy.
FLOOD_MS, PROBES_MIN, PROBES_MAX = 250, 3, 200
TIMEOUT_SECONDS = 120  # of real time, for a daemon that hangs without using the CPU


class Daemon:
    def __init__(self, pid):
        self.pid = pid
        self.iterations = open("iterations")
        self.initial_mib = self.memory_mib("VmRSS")

    def cpu_ms(self):
        stat = pathlib.Path(f"/proc/{self.pid}/task/{self.pid}/stat").read_text()
        user, system = stat.rpartition(")")[2].split()[11:13]
        return (int(user) + int(system)) * 1000 // os.sysconf("SC_CLK_TCK")

    def memory_mib(self, field):
        status = pathlib.Path(f"/proc/{self.pid}/status").read_text()
        return int(re.search(field + r":\s*(\d+)", status)[1]) >> 10

    @contextlib.contextmanager
    def stopped(self):
        os.kill(self.pid, signal.SIGSTOP)
        try:
            yield
        finally:
            os.kill(self.pid, signal.SIGCONT)


class Client:
    """One connection of the flood. The daemon may close it, as it does at its limits."""

    def __init__(self, address, protocol, is_reader):
        self.protocol, self.is_reader = protocol, is_reader
        self.unsent = memoryview(protocol.requests)
        self.received = b""  # only the end is kept
        self.is_answered = False
        if address.isdigit():
            kind = socket.SOCK_DGRAM if protocol.datagram_bytes else socket.SOCK_STREAM
            self.sock = socket.socket(type=kind)
            self.sock.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 256 << 10)
            address = ("127.0.0.1", int(address))
        else:
            self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(TIMEOUT_SECONDS)
        self.sock.connect(address)
        with contextlib.suppress(ConnectionError):
            protocol.greet(self.sock)
        self.sock.setblocking(False)

    def send(self, datagrams):
        """Send as much as the socket accepts, or this number of datagrams."""
        size = self.protocol.datagram_bytes
        try:
            for _ in range(datagrams if size else 1):
                if self.unsent:
                    self.unsent = self.unsent[self.sock.send(self.unsent[:size or None]):]
            if self.protocol.ends_input and not self.unsent:
                self.sock.shutdown(socket.SHUT_WR)
        except BlockingIOError:
            pass
        except ConnectionError:
            self.unsent = b""

    def read(self):
        try:
            data = self.sock.recv(1 << 18)
        except BlockingIOError:
            return
        except ConnectionError:
            data = b""
        self.is_reader = data != b""
        if not self.is_answered:
            self.received = self.received[-256:] + data
            self.is_answered = re.search(self.protocol.answer, self.received, re.DOTALL) is not None

    def reset(self):
        self.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.sock.close()


class Flood:
    def __init__(self, daemon, probe_port):
        self.daemon, self.probe_port = daemon, probe_port
        self.clients = []
        self.deadline = time.monotonic() + TIMEOUT_SECONDS
        self.longest_probe_ms = 0

    def advance(self):
        if time.monotonic() > self.deadline:
            sys.exit("the daemon does not give the expected answers")
        for client in self.clients:
            if client.unsent:
                client.send(datagrams=max(1, 200 // len(self.clients)))
            if client.is_reader:
                client.read()

    def probe(self):
        """Continue the flood until a new client has been answered.

        The clock starts after the request is sent, and a reading counts only if the answer is
        missing afterwards. A delay of this process can therefore only shorten the measured time.
        """
        with socket.create_connection(("127.0.0.1", self.probe_port), TIMEOUT_SECONDS) as sock:
            sock.sendall(b"GET /livez HTTP/1.1\r\n\r\n")
            began_ms = self.daemon.cpu_ms()
            poll = select.poll()
            poll.register(sock, select.POLLIN)
            while True:
                self.advance()
                waited_ms = self.daemon.cpu_ms() - began_ms
                if poll.poll(10):
                    break
                self.longest_probe_ms = max(self.longest_probe_ms, waited_ms)
                if waited_ms > PROBE_MS_MAX:
                    sys.exit(f"another client has no answer after {waited_ms} ms of CPU time")
            reply = sock.recv(4096)
        if not re.match(rb"HTTP/1.1 (200|404) ", reply):  # not every listener has /livez
            sys.exit(f"another client was answered with {reply}")

    def run(self, count, address, protocol):
        def connect():
            self.clients = [Client(address, protocol, n % 2 == 0) for n in range(count)]

        # The daemon is stopped so that it finds all sockets full at once, on any host.
        if protocol.ends_input:  # each request is a connection
            with self.daemon.stopped():
                connect()
                self.advance()
        else:
            connect()
            with self.daemon.stopped():
                self.advance()
        end_ms = self.daemon.cpu_ms() + FLOOD_MS
        for probes in range(1, PROBES_MAX + 1):
            self.probe()
            if probes >= PROBES_MIN and self.daemon.cpu_ms() >= end_ms:
                break
        while protocol.must_arrive and any(client.unsent for client in self.clients):
            self.probe()
        while not any(client.is_answered for client in self.clients):
            if not any(client.is_reader for client in self.clients):
                sys.exit(f"the flood was refused: {self.clients[0].received}")
            self.probe()
        # The daemon must also survive the loss of clients whose requests are still waiting.
        while self.clients:
            self.clients.pop().reset()
        self.probe()


def main(pid, probe_port, count, address, name, *arguments):
    protocol = PROTOCOLS[name](*arguments)
    daemon = Daemon(int(pid))
    flood = Flood(daemon, int(probe_port))
    # The second answer shows that the iteration of the first has ended, and with it the start-up.
    flood.probe()
    flood.probe()
    daemon.iterations.read()
    flood.run(int(count), address, protocol)
    iteration_ms = max(map(int, daemon.iterations), default=0)
    growth_mib = daemon.memory_mib("VmHWM") - daemon.initial_mib
    print(f"longest iteration: {iteration_ms} ms, longest probe: {flood.longest_probe_ms} ms, "
          f"memory: +{growth_mib} MiB, CPU: {daemon.cpu_ms()} ms", flush=True)
    if iteration_ms > ITERATION_MS_MAX:
        sys.exit("the daemon's timers had to wait too long")
    if IS_RELEASE and growth_mib > GROWTH_MIB_MAX:  # a sanitizer keeps freed memory
        sys.exit("the daemon used too much memory")


if __name__ == "__main__":
    main(*sys.argv[1:])

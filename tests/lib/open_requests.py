#!/usr/bin/python3
"""Keep large requests open on a member of paxosd, and check what they cost the member.

open_requests.py hold PROTOCOL CASE HOST:PORT PID
    Open many requests of a case in HELD, one after another. Fail if the member's memory grows by
    more than the case allows, or if a watch gets no answer.
open_requests.py flood PROTOCOL CASE HOST:PORT PID
    Send one request with very many messages of a case in FLOODS, while another client keeps asking
    for the status. Fail if an answer is missing, or if the member spends more than half of the
    flood's CPU time while one request of the other client waits.

PROTOCOL is json or grpc.
"""
import base64
import select
import socket
import struct
import sys

from http2_client import DATA, HEADERS, RST_STREAM, SETTINGS, frame, headers

WINDOW_UPDATE, END_STREAM = 8, 1
MB = 1 << 20
REQUESTS = 250
PATHS = {
    "watch": ("/v3/watch", b"/etcdserverpb.Watch/Watch"),
    "keepalive": ("/v3/lease/keepalive", b"/etcdserverpb.Lease/LeaseKeepAlive"),
    "observe": ("/v3/election/observe", b"/v3electionpb.Election/Observe"),
    "campaign": ("/v3/election/campaign", b"/v3electionpb.Election/Campaign"),
    "lock": ("/v3/lock/lock", b"/v3lockpb.Lock/Lock"),
    "grant": ("/v3/lease/grant", None),
    "status": ("/v3/maintenance/status", None),
}


def field(number, data):
    """Encode a protobuf field of bytes. The length has three bytes, whatever its value."""
    size = len(data)
    return bytes([number << 3 | 2, size & 127 | 128, size >> 7 & 127 | 128, size >> 14]) + data


def quoted(data):
    return b'"' + base64.b64encode(data) + b'"'


def prefixed(message):
    return struct.pack(">BI", 0, len(message)) + message


class Json:
    """One request over HTTP/1.1."""

    def __init__(self, address, method, body, pipelined=b""):
        head = f"POST {PATHS[method][0]} HTTP/1.1\r\nContent-Length: {len(body)}\r\n\r\n"
        self.sock = socket.create_connection(address, timeout=120)
        self.sock.sendall(head.encode() + body + pipelined)
        self.answers = 0
        self.tail = b""

    def read(self):
        data = self.sock.recv(MB)
        if not data:
            raise ConnectionError("the member has closed the connection")
        self.answers += (self.tail + data).count(b'"header"')
        self.tail = (self.tail + data)[-7:]


class Grpc:
    """One call over HTTP/2, which sends its input as far as flow control allows."""

    def __init__(self, address, method, data):
        self.sock = socket.create_connection(address, timeout=120)
        self.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.sock.sendall(
            b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
            + frame(SETTINGS, 0, 0, struct.pack(">HI", 4, 1 << 30))
            + frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", 1 << 30))
            + headers(1, PATHS[method][1])
        )
        self.unsent = memoryview(data)
        self.windows = [65535, 65535]  # of the connection, and of the stream
        self.frames, self.messages = b"", b""
        self.answers = 0
        self.is_ended = False
        self.send()

    def send(self):
        while size := min(len(self.unsent), 16384, *self.windows):
            self.sock.sendall(frame(DATA, 0, 1, bytes(self.unsent[:size])))
            self.unsent = self.unsent[size:]
            self.windows = [window - size for window in self.windows]

    def count_answers(self, payload):
        data, start = self.messages + payload, 0
        while start + 5 <= len(data):
            end = start + 5 + int.from_bytes(data[start + 1 : start + 5], "big")
            if end > len(data):
                break
            self.answers += 1
            start = end
        self.messages = data[start:]

    def read(self):
        data = self.sock.recv(MB)
        if not data or self.is_ended:
            raise ConnectionError("the member has ended the call")
        self.frames += data
        while len(self.frames) >= 9:
            first, flags, stream = struct.unpack_from(">IBI", self.frames)
            kind, end = first & 255, 9 + (first >> 8)
            if end > len(self.frames):
                break
            payload, self.frames = self.frames[9:end], self.frames[end:]
            if kind == WINDOW_UPDATE:
                self.windows[stream] += int.from_bytes(payload, "big")
            elif kind == DATA:
                self.count_answers(payload)
            elif kind == RST_STREAM or (kind == HEADERS and flags & END_STREAM):
                self.is_ended = True
        self.send()


def wait_for_answer(request):
    while request.answers == 0:
        request.read()


def resident_mb(pid):
    with open(f"/proc/{pid}/status", encoding="ascii") as status:
        return next(int(line.split()[1]) for line in status if line.startswith("VmRSS")) >> 10


def cpu_ticks(pid):
    with open(f"/proc/{pid}/stat", encoding="ascii") as stat:
        return sum(map(int, stat.read().rpartition(")")[2].split()[11:13]))


# --- Memory

WATCH_JSON, WATCH_GRPC = b'{"create_request":{"key":"aw=="}}', field(1, field(1, b"k"))
LARGE = b"x" * MB
PADDING_JSON, PADDING_GRPC = b" " * MB, field(15, LARGE)  # both are ignored

# For each case: the method, its input as JSON and as protobuf, the growth of the member's memory
# that is allowed in MB, and whether each request must be answered. Lease 7 exists.
HELD = {
    "watch": ("watch", WATCH_JSON + PADDING_JSON, WATCH_GRPC + PADDING_GRPC, 60, True),
    "observe": (
        "observe",
        b'{"name":%s}' % quoted(LARGE[: MB // 2]),
        field(1, LARGE[: MB // 2]),
        60,
        False,
    ),
    # Each campaign waits for the same key, so only the first one adds its value to the store.
    "campaign": (
        "campaign",
        b'{"name":"ZQ==","lease":7,"value":%s}' % quoted(LARGE),
        field(1, b"e") + b"\x10\x07" + field(3, LARGE),
        200,
        False,
    ),
    "lock": (
        "lock",
        b'{"name":"ZQ==","lease":7}' + PADDING_JSON,
        field(1, b"e") + b"\x10\x07" + PADDING_GRPC,
        60,
        False,
    ),
}


def hold(protocol, case, address, pid):
    method, json, protobuf, allowed_mb, is_answered = HELD[case]
    before_mb = resident_mb(pid)
    requests = []
    for _ in range(REQUESTS):
        # One byte of a further request or message must not keep the whole input buffer alive.
        if protocol == "json":
            request = Json(address, method, json, pipelined=b"P")
        else:
            request = Grpc(address, method, prefixed(protobuf) + b"\0")
            while request.unsent:
                request.read()
        requests.append(request)
        if is_answered:
            wait_for_answer(request)
        # A write lets the member finish earlier work, so that only lasting memory is measured.
        wait_for_answer(Json(address, "grant", b'{"TTL":600}'))
    grown_mb = resident_mb(pid) - before_mb
    print(f"{protocol} {case}: {len(requests)} requests took {grown_mb} MB")
    if grown_mb > allowed_mb:
        sys.exit(f"that is more than {allowed_mb} MB")


# --- Time

# For each method: the number of messages, and a message that is answered without a write, as JSON
# and as protobuf. The watch requests ask for progress, and follow the creation of one watch.
FLOODS = {
    "keepalive": (500_000, b"{}", b""),
    "watch": (130_000, b'{"progress_request":{}}', b"\x1a\x00"),
}


def flood(protocol, method, address, pid):
    count, json, protobuf = FLOODS[method]
    first_json, first_grpc = (WATCH_JSON, WATCH_GRPC) if method == "watch" else (json, protobuf)
    started = asked = cpu_ticks(pid)
    if protocol == "json":
        request = Json(address, method, first_json + json * (count - 1))
    else:
        request = Grpc(address, method, prefixed(first_grpc) + prefixed(protobuf) * (count - 1))
    other = Json(address, "status", b"")
    longest = 0
    # One thread serves both clients, and the buffer is small, so the flood soon pauses if this
    # process is not running.
    request.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 128 << 10)
    while request.answers < count:
        ready = select.select([other.sock, request.sock], [], [], 120)[0]
        if other.sock not in ready:
            request.read()
            continue
        wait_for_answer(other)
        longest = max(longest, cpu_ticks(pid) - asked)
        if request.sock in ready:
            request.read()
        other.sock.close()
        asked = cpu_ticks(pid)
        other = Json(address, "status", b"")
    longest = max(longest, cpu_ticks(pid) - asked)
    total = cpu_ticks(pid) - started
    print(f"{protocol} {method}: the other client waited for {longest} of {total} ticks")
    if longest > max(total / 2, 10):
        sys.exit("the member has stalled")


def main(verb, protocol, case, address, pid):
    host, port = address.rsplit(":", 1)
    {"hold": hold, "flood": flood}[verb](protocol, case, (host, int(port)), pid)


if __name__ == "__main__":
    main(*sys.argv[1:])

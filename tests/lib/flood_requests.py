"""Builds the valid requests that flood.py sends, for each protocol of the daemons.

Each function in PROTOCOLS takes the words that follow its name on the command line of flood.py,
and returns a Protocol.
"""
import dataclasses
import hmac
import itertools
import pathlib
import socket
import struct
import subprocess
import typing

import http2_client as h2

PIPELINE_BYTES = 6 << 20  # more than the input buffer of an HTTP connection


@dataclasses.dataclass
class Protocol:
    requests: bytes  # what each client sends
    answer: bytes  # a regular expression for a reply which shows that the requests are valid
    greet: typing.Callable = lambda sock: None  # performs the handshake on a new connection
    datagram_bytes: int = 0  # for UDP, the size of each request
    ends_input: bool = False  # the client shuts down its sending side after the requests
    must_arrive: bool = False  # the flood does not end before all requests have been sent


def receive(sock, size):
    data = b""
    while len(data) < size:
        piece = sock.recv(size - len(data))
        if not piece:
            raise ConnectionResetError("closed during the handshake")
        data += piece
    return data


def sized(data):
    return struct.pack(">I", len(data)) + data


# --- HTTP/1.1


def http_request(method, path, body=b"", headers=""):
    if body:
        headers += f"Content-Length: {len(body)}\r\n"
    return f"{method} {path} HTTP/1.1\r\n{headers}\r\n".encode() + body


def pipeline(request):
    return Protocol(request * (PIPELINE_BYTES // len(request)), rb"HTTP/1.1 20[02] ")


def http(method, path, body=""):
    return pipeline(http_request(method, path, body.encode()))


def webhook(path, secret_file):
    """Copies of one signed delivery."""
    secret = pathlib.Path(secret_file).read_bytes().strip()
    signature = hmac.new(secret, b"{}", "sha256").hexdigest()
    headers = ("X-GitHub-Event: push\r\nX-GitHub-Delivery: a\r\n"
               f"X-Hub-Signature-256: sha256={signature}\r\n")
    return pipeline(http_request("POST", path, b"{}", headers))


def json_keepalives():
    """One request with many messages."""
    body = b"{}" * 1_500_000
    return Protocol(http_request("POST", "/v3/lease/keepalive", body), rb'"result"')


def json_watch():
    """One large request that stays open."""
    body = b'{"create_request":{"key":"aw=="}}'.ljust(2_900_000)
    return Protocol(http_request("POST", "/v3/watch", body), rb'"created":true', must_arrive=True)


# --- HTTP/2. A client's messages fit into the initial flow-control window of 65,535 bytes.

END_STREAM, WINDOW_UPDATE = 1, 8
H2_PREFACE = (b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + h2.frame(h2.SETTINGS, 0, 0) +
              h2.frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", 1 << 30)))
H2_RESPONSE = rb"\0\0\0\0.\x0a.\x08"  # the prefix of a message, and the start of its header
COUNT_ALL_KEYS = b"\x0a\x01\0\x12\x01\0\x38\x01\x48\x01"  # a serializable RangeRequest


def range_call(stream):
    return (h2.headers(stream, h2.RANGE) +
            h2.frame(h2.DATA, END_STREAM, stream, b"\0" + sized(COUNT_ALL_KEYS)))


def grpc_calls():
    return Protocol(H2_PREFACE + b"".join(map(range_call, range(1, 8000, 2))), H2_RESPONSE)


def grpc_resets():
    """Calls that are canceled at once. The server may answer none, but acknowledges SETTINGS."""
    cancel = struct.pack(">I", 8)
    calls = (range_call(n) + h2.frame(h2.RST_STREAM, 0, n, cancel) for n in range(1, 2000, 2))
    return Protocol(H2_PREFACE + b"".join(calls), h2.frame(h2.SETTINGS, 1, 0))


def grpc_keepalives():
    """One call with many messages."""
    messages = h2.frame(h2.DATA, 0, 1, (b"\0" + sized(b"\x08\x01")) * 1000)
    call = h2.headers(1, b"/etcdserverpb.Lease/LeaseKeepAlive") + messages * 9
    return Protocol(H2_PREFACE + call, H2_RESPONSE)


# --- The protocol between members (lib/net/peer/frame.h)


def crc32c_of_byte(value):
    for _ in range(8):
        value = value >> 1 ^ (0x82F63B78 if value & 1 else 0)
    return value


CRC32C_TABLE = [crc32c_of_byte(value) for value in range(256)]


def member_frame(number, kind, payload):
    frame = struct.pack(">IB", len(payload), kind) + payload
    crc = 0xFFFFFFFF
    for byte in struct.pack(">Q", number) + frame:
        crc = CRC32C_TABLE[(crc ^ byte) & 255] ^ crc >> 8
    return frame + struct.pack(">I", crc ^ 0xFFFFFFFF)


def member_pings():
    """Pings from members that the cluster does not list yet."""
    hello, ready, ping = 1, 2, 3
    ids = itertools.count(1000)

    def greet(sock):
        size, _ = struct.unpack(">IB", receive(sock, 5))
        theirs = receive(sock, size + 4)[:size]
        version_and_cluster, member, rest = theirs[:14], theirs[14:22], theirs[30:]
        ours = version_and_cluster + struct.pack(">Q", next(ids)) + member + rest
        evidence = theirs[-16:-8] + bytes(8)  # their incarnation, and generation 0
        sock.sendall(member_frame(0, hello, ours) + member_frame(1, ready, evidence))

    pings = (member_frame(number, ping, b"flooding") for number in range(2, 30_000))
    return Protocol(b"".join(pings), rb"\x07flooding", greet)


# --- hbmon's heartbeat protocol (lib/codec/protocol/heartbeat.h), without a key

BEAT, PONG, LINK, JOB_BEGIN = 1, 3, 4, 7
OF_JOB = 2


def heartbeat_encoder():
    """Return a function that encodes a frame. A real sender supplies the hash of the name."""
    with socket.socket(type=socket.SOCK_DGRAM) as sock:
        sock.bind(("127.0.0.1", 0))
        address = "%s:%d" % sock.getsockname()
        with subprocess.Popen(["hbmon", "send", "--name", "flood", address]) as sender:
            try:
                beat = sock.recv(2000)
            finally:
                sender.kill()
    return lambda kind, number: (beat[:3] + bytes([kind]) + beat[4:24] +
                                 struct.pack(">QQ", number, 0) + beat[40:])


def heartbeats():
    frame = heartbeat_encoder()
    beats = b"".join(frame(BEAT, number) for number in range(1, 20_000))
    return Protocol(beats, rb"HB.\x02", datagram_bytes=len(frame(BEAT, 1)))


def job_reports():
    frame = heartbeat_encoder()

    def greet(sock):
        sock.sendall(frame(LINK, OF_JOB))
        nonce, = struct.unpack(">Q", receive(sock, 32)[24:])
        sock.sendall(frame(PONG, nonce))

    return Protocol(frame(JOB_BEGIN, 0) * 50_000, rb"HB.\x09", greet)


# --- rpc's own protocol (lib/codec/protocol/call.h)


def rpc_calls(method):
    start = b"\0" + bytes(8) + sized(method.encode()) + sized(b"") + bytes(4) + sized(b"")
    calls = (struct.pack(">BI", 1, number) + sized(start) + struct.pack(">BII", 3, number, 0)
             for number in range(1, 30_000))
    return Protocol(b"\0rpc\2\r\n\n" + b"".join(calls), rb"\x08\0\0\0.\0\0\0")  # an END frame


# --- Control sockets (lib/daemon/control.h), where a connection carries one request


def hbmon_status():
    return Protocol(b"\1status", rb"^\x01", ends_input=True)


def tpc_request():
    """Ask to commit a transaction that does not exist (lib/core/txn/request.c)."""
    version, commit = 3, 3
    request = (bytes([version, commit, 1]) + struct.pack(">QQ", 60_000, 0) + sized(b"unknown") +
               sized(b"") * 3 + b"\0" + bytes(2))
    return Protocol(b"\1" + request, rb"^\x01\x03.*no such transaction", ends_input=True)


PROTOCOLS = {
    build.__name__.replace("_", "-"): build
    for build in (http, webhook, json_keepalives, json_watch, grpc_calls, grpc_resets,
                  grpc_keepalives, member_pings, heartbeats, job_reports, rpc_calls, hbmon_status,
                  tpc_request)
}

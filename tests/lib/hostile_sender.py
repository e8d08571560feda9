"""Usage: hostile_sender.py PORT large|flood

Sends heartbeat frames to a monitor that has observers and no key. Fails if it stops responding.

large  every type of frame, over UDP and both kinds of stream, with the longest name and fields
flood  valid frames without end, on both kinds of stream
"""
import concurrent.futures
import contextlib
import itertools
import socket
import struct
import subprocess
import sys
import threading

PONG, LINK, JOB_BEGIN, QUESTION, VIEWS, LAST_TYPE = 3, 4, 7, 11, 12, 14
OF_PROCESS, OF_JOB = 1, 2
DATAGRAM_BYTES, FRAME_BYTES = 1152, 1280
NAME = b"n" * 64
MONITOR = ("127.0.0.1", int(sys.argv[1]))


def capture_header():
    """Return a real sender's header, which has the version and the hash of NAME."""
    with socket.socket(type=socket.SOCK_DGRAM) as s:
        s.bind(("127.0.0.1", 0))
        with subprocess.Popen(["hbmon", "send", "--name", NAME, "%s:%d" % s.getsockname()]) as p:
            try:
                return s.recv(48)
            finally:
                p.terminate()


def field(kind, data):
    return struct.pack(">HH", kind, len(data)) + data


def frame(kind, incarnation, number, fields=b"", size=FRAME_BYTES, fill=b"\0"):
    """Return a frame that an unknown field extends to size. fill makes its flags and times."""
    fields = field(1, NAME) + fields
    fields += field(999, bytes(size - 68 - len(fields)))
    return (HEADER[:3] + bytes([kind]) + fill * 2 + HEADER[6:16] + incarnation.to_bytes(8, "big") +
            number + fill * 12 + struct.pack(">I", len(fields)) + fields + bytes(16))


def await_monitor(udp, incarnation):
    number = next(COUNTER).to_bytes(8, "big")
    udp.send(frame(QUESTION, incarnation, number, size=DATAGRAM_BYTES))
    while (reply := udp.recv(FRAME_BYTES))[3] != VIEWS or reply[24:32] != number:
        pass


def open_link(udp, incarnation, link):
    tcp = socket.create_connection(MONITOR)
    tcp.sendall(frame(LINK, incarnation, link.to_bytes(8, "big")))
    nonce = tcp.recv(48)[24:32]
    assert nonce
    tcp.sendall(frame(PONG, incarnation, nonce))
    await_monitor(udp, incarnation)
    return tcp


def flood_link(link, kind, started, stop):
    """Keep a stream full. Reopen it if the monitor resets it for lack of heartbeats."""
    frames = frame(kind, 1, bytes(8), size=136) * 10000
    with socket.socket(type=socket.SOCK_DGRAM) as udp:
        udp.connect(MONITOR)
        while not stop.is_set():
            with open_link(udp, 1, link) as tcp, contextlib.suppress(ConnectionError):
                while not stop.is_set():
                    tcp.sendall(frames)
                    started.set()


def flood(udp):
    stop = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(2) as pool, contextlib.ExitStack() as cleanup:
        for link, kind in (OF_PROCESS, PONG), (OF_JOB, JOB_BEGIN):
            started = threading.Event()
            cleanup.callback(pool.submit(flood_link, link, kind, started, stop).result)
            cleanup.callback(stop.set)
            assert started.wait(socket.getdefaulttimeout()), "the monitor accepts no flood"
            for _ in range(20):
                await_monitor(udp, 1)


def large(udp):
    output = field(2, b"\xff") + field(3, b"\xff" * 1000)
    views = field(4, (b"\xff" * 13 + b"\x40" + NAME) * 4 + b"\xff" * 13 + b"\x22" + NAME[:34])
    for kind, fields, fill, link in itertools.product(
            range(1, LAST_TYPE + 1), (output, views), (b"\0", b"\xff"), (OF_PROCESS, OF_JOB)):
        incarnation = next(COUNTER)
        with open_link(udp, incarnation, link) as tcp:
            udp.send(frame(kind, incarnation, fill * 8, fields, DATAGRAM_BYTES, fill))
            with contextlib.suppress(OSError):  # the monitor may have closed the stream
                tcp.sendall(frame(kind, incarnation, fill * 8, fields, FRAME_BYTES, fill))
                tcp.shutdown(socket.SHUT_WR)
                while tcp.recv(FRAME_BYTES):
                    pass
        await_monitor(udp, next(COUNTER))


socket.setdefaulttimeout(60)
HEADER = capture_header()
COUNTER = itertools.count(1)
with socket.socket(type=socket.SOCK_DGRAM) as datagrams:
    datagrams.connect(MONITOR)
    {"large": large, "flood": flood}[sys.argv[2]](datagrams)

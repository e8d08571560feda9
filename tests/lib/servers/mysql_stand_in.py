"""Pose as a MySQL server that misbehaves in one way, which no real server does on demand.

    mysql_stand_in.py MODE [split]

    silent      never answer a login
    hang-up     close the connection after a login has arrived
    broken-tls  offer TLS, and answer its handshake with garbage
    uncached    offer no TLS, and ask for the full authentication of caching_sha2_password

With `split`, the greeting arrives in pieces, as it may through a proxy.

The port is written to the file `port`. Each connection adds a line to `connections`, and all that
clients send is appended to `received`.
"""

import contextlib
import pathlib
import socket
import struct
import sys
import time

CAPABILITIES = 0x1 | 0x8 | 0x200 | 0x8000 | 0x80000  # protocol 4.1 and plugins
TLS = 0x800


def packet(number, payload):
    return struct.pack("<I", len(payload) | number << 24) + payload


def greeting(capabilities):
    return packet(
        0,
        b"\x0a8.0.36\0" + struct.pack("<I", 1) + b"12345678\0"
        + struct.pack("<HBHHB", capabilities & 0xFFFF, 45, 2, capabilities >> 16, 21)
        + bytes(10) + b"123456789012\0caching_sha2_password\0",
    )


def serve(client, mode, received):
    rest = greeting(CAPABILITIES | (TLS if mode == "broken-tls" else 0))
    client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    for size in (2, 2, 10) if "split" in sys.argv else ():
        client.sendall(rest[:size])
        rest = rest[size:]
        time.sleep(0.1)
    client.sendall(rest)
    received.write(client.recv(4096))
    if mode in ("broken-tls", "uncached"):
        client.sendall(packet(2, b"\x01\x04"))
        received.write(client.recv(4096))


def main():
    mode = sys.argv[1]
    listener = socket.create_server(("127.0.0.1", 0))
    kept = []
    with open("received", "wb", 0) as received, open("connections", "wb", 0) as connections:
        pathlib.Path("port.new").write_text(str(listener.getsockname()[1]), encoding="ascii")
        pathlib.Path("port.new").rename("port")
        while True:
            client = listener.accept()[0]
            connections.write(b"connected\n")
            with contextlib.suppress(ConnectionError):
                serve(client, mode, received)
            if mode == "silent":
                kept.append(client)
            else:
                client.close()


main()

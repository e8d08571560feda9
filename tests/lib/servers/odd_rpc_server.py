"""Usage: odd_rpc_server.py SOCKET

An rpc server that gives responses which are hard to obtain from a real one. It creates the file
`listening`, and responds to each request as the file `behavior` says:

hang-up      close the connection
no-job       refuse the request because the job does not exist
new-refusal  refuse the request for a reason that only a later version knows
long-output  succeed with 17 MiB of output
"""
import contextlib
import pathlib
import socket
import struct
import sys

PREAMBLE = b"\0rpc\2\r\n\n"
OUTPUT, END, REFUSED, HELLO = 6, 8, 9, 10
REFUSALS = {"no-job": 15, "new-refusal": 255}
HEAD = struct.Struct(">BII")


def text(data):
    return struct.pack(">I", len(data)) + data


def serve(client, reader):
    def send(kind, call, payload):
        client.sendall(HEAD.pack(kind, call, len(payload)) + payload)

    def receive():
        """Read a frame, and return its call number."""
        _, call, size = HEAD.unpack(reader.read(HEAD.size))
        reader.read(size)
        return call

    reader.read(len(PREAMBLE))
    client.sendall(PREAMBLE)
    send(HELLO, 0, text(bytes(32)) * 2 + struct.pack(">Q", 86400000) + text(b"anonymous"))
    call = receive()
    behavior = pathlib.Path("behavior").read_text().strip()
    if behavior == "hang-up":
        return
    if behavior == "long-output":
        for _ in range(17 * 16):
            send(OUTPUT, call, bytes(65536))
        send(END, call, bytes(5))
    else:
        send(REFUSED, call, bytes([REFUSALS[behavior]]) + bytes(4) + text(b""))
    reader.read()


listener = socket.create_server(sys.argv[1], family=socket.AF_UNIX)
pathlib.Path("listening").touch()
while True:
    with listener.accept()[0] as peer, peer.makefile("rb") as stream:
        with contextlib.suppress(ConnectionError):
            serve(peer, stream)

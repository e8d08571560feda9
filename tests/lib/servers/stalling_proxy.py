"""Forwards one connection to a Unix socket, and acts like a client that freezes during a reply.

It prints its TCP port. After 64 KiB from the server, it creates the file `stalled`, and reads no more
until the file `resume` exists. If OLD and NEW are given, it replaces that text in requests.

    stalling_proxy.py SOCKET [OLD NEW]
"""

import os
import pathlib
import socket
import sys
import time

sys.dont_write_bytecode = True
sys.path.append(os.path.join(os.path.dirname(__file__), os.pardir))
import background


def forward_requests():
    while data := client.recv(65536):
        if len(sys.argv) > 2:
            data = data.replace(sys.argv[2].encode(), sys.argv[3].encode())
        server.sendall(data)
    server.shutdown(socket.SHUT_WR)


def forward():
    background.start(forward_requests)
    received = 0
    while reply := server.recv(65536):
        client.sendall(reply)
        received += len(reply)
        while received > 65536 and not pathlib.Path("resume").exists():
            pathlib.Path("stalled").touch()
            time.sleep(0.05)


listener = socket.create_server(("127.0.0.1", 0))
print(listener.getsockname()[1], flush=True)
client = listener.accept()[0]
listener.close()
server = socket.socket(socket.AF_UNIX)
server.connect(sys.argv[1])
background.run_main(forward)

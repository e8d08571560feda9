"""Forward TCP connections to the Unix socket of a MySQL server, and delay each reply by 20 ms.

    distant_mysql.py SOCKET

The port is written to the file `port`. While the file `hang` exists, a client gets only the
server's greeting, so that its TLS handshake hangs. The file `hung` is then created.
"""

import contextlib
import os
import pathlib
import socket
import sys
import time

sys.dont_write_bytecode = True
sys.path.append(os.path.join(os.path.dirname(__file__), os.pardir))
import background


def forward(source, destination, delay):
    with contextlib.suppress(OSError):
        while data := source.recv(65536):
            time.sleep(delay)
            destination.sendall(data)
        destination.shutdown(socket.SHUT_WR)


def serve(client):
    with client, socket.socket(socket.AF_UNIX) as server:
        server.connect(sys.argv[1])
        if os.path.exists("hang"):
            client.sendall(server.recv(65536))
            while client.recv(65536):
                pathlib.Path("hung").touch()
            return
        requests = background.start(forward, client, server, 0)
        forward(server, client, 0.02)
        requests.join()


def main():
    listener = socket.create_server(("127.0.0.1", 0))
    pathlib.Path("port.new").write_text(str(listener.getsockname()[1]), encoding="ascii")
    os.rename("port.new", "port")
    while True:
        background.start(serve, listener.accept()[0])


background.run_main(main)

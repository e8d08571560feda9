"""Usage: forging_monitor.py SENDER-KEY COMMAND...

Runs COMMAND, in which {} stands for the address of a fake hbmon monitor. That monitor sends a ping
with a wrong MAC on the first connection, and a valid ping on each later one. Prints "forged" or
"genuine" for the first ping that is answered, and terminates COMMAND.
"""
import hmac
import pathlib
import socket
import subprocess
import sys

PING, PONG = 2, 3
HEAD_BYTES, MAC_BYTES = 48, 16
KEY = bytes.fromhex(pathlib.Path(sys.argv[1]).read_text().split()[1])


def read_frame(reader):
    """Return the next frame without its MAC, or nothing at the end of the stream."""
    head = reader.read(HEAD_BYTES)
    return (head + reader.read(int.from_bytes(head[-2:], "big") + MAC_BYTES))[:-MAC_BYTES]


def is_ping_answered(listener, key):
    with listener.accept()[0] as client, client.makefile("rb") as reader:
        try:
            if not (link := read_frame(reader)):
                return False
            ping = link[:3] + bytes([PING]) + link[4:]
            client.sendall(ping + hmac.digest(key, ping, "sha256")[:MAC_BYTES])
            if key != KEY:
                client.shutdown(socket.SHUT_WR)
            while frame := read_frame(reader):
                if frame[3] == PONG:
                    return True
        except OSError:
            pass
    return False


with socket.create_server(("127.0.0.1", 0)) as server:
    address = "%s:%d" % server.getsockname()
    server.settimeout(120)
    with subprocess.Popen([word.replace("{}", address) for word in sys.argv[2:]]) as sender:
        try:
            if is_ping_answered(server, b"wrong"):
                print("forged")
            else:
                while not is_ping_answered(server, KEY):
                    pass
                print("genuine")
        finally:
            server.close()  # so that the last report fails at once
            sender.terminate()

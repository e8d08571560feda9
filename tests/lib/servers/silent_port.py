"""usage: silent_port.py PORT...

Make these TCP ports silent, and then print "ready". On 127.0.0.2 and 127.0.0.3, a full accept
queue drops all packets. On 127.0.0.4, a connection succeeds but is never answered.
"""
import select
import signal
import socket
import sys

sockets = []
for port in map(int, sys.argv[1:]):
    for host in "127.0.0.2", "127.0.0.3":
        listener = socket.create_server((host, port), backlog=0, reuse_port=True)
        sockets += [listener, socket.create_connection((host, port))]
        select.select([listener], [], [])
    sockets.append(socket.create_server(("127.0.0.4", port)))
print("ready", flush=True)
signal.pause()

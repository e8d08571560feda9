"""Disturbs monitors again and again, until it is terminated.

    disturb.py checksums HOST PORT...    send datagrams with wrong checksums; this needs root
    disturb.py overflow HOST PORT:PID... overflow the receive buffer during a pause of the process
    disturb.py stalls PID...             let the processes run for only 1.5 of every 5 seconds
    disturb.py reloads PID...            send SIGHUP

The file `disturbed` gets one byte for each round.
"""

import os
import signal
import socket
import struct
import sys
import time


def signal_all(pids, number):
    for pid in pids:
        os.kill(int(pid), number)


def checksums(host, *ports):
    # The kernel drops a shorter datagram before it has found the socket, which then counts nothing.
    payload = bytes(200)
    with socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_UDP) as raw:
        for port in ports:
            raw.sendto(struct.pack("!4H", 9, int(port), 8 + len(payload), 1) + payload, (host, 0))
    time.sleep(0.1)


def overflow(host, *targets):
    with open("/proc/sys/net/core/rmem_max") as file:
        count = 2 * int(file.read()) // 60000 + 4
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as udp:
        for port, pid in (target.split(":") for target in targets):
            signal_all([pid], signal.SIGSTOP)
            for _ in range(count):
                udp.sendto(bytes(60000), (host, int(port)))
            time.sleep(0.03)
            signal_all([pid], signal.SIGCONT)
    time.sleep(0.1)


def stalls(*pids):
    signal_all(pids, signal.SIGSTOP)
    time.sleep(3.5)
    signal_all(pids, signal.SIGCONT)
    time.sleep(1.5)


def reloads(*pids):
    signal_all(pids, signal.SIGHUP)
    time.sleep(0.3)


cause = {f.__name__: f for f in (checksums, overflow, stalls, reloads)}[sys.argv[1]]
with open("disturbed", "wb", buffering=0) as rounds:
    while True:
        cause(*sys.argv[2:])
        rounds.write(b".")

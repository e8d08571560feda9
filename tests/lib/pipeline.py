#!/usr/bin/env python3
"""Send copies of an HTTP request on one connection, without waiting for the responses.

usage: pipeline.py HOST:PORT COPIES WANTED <REQUEST

Shut down the sending side after the last copy. Read responses until the server closes the
connection or WANTED have arrived, and print one line for each: its status and its body.
"""
import socket
import sys
import threading


def send(connection, requests):
    try:
        connection.sendall(requests)
        connection.shutdown(socket.SHUT_WR)
    except OSError:
        pass  # the reader has seen enough, or reports what is missing


def read_response(reader):
    """Return the status and the body of the next response, or None at the end of the input."""
    status = reader.readline().split()
    if len(status) < 2:
        return None
    size = 0
    while line := reader.readline().strip():
        name, _, value = line.partition(b":")
        if name.lower() == b"content-length":
            size = int(value)
    return status[1].decode(), reader.read(size).decode().strip()


def main():
    host, _, port = sys.argv[1].rpartition(":")
    requests = sys.stdin.buffer.read() * int(sys.argv[2])
    connection = socket.create_connection((host, int(port)), timeout=120)
    sender = threading.Thread(target=send, args=(connection, requests))
    sender.start()
    reader = connection.makefile("rb")
    try:
        for _ in range(int(sys.argv[3])):
            response = read_response(reader)
            if response is None:
                break
            print(*response)
    finally:
        try:
            connection.shutdown(socket.SHUT_RDWR)  # interrupts the sender
        except OSError:
            pass  # the server has closed the connection
        sender.join()


main()

#!/usr/bin/python3
"""Serve the files of a directory as a set of mirrors, each of which has one fault.

    mirror_server.py DIRECTORY PORT

A path is /MIRROR/NAME. Each request is logged to standard output as a tab-separated line: the path
with its query, Range, Authorization, the client's port, and the time in seconds. The mirrors:

    good      no fault
    corrupt   inverts the last byte
    cut       closes the connection in the middle of the file
    held      sends half of the file, and the rest when the file "go" exists
    whole     ignores Range
    rangeNNN  answers a range request with that status
    lateN     adds N bytes to the file "clock", and answers when the file "go" exists
    shifted   answers a range request with status 206 and the whole file
    unsized   sends no length
    endless   sends zeros without a length
    huge      announces a length of 1 EiB
    slow      sends 3 bytes a second
    gzip      labels the file with Content-Encoding: gzip
    busy      answers the first request with 503 and Retry-After: 3
    flaky     fails two of every four requests, with a 500, a 503 or a closed connection
    outage    answers the first five requests with 503
    picky     answers with 500 if the name starts with "xa"
    page      answers with status 200 and a short page, without a length
    away      redirects to the good mirror under another host name
    local     redirects to a file: URL
    NNN       answers with that status and a short page
    lost      answers with status 404 and an endless page
"""

import contextlib
import itertools
import os
import sys
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import unquote_to_bytes

PAGE = b"This is not the file.\n"


class Mirror(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        with contextlib.suppress(ConnectionError):
            super().handle()

    def log_message(self, *_):
        pass

    def begin(self, status, length=0, headers=None):
        self.send_response(status)
        if length is None:
            self.send_header("Connection", "close")
        else:
            self.send_header("Content-Length", length)
        for header in (headers or {}).items():
            self.send_header(*header)
        self.end_headers()

    def do_GET(self):
        fields = [self.path, self.headers["Range"], self.headers["Authorization"],
                  self.client_address[1], time.monotonic()]
        self.server.log("\t".join(str(field or "-") for field in fields) + "\n")
        _, mirror, name = self.path.partition("?")[0].split("/", 2)
        path = self.server.root + b"/" + unquote_to_bytes(name)
        if mirror.startswith("late"):
            with open("clock", "ab") as clock:
                clock.write(bytes(int(mirror.removeprefix("late"))))
            while not os.path.exists("go"):
                time.sleep(0.02)
        if self.headers["Range"]:
            mirror = mirror.removeprefix("range")
        if mirror.isdigit():
            self.begin(int(mirror), len(PAGE))
            self.wfile.write(PAGE)
        elif mirror == "busy" and self.server.is_busy:
            self.server.is_busy = False
            self.begin(503, 0, {"Retry-After": 3})
        elif mirror == "flaky" and self.server.count(mirror) % 4 in (1, 2):
            if sum(path) % 3 == 0:
                self.close_connection = True
            else:
                self.begin(500 if sum(path) % 3 == 1 else 503)
        elif mirror == "outage" and self.server.count(mirror) <= 5:
            self.begin(503)
        elif mirror == "picky" and name.startswith("xa"):
            self.begin(500)
        elif mirror == "page":
            self.begin(200, None)
            self.wfile.write(PAGE)
        elif mirror == "away":
            port = self.server.server_port
            self.begin(302, 0, {"Location": f"http://localhost:{port}/good/{name}"})
        elif mirror == "local":
            self.begin(302, 0, {"Location": "file://" + os.fsdecode(path)})
        elif mirror in ("endless", "huge", "slow", "lost"):
            self.begin(404 if mirror == "lost" else 200, 1 << 60 if mirror == "huge" else None)
            is_fast = mirror in ("endless", "lost")
            while True:
                self.wfile.write(bytes(65536 if is_fast else 3))
                time.sleep(0 if is_fast else 1)
        elif os.path.isfile(path):
            with open(path, "rb") as file:
                self.send_file(mirror, file.read())
        else:
            self.begin(404)

    def send_file(self, mirror, data):
        status, start, size = 200, 0, len(data)
        headers = {"Content-Encoding": "gzip"} if mirror == "gzip" else {}
        if mirror == "corrupt" and data:
            data = data[:-1] + bytes([data[-1] ^ 255])
        if self.headers["Range"] and mirror != "whole":
            status = 206
            if mirror != "shifted":
                start = int(self.headers["Range"].removeprefix("bytes=").split("-")[0])
            if start >= size:
                self.begin(416, 0, {"Content-Range": f"bytes */{size}"})
                return
            headers["Content-Range"] = f"bytes {start}-{size - 1}/{size}"
        self.begin(status, None if mirror == "unsized" else size - start, headers)
        middle = max(start, size // 2)
        self.wfile.write(data[start:middle])
        if mirror == "cut":
            self.close_connection = True
            return
        while mirror == "held" and not os.path.exists("go"):
            time.sleep(0.02)
        self.wfile.write(data[middle:])


class Server(ThreadingHTTPServer):
    request_queue_size = 64
    is_busy = True

    def __init__(self, root, port=0, log=lambda line: None):
        super().__init__(("127.0.0.1", port), Mirror)
        self.root, self.log = os.fsencode(os.path.abspath(root)), log
        self.counters = {}

    def count(self, key):
        """Return how often this has been called with the key."""
        return next(self.counters.setdefault(key, itertools.count(1)))


if __name__ == "__main__":
    Server(sys.argv[1], int(sys.argv[2]), lambda line: os.write(1, line.encode())).serve_forever()

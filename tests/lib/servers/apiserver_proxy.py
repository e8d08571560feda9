#!/usr/bin/python3
"""An HTTP proxy on loopback that injects faults in front of the API server of apiserver.sh.

It writes its URL to NAME.url, and a line "METHOD FAULT" for each request to NAME.log. While the
file NAME.cut exists, requests are neither forwarded nor answered.
"""

import argparse
import email.utils
import http.client
import http.server
import os
import random
import ssl
from pathlib import Path

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("name")
parser.add_argument("--skew", type=int, default=0, help="seconds to add to the Date header")
parser.add_argument("--faults", type=int, metavar="SEED",
                    help="in every eight writes, lose one reply, repeat one and throttle one")
options = parser.parse_args()
tls = ssl.create_default_context(cafile=os.environ["APISERVER_DIR"] + "/apiserver.crt")
generator = random.Random(options.faults)
deck = []


def next_fault(method):
    if os.path.exists(options.name + ".cut"):
        return "cut"
    if method == "GET" or options.faults is None:
        return "none"
    if len(deck) < 8:
        deck.extend(generator.sample(["lose", "repeat", "throttle"] + 5 * ["none"], 8))
    return deck.pop(0)


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        self.upstream = http.client.HTTPSConnection(
            os.environ["APISERVER_URL"].removeprefix("https://"), context=tls)
        try:
            super().handle()
        except (OSError, http.client.HTTPException):
            pass  # the client sees a closed connection
        self.upstream.close()

    def forward(self, body):
        self.upstream.request(self.command, self.path, body, dict(self.headers))
        response = self.upstream.getresponse()
        return response.status, response.getheader("Date"), response.read()

    def respond(self, status, date, body):
        seconds = email.utils.parsedate_to_datetime(date).timestamp()
        self.send_response_only(status)
        self.send_header("Date", self.date_time_string(seconds + options.skew))
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)

    def relay(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        fault = next_fault(self.command)
        with open(options.name + ".log", "a", encoding="ascii") as log:
            log.write(f"{self.command} {fault}\n")
        if fault in ("lose", "repeat"):
            self.forward(body)
        if fault == "lose":
            self.close_connection = True
        elif fault == "throttle":
            self.respond(429, self.date_time_string(), b"Too many requests")
        elif fault != "cut":
            self.respond(*self.forward(body))

    do_GET = do_PATCH = do_POST = relay


server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
Path(options.name + ".url").write_text(f"http://127.0.0.1:{server.server_port}\n", encoding="ascii")
server.serve_forever()

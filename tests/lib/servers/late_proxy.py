"""Forwards requests to paxosd or etcd, but fails some connections and delivers their requests late.

    late_proxy.py STORE-URL [--percent N] [--seed N] [--max-delay SECONDS]

It prints its URL, and then a line for each fault: its name or "deliver", followed by the
description of the request. A description is the path and the JSON body without spaces, with
keys and values decoded, such as: /v3/kv/put {"key":"a","value":"1"}

With --percent, it holds that share of the writes. It delivers each of them after a random number of
later writes, or after a random delay of up to --max-delay, whichever comes first.

A test controls it with POST requests, for which tests/lib/late_proxy.bash has functions. The body
of the first four is a regular expression that is searched for in each description. They let
`skip` matching requests pass (default: 0), and then apply to `count` requests (default: 1).

    /proxy/hold?skip=N&count=N      close the connection, and keep the request
    /proxy/lose?skip=N&count=N      forward the request, and close the connection without a response
    /proxy/refuse?skip=N&count=N    respond as a member without a leader does, and drop the request
    /proxy/stall?skip=N&count=N     forward the request, and keep back the response
    /proxy/resume                   let one stalled response pass
    /proxy/deliver                  deliver all held requests in order, and wait for the responses
    /proxy/reset                    remove all rules

A Python program can instead import this file, and use the class LateProxy.
"""

import argparse
import base64
import dataclasses
import http.client
import http.server
import json
import os
import random
import re
import sys
import threading
import time
import urllib.parse

sys.dont_write_bytecode = True
sys.path.append(os.path.join(os.path.dirname(__file__), os.pardir))
import background

WRITE = re.compile(r'^/v3/(kv/put|kv/deleterange|lease/revoke) |"request_?(put|delete)', re.I)
NO_LEADER = b'{"error":"etcdserver: no leader","code":14,"message":"etcdserver: no leader"}'
HOP_HEADERS = ("connection", "content-length", "transfer-encoding")
OVERTAKING_WRITES = (0, 1, 1, 2, 2, 3, 5, 8, 20)  # the choices for a request that is held at random


def decode_fields(fields):
    for name in fields.keys() & {"key", "value", "range_end", "rangeEnd"}:
        fields[name] = base64.b64decode(fields[name]).decode("latin-1")
    return fields


@dataclasses.dataclass(eq=False)
class Request:
    method: str
    path: str
    headers: dict
    body: bytes
    due_write: float = float("inf")  # if held, it is delivered after the write with this number

    def describe(self):
        try:
            fields = json.loads(self.body, object_hook=decode_fields)
        except ValueError:
            return self.path
        return f"{self.path} {json.dumps(fields, separators=(',', ':'))}"


@dataclasses.dataclass
class Rule:
    fault: str
    pattern: str
    skip: int = 0
    count: int = 1


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.path.startswith("/proxy/"):
            self.control(body.decode())
            return
        headers = {k: v for k, v in self.headers.items() if k.lower() not in HOP_HEADERS}
        request = Request(self.command, self.path, headers, body)
        fault = self.server.choose_fault(request)
        if fault == "hold":
            self.close_connection = True
        elif fault == "lose":
            self.server.send_and_discard(request)
            self.close_connection = True
        elif fault == "refuse":
            self.respond(503, NO_LEADER)
        else:
            self.forward(request, stalls=fault == "stall")

    do_GET = do_POST

    def control(self, pattern):
        url = urllib.parse.urlsplit(self.path)
        verb = url.path.removeprefix("/proxy/")
        numbers = {name: int(value) for name, value in urllib.parse.parse_qsl(url.query)}
        if verb == "deliver":
            self.server.deliver()
        elif verb == "resume":
            self.server.resumptions.release()
        elif verb == "reset":
            self.server.rules = []
        else:
            assert verb in ("hold", "lose", "refuse", "stall"), verb
            self.server.rules.append(Rule(verb, pattern, **numbers))
        self.respond(200, b"")

    def respond(self, status, body):
        self.send_response_only(status)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)

    def forward(self, request, stalls):
        """Pass the response on in chunks, because that of a watch never ends."""
        with self.server.send(request) as response:
            self.server.deliver(lambda held: held.due_write <= self.server.writes)
            if stalls:
                self.server.log(f"stalled {request.describe()}")
                self.server.resumptions.acquire()
            self.send_response_only(response.status)
            for name, value in response.getheaders():
                if name.lower() not in HOP_HEADERS:
                    self.send_header(name, value)
            self.send_header("Transfer-Encoding", "chunked")
            self.end_headers()
            while data := response.read1(65536):
                self.wfile.write(b"%x\r\n%s\r\n" % (len(data), data))
            self.wfile.write(b"0\r\n\r\n")


class LateProxy(http.server.ThreadingHTTPServer):
    """The proxy. Run serve_forever in a thread, and give `url` to the clients."""

    request_queue_size = 128

    def __init__(self, store_url, percent=0, seed=1, max_delay=2.0, log=lambda line: None):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.store = urllib.parse.urlsplit(store_url).netloc
        self.percent, self.max_delay, self.log = percent, max_delay, log
        self.random = random.Random(seed)
        self.rules, self.held = [], []
        self.writes = 0  # how many have been received
        self.lock = threading.Lock()
        self.delivery_lock = threading.Lock()
        self.resumptions = threading.Semaphore(0)

    def handle_error(self, request, client_address):
        """If the client or the store has gone, closing the connection is all there is to do."""
        if not isinstance(sys.exc_info()[1], (OSError, http.client.HTTPException)):
            super().handle_error(request, client_address)

    def send(self, request):
        store = http.client.HTTPConnection(self.store)
        headers = {**request.headers, "Connection": "close"}
        store.request(request.method, request.path, request.body, headers)
        return store.getresponse()

    def send_and_discard(self, request):
        try:
            self.send(request).close()
        except (OSError, http.client.HTTPException):
            pass  # the store is down, so the request is lost

    def apply_rules(self, description):
        """Return the fault of the first rule that applies, or None."""
        for rule in self.rules:
            if rule.count == 0 or not re.search(rule.pattern, description):
                continue
            if rule.skip > 0:
                rule.skip -= 1
                continue
            rule.count -= 1
            return rule.fault
        return None

    def choose_fault(self, request):
        """Return the fault for this request, or None. Keep the request if the fault is "hold"."""
        description = request.describe()
        with self.lock:
            fault = self.apply_rules(description)
            if WRITE.search(description):
                self.writes += 1
                if fault is None and self.random.uniform(0, 100) < self.percent:
                    fault = "hold"
                    request.due_write = self.writes + self.random.choice(OVERTAKING_WRITES)
                    delay = self.random.uniform(0, self.max_delay)
                    background.start(self.deliver_after, delay, request)
            if fault == "hold":
                self.held.append(request)
            if fault is not None:
                self.log(f"{fault} {description}")
        return fault

    def deliver_after(self, delay, request):
        time.sleep(delay)
        self.deliver(lambda held: held is request)

    def deliver(self, is_due=lambda held: True):
        """Deliver the held requests that are due, and return when the store has answered them."""
        with self.delivery_lock:
            with self.lock:
                due = [request for request in self.held if is_due(request)]
                self.held = [request for request in self.held if request not in due]
            for request in due:
                self.send_and_discard(request)
                with self.lock:
                    self.log(f"deliver {request.describe()}")


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("store_url")
    parser.add_argument("--percent", type=float, default=0)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--max-delay", type=float, default=2)
    proxy = LateProxy(**vars(parser.parse_args()), log=lambda line: print(line, flush=True))
    print(proxy.url, flush=True)
    proxy.serve_forever()


if __name__ == "__main__":
    background.run_main(main)

"""Forwards requests to a store, but drops the response to every other transaction.

It prints its URL, and then a line for each dropped response.

    lossy_proxy.py STORE-URL [COUNT]

With COUNT, it drops that many consecutive responses after the first transaction instead, and
forwards no revocations and no watches.
"""

import http.client
import http.server
import itertools
import sys

transactions = itertools.count()
burst = int(sys.argv[2]) if len(sys.argv) > 2 else 0


def is_dropped(number):
    return 1 <= number <= burst if burst else number % 2 == 0


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        if burst and self.path.endswith(("/revoke", "/watch")):
            return
        store = http.client.HTTPConnection(sys.argv[1].removeprefix("http://"))
        store.request("POST", self.path, self.rfile.read(int(self.headers["Content-Length"])))
        response = store.getresponse()
        body = response.read()
        if self.path.endswith("/txn") and is_dropped(next(transactions)):
            print("dropped", flush=True)
            return
        self.send_response_only(response.status)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)


server = http.server.HTTPServer(("127.0.0.1", 0), Handler)
print(f"http://127.0.0.1:{server.server_port}", flush=True)
server.serve_forever()

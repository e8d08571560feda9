"""Forwards requests to a store, but drops the response to every other transaction.

It prints its URL, and then a line for each dropped response.

    lossy_proxy.py STORE-URL
"""

import http.client
import http.server
import itertools
import sys

transactions = itertools.count()


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        store = http.client.HTTPConnection(sys.argv[1].removeprefix("http://"))
        store.request("POST", self.path, self.rfile.read(int(self.headers["Content-Length"])))
        response = store.getresponse()
        body = response.read()
        if self.path.endswith("/txn") and next(transactions) % 2 == 0:
            print("dropped", flush=True)
            return
        self.send_response_only(response.status)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)


server = http.server.HTTPServer(("127.0.0.1", 0), Handler)
print(f"http://127.0.0.1:{server.server_port}", flush=True)
server.serve_forever()

"""Runs a client, and kills it when the store has served a number of its requests.

    interrupt_after.py COUNT STORE-URL COMMAND [ARG...]

The client finds a proxy in HOLDFAST_STORE, and does not receive the last response. The exit status
is the client's, or 137 if it was killed.
"""

import http.client
import http.server
import itertools
import os
import subprocess
import sys

sys.dont_write_bytecode = True
import background

requests = itertools.count(1)


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        store = http.client.HTTPConnection(sys.argv[2].removeprefix("http://"))
        store.request("POST", self.path, self.rfile.read(int(self.headers["Content-Length"])))
        response = store.getresponse()
        body = response.read()
        if next(requests) == int(sys.argv[1]):
            client.kill()
            return
        self.send_response_only(response.status)
        self.send_header("Content-Length", len(body))
        self.send_header("Connection", "close")
        self.end_headers()
        self.wfile.write(body)


def serve_client():
    background.start(server.serve_forever)
    status = client.wait()
    return 128 - status if status < 0 else status


server = http.server.HTTPServer(("127.0.0.1", 0), Handler)
os.environ["HOLDFAST_STORE"] = f"http://127.0.0.1:{server.server_port}"
client = subprocess.Popen(sys.argv[3:])
background.run_main(serve_client)

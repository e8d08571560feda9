"""Serves one store at two URLs, which it prints. The first to receive a watch then fails.

That server confirms the watch but delivers no events, and refuses to renew leases. It still answers
reads, so the watch's own probe never finds fault with it. It creates the file `watching`.

    half_dead_proxy.py STORE-URL
"""

import http.server
import os
import pathlib
import sys
import threading
import urllib.error
import urllib.request

sys.dont_write_bytecode = True
sys.path.append(os.path.join(os.path.dirname(__file__), os.pardir))
import background

failed_servers = []


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        if self.server in failed_servers and self.path.endswith("/keepalive"):
            return  # close the connection without a response
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        try:
            response = opener.open(sys.argv[1] + self.path, body)
        except urllib.error.HTTPError as error:
            response = error
        self.send_response(response.status)
        self.end_headers()
        for line in response:
            self.wfile.write(line)
            if self.path.endswith("/watch") and failed_servers in ([], [self.server]):
                failed_servers[:] = [self.server]
                pathlib.Path("watching").touch()
                threading.Event().wait()


def serve(first, second):
    background.start(first.serve_forever)
    second.serve_forever()


servers = [http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) for _ in range(2)]
print(",".join(f"http://127.0.0.1:{server.server_port}" for server in servers), flush=True)
background.run_main(serve, *servers)

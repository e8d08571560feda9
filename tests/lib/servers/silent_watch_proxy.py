"""Serves a store at a URL, which it prints, but delivers no events after it has confirmed a watch.

All other requests succeed, as behind a load balancer when the member with the watch has frozen.
Each watch adds a line to the file `watches`.

    silent_watch_proxy.py STORE-URL
"""

import http.server
import os
import sys
import threading
import urllib.error
import urllib.request

sys.dont_write_bytecode = True
sys.path.append(os.path.join(os.path.dirname(__file__), os.pardir))
import background


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        try:
            response = opener.open(sys.argv[1] + self.path, body)
        except urllib.error.HTTPError as error:
            response = error
        self.send_response(response.status)
        self.end_headers()
        for line in response:
            self.wfile.write(line)
            if self.path.endswith("/watch"):
                with open("watches", "a", encoding="ascii") as watches:
                    print(file=watches)
                threading.Event().wait()


server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
print(f"http://127.0.0.1:{server.server_port}", flush=True)
background.run_main(server.serve_forever)

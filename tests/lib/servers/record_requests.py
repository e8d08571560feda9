"""An HTTP server that prints each request as a JSON object on one line.

usage: record_requests.py PORT [CERTIFICATE KEY]

It prints nothing else, and creates the file PORT.ready once it listens. While the file
PORT.response exists, its first word is the status of each response, and the rest is the body.
Otherwise the status is 204. The first part of a path may ask for misbehavior:

/hang     never respond
/endless  send a body that never ends
/busy     ask the client to retry after 2 seconds
/echo     append the Authorization header to the body
"""
import contextlib
import http.server
import json
import pathlib
import ssl
import sys
import threading
import time


class Handler(http.server.BaseHTTPRequestHandler):
    def respond(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        try:
            status, _, text = pathlib.Path(port + ".response").read_text().strip().partition(" ")
        except FileNotFoundError:
            status, text = "204", ""
        headers = {name.lower(): ", ".join(self.headers.get_all(name)) for name in self.headers}
        request = {"method": self.command, "path": self.path, "headers": headers, "body": body}
        request["time"] = time.monotonic()
        with output_lock:
            print(json.dumps({**request, "status": int(status)}), flush=True)
        if self.path.startswith("/hang"):
            threading.Event().wait()
        if self.path.startswith("/echo"):
            text += " " + headers["authorization"]
        self.send_response(int(status))
        if self.path.startswith("/busy"):
            self.send_header("Retry-After", "2")
        if self.path.startswith("/endless"):
            self.end_headers()
            with contextlib.suppress(OSError):
                while True:
                    self.wfile.write(b"x" * 65536)
            return
        self.send_header("Content-Length", str(len(text.encode())))
        self.end_headers()
        self.wfile.write(text.encode())

    def log_message(self, *_):
        pass

    do_GET = do_PATCH = do_POST = do_PUT = respond


port = sys.argv[1]
output_lock = threading.Lock()
server = http.server.ThreadingHTTPServer(("127.0.0.1", int(port)), Handler)
if len(sys.argv) > 2:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*sys.argv[2:])
    server.socket = context.wrap_socket(server.socket, server_side=True)
pathlib.Path(port + ".ready").touch()
server.serve_forever()

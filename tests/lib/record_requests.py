"""An HTTP server that prints each request as a JSON object on one line.

usage: record_requests.py PORT

It prints nothing else, and creates the file PORT.ready once it listens. While the file
PORT.response exists, its first word is the status of each response, and the rest is the body.
Otherwise the status is 204.
"""
import http.server
import json
import pathlib
import sys


class Handler(http.server.BaseHTTPRequestHandler):
    def respond(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        try:
            status, _, text = pathlib.Path(port + ".response").read_text().strip().partition(" ")
        except FileNotFoundError:
            status, text = "204", ""
        headers = {name.lower(): ", ".join(self.headers.get_all(name)) for name in self.headers}
        request = {"method": self.command, "path": self.path, "headers": headers, "body": body}
        print(json.dumps({**request, "status": int(status)}), flush=True)
        self.send_response(int(status))
        self.send_header("Content-Length", str(len(text.encode())))
        self.end_headers()
        self.wfile.write(text.encode())

    def log_message(self, *_):
        pass

    do_POST = do_PUT = respond


port = sys.argv[1]
server = http.server.HTTPServer(("127.0.0.1", int(port)), Handler)
pathlib.Path(port + ".ready").touch()
server.serve_forever()

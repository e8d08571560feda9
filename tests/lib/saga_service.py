#!/usr/bin/python3
"""An HTTP service that honors idempotency keys, for tests of saga steps.

    saga_service.py [CERTIFICATE KEY]

It writes its port to the file `port`. While the file `down` exists at its start, it refuses
connections. Every request is appended to `requests`, and one that takes effect to `effects`, as
JSON. A request to /NAME/... is answered with a new ID, unless the file NAME.faults has lines left.
Each request then consumes one of them:

    503            any status: respond with it, without an effect
    503 later      likewise, and ask the client to retry in an hour
    lose           take effect, and close the connection without a response
    hang           take effect, and respond once the file NAME.go exists
    body TEXT      take effect, and respond with this body
"""

import http.server
import json
import os
import pathlib
import ssl
import sys
import threading
import time

lock = threading.Lock()
responses = {}


def take_fault(name):
    path = pathlib.Path(f"{name}.faults")
    lines = path.read_text().splitlines(keepends=True) if path.exists() else []
    if lines:
        path.write_text("".join(lines[1:]))
    return lines[0].strip() if lines else ""


def append(path, record):
    with open(path, "a") as file:
        print(json.dumps(record), file=file)


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def handle_request(self):
        text = self.rfile.read(int(self.headers["Content-Length"])).decode()
        key, name = self.headers["Idempotency-Key"], self.path.split("/")[1].split("?")[0]
        record = {"request": f"{self.command} {self.path}", "key": key, "text": text,
                  "body": json.loads(text or "null"), "token": self.headers["Authorization"]}
        with lock:
            fault = take_fault(name)
            is_for_later = fault.endswith(" later")
            fault = fault.removesuffix(" later")
            append("requests", record)
            if not fault.isdigit() and key not in responses:
                append("effects", record)
                new_id = json.dumps({"id": f"{name}-{len(responses) + 1}"})
                responses[key] = fault[5:] if fault.startswith("body ") else new_id
        while fault == "hang" and not os.path.exists(f"{name}.go"):
            time.sleep(0.02)
        if fault == "lose":
            self.close_connection = True
            return
        body = (f"fault {fault}" if fault.isdigit() else responses[key]).encode()
        self.send_response(int(fault) if fault.isdigit() else 201)
        if is_for_later:
            self.send_header("Retry-After", "3600")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_PUT = do_DELETE = handle_request


server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler, bind_and_activate=False)
server.server_bind()
if not os.path.exists("down"):
    server.server_activate()
if len(sys.argv) == 3:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(sys.argv[1], sys.argv[2])
    server.socket = context.wrap_socket(server.socket, server_side=True)
pathlib.Path("port.new").write_text(str(server.server_port))
os.rename("port.new", "port")
while os.path.exists("down"):
    time.sleep(0.02)
server.server_activate()
server.serve_forever()

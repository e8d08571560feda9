"""An HTTPS server that answers every request with status 204.

usage: tls_receiver.py PORT NAME CA

It presents NAME.pem, and accepts an optional client certificate from CA.pem. It prints "ready", and
then the method of each request and the common name of its client, or "-".
"""
import http.server
import ssl
import sys


class Handler(http.server.BaseHTTPRequestHandler):
    def respond(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        certificate = self.connection.getpeercert()
        print(self.command, certificate["subject"][0][0][1] if certificate else "-", flush=True)
        self.send_response(204)
        self.end_headers()

    do_GET = do_POST = respond


port, name, ca = sys.argv[1:]
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(name + ".pem", name + ".key")
context.load_verify_locations(ca + ".pem")
context.verify_mode = ssl.CERT_OPTIONAL
server = http.server.HTTPServer(("127.0.0.1", int(port)), Handler)
server.socket = context.wrap_socket(server.socket, server_side=True)
print("ready", flush=True)
server.serve_forever()

"""A server that speaks just enough of a protocol to start TLS, and prints what it receives.

    starttls_server.py PORT PROTOCOL MODE CERTIFICATE

PROTOCOL is tls, smtp, imap, pop3, ftp or ldap. MODE is one of:

    tls     offer STARTTLS, and make the handshake with CERTIFICATE.pem and CERTIFICATE.key
    plain   neither offer nor accept STARTTLS
    hang    accept STARTTLS, and then send nothing
    blank   send endless empty lines instead of a greeting
"""

import socketserver
import ssl
import sys

PORT, PROTOCOL, MODE, CERTIFICATE = sys.argv[1:]
OFFERS = MODE != "plain"
GREETINGS = {"smtp": "220 hello\r\n", "imap": "* OK hello\r\n", "pop3": "+OK hello\r\n",
             "ftp": "220-hello\r\n220 hello\r\n"}
CAPABILITIES = {
    # An empty line must not pass for the end of HTTP headers.
    "smtp": "250-hello\r\n\r\n" + "250-STARTTLS\r\n" * OFFERS + "250 AUTH PLAIN",
    "imap": "* CAPABILITY IMAP4rev1" + " STARTTLS" * OFFERS + "\r\n{tag} OK done",
    "pop3": "+OK\r\n" + "STLS\r\n" * OFFERS + "USER\r\n.",
}
ACCEPTED = {"smtp": "220 go", "imap": "{tag} OK go", "pop3": "+OK go", "ftp": "234 go"}
REFUSED = {"smtp": "502 no", "imap": "{tag} BAD no", "pop3": "-ERR no", "ftp": "502 no"}


def respond(request):
    """Return the response to a request, and whether TLS follows it."""
    if PROTOCOL == "ldap":
        # Refuse everything but StartTLS, as a server without anonymous binds does.
        starts = OFFERS and b"1.3.6.1.4.1.1466.20037" in request
        operation, result = request[5] + 1, 0 if starts else 48
        return bytes([48, 12, 2, 1, request[4], operation, 7, 10, 1, result, 4, 0, 4, 0]), starts
    words = request.decode().split()
    starts = OFFERS and bool({"STARTTLS", "STLS", "TLS"} & set(words))
    lists = {"EHLO", "CAPABILITY", "CAPA"} & set(words)
    text = (CAPABILITIES if lists else ACCEPTED if starts else REFUSED)[PROTOCOL]
    return (text.format(tag=words[0]) + "\r\n").encode(), starts


class Handler(socketserver.BaseRequestHandler):
    def handle(self):
        peer, starts = self.request, PROTOCOL == "tls" and OFFERS
        while MODE == "blank":
            peer.sendall(b"\n" * 50000)
        peer.sendall(GREETINGS.get(PROTOCOL, "" if OFFERS or PROTOCOL == "ldap" else "hello\r\n")
                     .encode())
        while True:
            if starts and MODE == "hang":
                peer.recv(1)
                print("hanging", flush=True)
                while peer.recv(4096):
                    pass
                return
            if starts:
                peer = context.wrap_socket(peer, server_side=True)
            request = peer.recv(4096)
            if not request:
                return
            print(request, flush=True)
            response, starts = respond(request)
            peer.sendall(response)


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = daemon_threads = True

    def handle_error(self, request, client_address):
        print("error:", sys.exc_info()[1], flush=True)


context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(CERTIFICATE + ".pem", CERTIFICATE + ".key")
context.sni_callback = lambda peer, name, _: print("name:", name, flush=True)
server = Server(("127.0.0.1", int(PORT)), Handler)
print("ready", flush=True)
server.serve_forever()

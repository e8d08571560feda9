"""An HTTP server that interrupts a download, and answers the range requests as the path says.

It prints its port, and serves until it is killed.
"""
import socket

DATE = "Last-Modified: Mon, 01 Jan 2024 00:00:00 GMT"
LATER = "Last-Modified: Tue, 02 Jan 2024 00:00:00 GMT"
ONE, TWO, REST = 'ETag: "1"', 'ETag: "2"', "Content-Range: bytes 4-9/10"


def response(status, body, *headers):
    return "\r\n".join([f"HTTP/1.1 {status} X", "Connection: close", *headers, "", body])


def whole(status, body, *headers):
    return response(status, body, f"Content-Length: {len(body)}", *headers)


CUT = response(200, "0123", ONE, "Content-Length: 10")
CUT_DATED = response(200, "0123", DATE, "Content-Length: 10")
CUT_AT_END = response(200, "a\r\n0123456789\r\n", ONE, "Transfer-Encoding: chunked")
RESPONSES = {
    "/other-tag": [CUT, whole(206, "xxxxxx", TWO, REST)],
    "/other-date": [CUT_DATED, whole(206, "xxxxxx", LATER, REST)],
    "/other-size": [CUT, whole(206, "xxxxxx", "Content-Range: bytes 4-9/12")],
    "/other-file": [CUT_AT_END, whole(200, "xxxxxxxxxx", TWO)],
    "/untagged-file": [CUT_AT_END, whole(200, "xxxxxxxxxx")],
    "/shrunk": [CUT_AT_END, whole(416, "", "Content-Range: bytes */2")],
    "/untagged": [CUT, whole(206, "456789", REST)],
    "/weak": [CUT, whole(206, "456789", 'ETag: W/"1"', REST)],
    "/dated": [CUT_DATED, whole(206, "456789", TWO, DATE, REST)],
    "/status-200": [CUT, whole(200, "456789", ONE, REST)],
    "/complete-200": [CUT_AT_END, whole(200, "0123456789", ONE)],
    "/parts": [CUT, whole(206, "45", ONE, "Content-Range: bytes 4-5/10"),
               whole(206, "6789", ONE, "Content-Range: bytes 6-9/10")],
}

with socket.create_server(("127.0.0.1", 0)) as server:
    print(server.getsockname()[1], flush=True)
    while True:
        with server.accept()[0] as peer, peer.makefile() as request:
            path = request.readline().split()[1]
            while request.readline().strip():
                pass
            peer.sendall(RESPONSES[path].pop(0).encode())

# ckcheck fetch from a server that floods it with trailer fields, which libcurl keeps in memory.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common

@test "ckcheck: fetch limits the size of a response's trailers" {
	echo x >f
	sha256sum f >SUMS
	mkdir to
	run -1 python3 -c '
import contextlib, socket, subprocess, sys
server = socket.create_server(("127.0.0.1", 0))
url = "http://127.0.0.1:%d/" % server.getsockname()[1]
child = subprocess.Popen(["ckcheck", "fetch", "-C", "to", "SUMS", url])
peer = server.accept()[0]
server.close()
peer.recv(65536)
with contextlib.suppress(OSError):
    peer.sendall(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nx\n\r\n0\r\n"
                 + (b"a: " + b"b" * 1000 + b"\r\n") * 2000 + b"\r\n")
sys.exit(child.wait())'
	[[ $output == *MISSING* ]]
}

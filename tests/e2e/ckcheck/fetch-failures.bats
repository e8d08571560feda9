# What ckcheck keeps and reports when a transfer or a repair fails.

bats_require_minimum_version 1.5.0
load ../../lib/common

setup()
{
	setup_directory
	mkdir src dst
	seq 100000 >src/a
	(cd src && sha256sum a) >S
}

teardown()
{
	end_jobs
}

@test "ckcheck fetch: a failed repair leaves no second link to the file" {
	needs_strace
	echo edit >dst/a
	run -1 strace -f -o trace -e inject=/rename:error=EIO ckcheck fetch --repair -C dst S src
	assert_file_is dst/a edit
	assert_equal "$(stat -c %h dst/a)" 1
}

@test "ckcheck fetch: a full disk is not blamed on the sources" {
	needs_strace
	run -1 strace -f -o trace -e inject=pwrite64:error=ENOSPC ckcheck fetch -C dst S src
	[[ $output == *'cannot write a: not enough space'* && $output != *'needs a source'* ]]
}

# bats test_tags=slow
@test "ckcheck check --base: a server whose name does not resolve is dropped" {
	(cd src && split -n 8 a && sha256sum x*) >S
	# The label is too long for DNS, so no query is sent.
	export no_proxy=invalid
	run ! ckcheck check -j 1 --base "http://$(printf 'x%.0s' {1..64}).invalid/" S
	[[ $output == *'the server keeps failing'* ]]
}

@test "ckcheck fetch: a mirror with too much or too little data spares the partial file" {
	port=$(free_port)
	python3 - "$port" 3>&- 4>&- <<-'END' &
		import sys
		from http.server import BaseHTTPRequestHandler, HTTPServer
		class Mirror(BaseHTTPRequestHandler):
		    def do_GET(self):
		        start = int(self.headers.get("Range", "bytes=0-")[6:-1])
		        data = open("src/a", "rb").read()
		        data = {"/long/a": data * 3, "/short/a": data[:9]}.get(self.path, data)
		        with open("start", "w") as log:
		            print(start, file=log)
		        self.send_response(416 if start > len(data) else 206 if start else 200)
		        if 0 < start < len(data):
		            self.send_header("Content-Range", f"bytes {start}-{len(data) - 1}/*")
		        self.end_headers()
		        self.wfile.write(data[start:])
		HTTPServer(("127.0.0.1", int(sys.argv[1])), Mirror).serve_forever()
	END
	wait_until 60 curl -f "http://127.0.0.1:$port/short/a"
	sum=$(python3 -c 'import os, struct; os.write(1, struct.pack("I", os.geteuid()) + b"a")' |
		sha256sum)
	for mirror in long short; do
		head -c 1000 src/a >"dst/.holdfast-${sum:0:32}.tmp"
		ckcheck fetch --max-size 1M -C dst S "http://127.0.0.1:$port"/{"$mirror",good}
		assert_file_is start 1000
		rm dst/a
	done
}

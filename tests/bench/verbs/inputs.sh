# Functions for the scripts that make the inputs of dev/bench/verbs. The size of the input is $n.
# shellcheck shell=sh disable=SC2154

# lines AWK-EXPRESSION...: print a line with these printf arguments for each i from 1 to n.
lines() {
	awk -v n="$n" "BEGIN { for (i = 1; i <= n; i++) printf $* }"
}

# random_bytes COUNT
random_bytes() {
	openssl enc -aes-128-ctr -K "$(printf %032d 1)" -iv "$(printf %032d 2)" </dev/zero \
		2>/dev/null | head -c "$1"
}

# make_tree DIR: create n different files of 1 KiB, in directories of 100.
make_tree() {
	seq -f "$1/%g" 0 $((n / 100)) | xargs mkdir -p
	awk -v n="$n" -v top="$1" 'BEGIN {
		for (i = 0; i < n; i++) {
			name = top "/" int(i / 100) "/file-" i
			printf "%1023d\n", i >name
			close(name)
		}
	}'
}

# make_mixed_tree DIR: create n files as in a home directory: most are small and a few are large,
# and they lie at different depths, in directories of about ten.
make_mixed_tree() {
	awk -v n="$n" -v top="$1" 'BEGIN {
		split("txt jpg c tar.gz pdf json", types)
		directory[0] = top
		for (i = 1; i <= n / 10; i++)
			directory[i] = directory[int(rand() * i)] "/part " i
		for (i = 0; i <= n / 10; i++)
			print directory[i] | "xargs -d \"\\n\" mkdir -p"
		close("xargs -d \"\\n\" mkdir -p")
		for (i = 0; i < n; i++) {
			name = directory[int(rand() * n / 10)] "/Item-" i "." types[1 + i % 6]
			for (size = 2 ^ (5 + 12 * rand() ^ 2); size > 0; size -= 32)
				printf "%15d%16d\n", i, size >name
			close(name)
		}
	}'
}

# serve COMMAND...: start a daemon that runs until the input is removed, and wait until it is ready.
serve() {
	rm -f ready
	mkfifo ready
	"$@" --ready-fd 3 3>ready >>served 2>&1 &
	echo $! >>pids
	read -r _ <ready
}

# serve_files: serve the current directory over HTTP, at the URL in the file "url".
serve_files() {
	port=$(free_port)
	echo "http://127.0.0.1:$port" >url
	python3 -m http.server --bind 127.0.0.1 "$port" >>served 2>&1 &
	echo $! >>pids
	hbmon wait --pid $! "127.0.0.1:$port"
}

# delete_keys PREFIX: delete the keys that continue with a hexadecimal digit. A single request would
# be too much work for Redis.
delete_keys() {
	for digit in 0 1 2 3 4 5 6 7 8 9 a b c d e f; do
		paxosctl del --prefix "$1$digit" || [ $? = 1 ]
	done
}

# write_native: write the script "native PREFIX", which prints the keys with that prefix and their
# values with the store's own client. A local store and Redis print all their keys.
write_native() {
	case $store in
	local)
		echo "sqlite3 store.db 'SELECT hex(key), hex(value) FROM entries'"
		;;
	postgres)
		echo "psql -XAt -d '$HOLDFAST_STORE' -c 'SELECT * FROM holdfast.keys ORDER BY key'"
		;;
	redis)
		for request in 'ZRANGE {holdfast}:index 0 -1' 'HGETALL {holdfast}:records' \
			'HGETALL {holdfast}:values'; do
			echo "redis-cli -u $HOLDFAST_STORE $request"
		done
		;;
	*)
		echo "curl -fsS $HOLDFAST_STORE/v3/kv/range" \
			"-d '{\"key\":\"AA==\",\"range_end\":\"AA==\"}'"
		;;
	esac >native
}

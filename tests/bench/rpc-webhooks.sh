# Benchmarks of the webhooks of rpc serve against adnanh/webhook. Sourced by dev/bench/bench, which
# defines row. Both servers verify a GitHub signature, match the branch, pass the commit to echo and
# respond with its output. Only rpc also records each delivery ID on disk, and flushes the file
# systems before it does so unless the method has `sync = no`.
# shellcheck shell=sh disable=SC2154,SC2034

hooks_dir=$bench_dir/hooks

write_hook_configurations() {
	(umask 077 && openssl rand -hex 32 >"$hooks_dir/secret")
	cat >"$hooks_dir/rpc.conf" <<-END
		hook-listen = 127.0.0.1:$hooks_our_port
		[method deploy]
		command = /bin/echo
		webhook = github $hooks_dir/secret
		match = ref is refs/heads/main
		argument = after matches [0-9a-f]{40}
		webhook-reply = output
		concurrency = 8
	END
	chmod 644 "$hooks_dir/rpc.conf"
	cat >"$hooks_dir/hooks.json" <<-END
		[{"id": "deploy", "execute-command": "/bin/echo",
		"include-command-output-in-response": true,
		"pass-arguments-to-command": [{"source": "payload", "name": "after"}],
		"trigger-rule-mismatch-http-response-code": 422,
		"trigger-rule": {"and": [
		{"match": {"type": "payload-hmac-sha256", "secret": "$(cat "$hooks_dir/secret")",
		"parameter": {"source": "header", "name": "X-Hub-Signature-256"}}},
		{"match": {"type": "value", "value": "refs/heads/main",
		"parameter": {"source": "payload", "name": "ref"}}},
		{"match": {"type": "regex", "regex": "^[0-9a-f]{40}\$",
		"parameter": {"source": "payload", "name": "after"}}}]}}]
	END
}

# Write a push of a typical size, and the script `send PORT COUNT`. The script sends the next
# batch of prepare_hooks over eight connections, and fails unless the command has run COUNT times.
write_hook_sender() {
	awk 'BEGIN {
		printf "{\"ref\":\"refs/heads/main\",\"after\":\"%040d\",\"repository\":{", 7
		for (i = 0; i < 100; i++)
			printf "\"url_%d\":\"https://example.org/repos/%040d\",", i, i
		print "\"name\":\"application\"}}"
	}' >"$hooks_dir/body"
	cat >"$hooks_dir/requests.py" <<-'END'
		import hmac, sys, time
		secret, push = open("secret").read().strip(), open("body").read()
		run = time.time_ns()
		def request(name):
		    body = f'{{"delivery":"{name}",{push[1:].strip()}'
		    signature = hmac.digest(secret.encode(), body.encode(), "sha256").hex()
		    return (f"url = http://127.0.0.1:{sys.argv[1]}/hooks/deploy\n"
		            f"data-binary = {body}\nheader = Content-Type:application/json\n"
		            f"header = X-GitHub-Event:push\nheader = X-GitHub-Delivery:{name}\n"
		            f"header = X-Hub-Signature-256:sha256={signature}\n")
		print("next\n".join(request(f"{run}-{i}") for i in range(int(sys.argv[2]))))
	END
	cat >"$hooks_dir/send" <<-'END'
		cd "$(dirname "$0")"
		for batch in batch."$1".*; do break; done
		curl --no-progress-meter -Z --parallel-immediate --parallel-max 8 -K "$batch" \
			>replies && mv "$batch" "sent.$batch" || exit
		[ "$(grep -c '^0*7$' replies)" = "$2" ]
	END
}

# prepare_hooks BATCHES COUNT: sign distinct deliveries for both servers, so that this is not timed.
prepare_hooks() (
	cd "$hooks_dir" || exit
	for port in "$hooks_our_port" "$hooks_peer_port"; do
		for batch in $(seq "$1"); do
			python3 requests.py "$port" "$2" >"batch.$port.$batch"
		done
	done
	sync batch.*
)

# compare_hook_memory FIELD CLAIM TITLE: add a row for a field of both servers' smaps_rollup. Our
# figure includes the watchdog process, which has the same command line as the server.
compare_hook_memory() {
	hooks_files=$(pgrep -f "serve --config $hooks_dir/" | sed 's,.*,/proc/&/smaps_rollup,')
	# shellcheck disable=SC2086 # a list of paths
	awk -v field="$1:" -v claim="$2" -v title="$3" -v table="$table" -v missed="$missed" '
		$1 == field { mib[FILENAME == ARGV[1] ? 2 : 1] += $2 / 1024 }
		END {
			ratio = mib[2] / mib[1]
			printf "%s\tadnanh/webhook\tMiB\t%s\t%f\t%f\t%.2f\t0\n", title, claim,
				mib[1], mib[2], ratio >>table
			printf "%sok - %s: %.2f MiB, adnanh/webhook %.2f, ratio %.2f (claim %s)\n",
				(ratio < claim + 0 ? missed : ""), title, mib[1], mib[2], ratio,
				claim
		}' "/proc/$hooks_peer/smaps_rollup" $hooks_files
}

start_our_hooks() {
	rpc serve --config "$hooks_dir/rpc.conf" --listen "unix:$hooks_dir/socket" \
		--state-dir "$hooks_dir/state" 2>/dev/null &
	hooks_ours=$!
}

# await_hooks PORT
await_hooks() {
	curl -s -o /dev/null --retry 30 --retry-delay 1 --retry-connrefused \
		"http://127.0.0.1:$1/livez" || failed 'starting a webhook server'
}

# The server is idle only when the child that has flushed for it is gone.
await_idle_hooks() {
	pidwait -x -P "$hooks_ours" lease-shelter || :
}

# tree_ticks PID: print the CPU time of a process and all its descendants, including finished ones.
tree_ticks() (
	ticks=$(sed 's/.*) //' "/proc/$1/stat" | awk '{ print $12 + $13 + $14 + $15 }')
	for child in $(pgrep -P "$1"); do
		ticks=$((ticks + $(tree_ticks "$child")))
	done
	echo "$ticks"
)

# compare_hook_time TITLE CPU-CLAIM: add a row for the time, and one for the CPU time that the
# servers and their commands use in an average run.
compare_hook_time() {
	prepare_hooks "$((rounds + 1))" "$hooks_count"
	hooks_ticks="$(tree_ticks "$hooks_ours") $(tree_ticks "$hooks_peer")"
	row wall 1 "$1" "sh $hooks_dir/send $hooks_our_port $hooks_count" \
		adnanh/webhook "sh $hooks_dir/send $hooks_peer_port $hooks_count"
	await_idle_hooks # a child that exits while tree_ticks runs would be missed
	measurement=$(echo "$hooks_ticks $(tree_ticks "$hooks_ours") $(tree_ticks "$hooks_peer")" |
		awk -v ticks="$(($(getconf CLK_TCK) * (rounds + 1)))" '{
			ours = ($3 > $1 ? $3 - $1 : 1) / ticks
			peer = ($4 - $2) / ticks
			printf "- - %.4f %.4f - %.2f 0\n", ours, peer, peer / ours
		}')
	same_row cpu "$2"
}

if uses webhook; then
	for_tool rpc
	mkdir "$hooks_dir"
	hooks_our_port=$("${HOLDFAST_BUILD:-build/release}/tests/lib/free_port")
	hooks_peer_port=$("${HOLDFAST_BUILD:-build/release}/tests/lib/free_port")
	write_hook_configurations
	write_hook_sender
	prepare_hooks 1 1
	start_our_hooks
	webhook -hooks "$hooks_dir/hooks.json" -ip 127.0.0.1 -port "$hooks_peer_port" &
	hooks_peer=$!
	for hooks_port in "$hooks_our_port" "$hooks_peer_port"; do
		await_hooks "$hooks_port"
		sh "$hooks_dir/send" "$hooks_port" 1 || failed 'the first webhook'
	done
	await_idle_hooks
	# RSS counts the pages that our two processes share twice, and PSS divides them.
	compare_hook_memory Rss 3 'resident memory of an idle webhook server'
	compare_hook_memory Pss 3 'proportional memory (PSS) of an idle webhook server'
	hooks_count=$((bench_files / 20))
	hooks_title="$hooks_count signed webhooks"
	compare_hook_time "$hooks_title, with sync = yes" 0.8
	kill "$hooks_ours"
	wait "$hooks_ours" || :
	echo 'sync = no' >>"$hooks_dir/rpc.conf"
	start_our_hooks
	await_hooks "$hooks_our_port"
	compare_hook_time "$hooks_title, with sync = no" -
	kill "$hooks_ours" "$hooks_peer"
	wait "$hooks_ours" "$hooks_peer" 2>/dev/null || :
	rm -r "$hooks_dir"
fi

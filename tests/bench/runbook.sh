# Benchmarks of runbooks against two workflow engines. Sourced by dev/bench/bench, which defines
# row.
#
# Every step is a child process, and its result is synced before the next step starts. once and DBOS
# use the same PostgreSQL server, and Temporal's development server uses SQLite. The peers' workers
# are warm, whereas once starts and connects in every round. The peers flush none of the files that
# a step has written, so once is also measured with --no-sync.
#
# $HOLDFAST_WORKFLOW_PEERS names a directory like that of dev/deps/fetch-workflow-peers. Without it,
# --write downloads the peers, and the smoke run skips the suite.
# shellcheck shell=sh disable=SC2154

# shellcheck source=/dev/null
. ./tests/bench/store/servers.sh
# shellcheck source=/dev/null
. ./tests/bench/store/tally.sh

for_tool once
free_port=${HOLDFAST_BUILD:-build/release}/tests/lib/free_port
book_dir=$bench_dir/workflows book_steps=100 engine_pids=''
[ "$mode" = --write ] || book_steps=3

# Set engines to the directory of the peers, and record their versions.
uses_engines() {
	engines=${HOLDFAST_WORKFLOW_PEERS:-}
	if [ -z "$engines" ] && [ "$mode" = --write ]; then
		engines=$(dev/deps/fetch-workflow-peers) ||
			unavailable 'cannot download DBOS and Temporal' || return
	fi
	[ -n "$engines" ] && [ -d "$engines/node_modules" ] && [ -x "$engines/env/bin/temporal" ] ||
		unavailable 'HOLDFAST_WORKFLOW_PEERS does not name DBOS and Temporal' || return
	uses node postgres psql || return
	engines=$(realpath "$engines")
	{
		for sdk in @dbos-inc/dbos-sdk @temporalio/worker; do
			node -p "'$sdk ' + require('$engines/node_modules/$sdk/package').version"
		done
		"$engines/env/bin/temporal" --version |
			sed 's/.*Server \([^,)]*\).*/Temporal server \1/'
	} >>"$bench_dir/versions"
}

# Each side's step logs its number, and fails if the file broken.NUMBER exists.
write_runbook() {
	cp -R tests/bench/runbook "$book_dir"
	ln -s "$engines/node_modules" "$book_dir/node_modules"
	for side in ours peer; do
		cat >"$book_dir/$side" <<-END
			#!/bin/sh
			echo \$1 >>$book_dir/$side.log
			[ ! -e $book_dir/broken.\$1 ]
		END
		chmod +x "$book_dir/$side"
	done
	repeated "$book_steps" "once step \$i -- $book_dir/ours \$i" >"$book_dir/runbook"
}

# start_engine [NAME=VALUE...] COMMAND...: start a process of a peer. It inherits no settings that
# could turn on telemetry or select a hosted service.
start_engine() {
	env -i PATH="$PATH" HOME="$book_dir" "$@" >>"$book_dir/engine.log" 2>&1 </dev/null &
	engine_pid=$! engine_pids="$! $engine_pids"
}

# wait_until COMMAND...: wait until COMMAND succeeds, unless the newest process exits.
wait_until() {
	last_s=$(($(date +%s) + 180))
	until "$@" >/dev/null 2>&1; do
		if ! kill -0 "$engine_pid" 2>/dev/null || [ "$(date +%s)" -gt "$last_s" ]; then
			tail -n 20 "$book_dir/engine.log" >&2
			failed 'runbook: a peer does not start'
			return 1
		fi
		sleep 0.5
	done
}

stop_engines() {
	for pid in $engine_pids; do
		kill -9 "$pid" 2>/dev/null || true
		wait "$pid" 2>/dev/null || true
	done
	engine_pids=''
}

# The version check is the server's telemetry. The write-ahead log, eager activities and the higher
# polling rate all make it faster than its defaults do.
start_temporal() {
	temporal_port=$("$free_port")
	start_engine TEMPORAL_VERSION_CHECK_DISABLED=1 "$engines/env/bin/temporal" \
		server start-dev --headless --ip 127.0.0.1 --port "$temporal_port" \
		--db-filename "$book_dir/temporal.db" \
		--sqlite-pragma journal_mode=WAL --sqlite-pragma synchronous=FULL \
		--dynamic-config-value frontend.enableServerVersionCheck=false \
		--dynamic-config-value system.enableActivityEagerExecution=true \
		--dynamic-config-value history.transferProcessorMaxPollRPS=1000
	wait_until env -i HOME="$book_dir" "$engines/env/bin/temporal" \
		operator namespace describe --namespace default --address "127.0.0.1:$temporal_port"
}

# start_worker dbos|temporal SERVER: start a worker and warm it up. Set request to its client.
start_worker() {
	engine=$1 worker_port=$("$free_port")
	request="$book_dir/request $worker_port"
	start_engine NODE_ENV=production SERVER="$2" PORT="$worker_port" STEPS="$book_steps" \
		STEP="$book_dir/peer" node "$book_dir/$engine.js"
	wait_until bash -c ": </dev/tcp/127.0.0.1/$worker_port" || return
	for warm_up in $(seq "$rounds"); do
		$request run "warm-$warm_up" || { failed "runbook: $engine fails" && return 1; }
	done
	: >"$book_dir/peer.log"
}

# expect_steps FIRST: fail unless every run of each side has executed exactly the steps from FIRST
# to the last, in order. Reset the logs.
expect_steps() {
	for side in ours peer; do
		for _ in $(seq "$row_runs"); do seq "$1" "$book_steps"; done |
			cmp -s - "$book_dir/$side.log" ||
			failed "runbook, $engine: $side did not run just steps $1 to $book_steps"
		: >"$book_dir/$side.log"
	done
}

# numbered SIDE: print commands that set n to 1 in the first run of a side, then to 2, and so on.
numbered() {
	: >"$book_dir/$1.runs"
	echo "n=1; while read -r _; do n=\$((n + 1)); done <$book_dir/$1.runs"
	echo "echo >>$book_dir/$1.runs"
}

# runbook_row TITLE PEER-NAME run|checkpointed|resume [OPTION [TARGET]]
runbook_row() {
	row wall "${5:--}" "$1" \
		"$(numbered ours); once -q ${4:-} -s $empty_url $engine-$3${4:-}-\$n -- \
			sh $book_dir/runbook" \
		"$2" "$(numbered peer); $request $3 $3${4:-}-\$n"
}

# engine_rows PEER-NAME
engine_rows() {
	runbook_row "a runbook of $book_steps steps" "$1" run
	expect_steps 1
	runbook_row "a runbook of $book_steps steps, with --no-sync" "$1" run --no-sync
	expect_steps 1
	if [ "$engine" = dbos ]; then
		runbook_row "a runbook of $book_steps steps, with --no-sync" \
			'DBOS, checkpoint before each step' checkpointed --no-sync 1
		expect_steps 1
	fi

	# For each round, prepare a run whose last step has failed.
	: >"$book_dir/broken.$book_steps"
	for n in $(seq "$row_runs"); do
		if once -q -s "$empty_url" "$engine-resume-$n" -- sh "$book_dir/runbook" \
			>/dev/null 2>&1 || ! $request fail "resume-$n"; then
			failed "runbook, $engine: cannot prepare a failed run"
		fi
	done
	rm "$book_dir/broken.$book_steps"
	expect_steps 1

	runbook_row "resuming a runbook after $((book_steps - 1)) steps" "$1" resume
	expect_steps "$book_steps"
}

# The runbook is shorter, because each of its steps waits for several round trips.
distant_row() {
	start_servers distant || return 0
	book_dir=$bench_dir/distant book_steps=$(((book_steps + 4) / 5))
	write_runbook
	if start_worker dbos "$large_url"; then
		runbook_row "a runbook of $book_steps steps, at a round trip of 20 ms" DBOS run
		expect_steps 1
	fi
	stop_engines
	stop_servers
}

if uses_engines && start_servers postgres; then
	trap 'stop_engines; echo 1<>"$bench_dir/stop"; rm -rf "$bench_dir"' EXIT
	for setting in fsync synchronous_commit; do
		[ "$(psql -XAt -c "SHOW $setting" "$empty_url")" = on ] ||
			failed "runbook: PostgreSQL runs without $setting"
	done
	write_runbook
	if start_worker dbos "$large_url"; then
		engine_rows DBOS
	fi
	stop_engines
	if start_temporal && start_worker temporal "127.0.0.1:$temporal_port"; then
		engine_rows 'Temporal on SQLite'
	fi
	stop_engines
	stop_servers
	distant_row
	trap 'rm -rf "$bench_dir"' EXIT
fi

# The rules for time limits and lifetimes that all store tools share.

load ../../lib/common

setup()
{
	setup_directory
	export HOLDFAST_STORE=local:$PWD/store.db
}

# waiting_verb TOOL VERB ARG...: check which names the verb accepts for the limit of a request.
waiting_verb()
{
	run -64 "$1" "$2" --timeout 60 "${@:3}"
	run -64 "$1" "$2" -t 60 "${@:3}"
	"$1" "$2" --store-timeout 60 "${@:3}"
}

@test "time options: a verb with --wait has --store-timeout, but neither --timeout nor -t" {
	dcount incr n
	waiting_verb dlock run a -- true
	waiting_verb dlock acquire b
	waiting_verb once run key -- true
	waiting_verb dcount watch --until 'ge 1' n
	waiting_verb paxosctl decide key value
	waiting_verb paxosctl elect leader me -- true
}

@test "time options: other store verbs refuse --timeout and -t, and name --store-timeout" {
	for verb in 'dcount incr' 'paxosctl put' 'paxosctl copy' 'dlock who' 'once status'; do
		for option in --timeout -t; do
			# shellcheck disable=SC2086 # a tool and its verb
			run -64 $verb "$option" 60 name
			assert_output_has 'use --store-timeout'
		done
	done
}

@test "time options: a bare number means seconds for --grace, and is refused as a lifetime" {
	dlock --grace 2 a -- true
	paxosctl elect --grace 2 leader me -- true
	for call in 'once key -c true --keep-for' 'once gc --older' \
		'dcount incr --id a n --keep-for' 'tpc-coord run plan --keep-for' \
		'rpc serve --keep-for'; do
		# shellcheck disable=SC2086
		run_tool $call 30
		assert_status 64
		assert_stderr_has '30s, 30m or 30d'
	done
}

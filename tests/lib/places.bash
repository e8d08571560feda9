# shellcheck shell=bash disable=SC2154,SC2034 # shared with rpc.bash and the tests
# Runs a command in each place in which a tool can run one. Load rpc.bash first.

# prepare PLACE COMMAND [TIME]: set the array `call` to a command line that runs COMMAND, with a
# time limit if there is a TIME. COMMAND is shell text where that is accepted, and else a program.
prepare()
{
	local limit=(${3:+--time-limit "$3"}) monitor=127.0.0.1:1

	case $1 in
	dlock) call=(dlock ${3:+--ttl 2s} name -c "$2") ;;
	elect) call=(paxosctl elect ${3:+--ttl 2s} name value -- "$2") ;;
	guard) call=(dlock guard fence 1 -- "$2") ;;
	once) call=(once --keep always "${limit[@]}" key -c "$2") ;;
	retried) call=(once --retries 2 --retry-delay 1ms "${limit[@]}" key -c "$2") ;;
	step) call=(once runbook -- once step "${limit[@]}" name -c "$2") ;;
	try) call=(once try --retries 1 --retry-on 9 "${limit[@]}" -c "$2") ;;
	run) call=(hbmon run -n job --to "$monitor" --spool spool --retry-for 0 -- "$2") ;;
	unmonitored) call=(hbmon run -k absent --to "$monitor" --spool spool -- "$2") ;;
	send) call=(hbmon send -n name "$monitor" -- "$2") ;;
	wait) call=(hbmon wait --probe exec:true own -- "$2") ;;
	until) call=(hbmon until --interval 10ms -w "${3:-5m}" -c "$2") ;;
	probe) call=(hbmon live --fall 1 -t "${3:-1m}" --probe "exec:$2" own) ;;
	live) call=(hbmon live --every 1s --retries 0 -t 1m --probe exec:true own -- "$2") ;;
	on-lost) call=(dlock --on-lost "$2" name -c 'dlock break name; exec tail -f /dev/null') ;;
	ask)
		once key -c 'kill -9 $$' 2>/dev/null || :
		call=(once "${limit[@]}" --on-crash "ask:$2" key -c 'kill -9 $$')
		;;
	validator | tpc-hook)
		mkdir files
		printf '%s\n' 'a file:files' ' mkdir new' ' unchecked *' " validate $2" >plan
		[ "$1" = validator ] || printf '%s\n' "a exec:$2" ' own' >plan
		call=(tpc-coord run --log tpc-log ${3:+-t "$3"} plan)
		;;
	hook)
		server=127.0.0.1:$(free_port)
		call=(hbmon watch --listen "$server" --hook "$2" --hook-timeout "${3:-5m}")
		env -i "$HOLDFAST_BIN/hbmon" send -n own "$server" 2>/dev/null 3>&- 4>&- &
		sender=$!
		;;
	receiver)
		printf '%s\n' 'name = own' '[receiver r]' 'type = command' "command = $2" \
			"timeout = ${3:-1m}" >hbmon.conf
		call=(hbmon test-alert --config hbmon.conf --no-monitor)
		;;
	watch)
		paxosctl put key own >/dev/null
		call=(paxosctl watch --now --count 1 --exec "$2" key)
		;;
	call | keyed-call | job | attach | fleet) prepare_method "$@" ;;
	esac
}

prepare_method()
{
	local input=(${3:+--no-input}) # a keyed call with input does not start on a held clock
	local check=(rpc serve --listen unix:socket --config offered.conf --check-config)

	server=unix:socket
	offer method "$2" "timeout = ${3:-5m}"
	sed -i '/^allow/d' offered.conf
	# shellcheck disable=SC2016 # the inner shell expands it
	case $1 in
	call) call=(rpc call "$server" method) ;;
	keyed-call) call=(rpc call "${input[@]}" --id key "$server" method) ;;
	attach) call=(rpc attach "$server") ;;
	fleet) call=(rpc fleet hosts method) && echo "$server" >hosts ;;
	job)
		call=(sh -ec 'id=$(rpc call "$@" --detach --id job "$0" method)
			exec rpc attach "$0" "$id"' "$server" "${input[@]}")
		;;
	esac
	# If the server refuses the command, that refusal is the result.
	if "${check[@]}" >/dev/null 2>&1; then
		serve
		[ "$1" != attach ] || call+=("$(rpc call --no-input --detach "$server" method)")
	else
		call=("${check[@]}")
	fi
}

# start PLACE COMMAND [TIME]: run that command line in the background, and set `tool` to its ID.
start()
{
	prepare "$@"
	echo caller >stdin
	env --default-signal "${call[@]}" <stdin >stdout 2>stderr 3>&- 4>&- &
	tool=$!
}

# start_on_terminal COMMAND...: run COMMAND in the background as the leader of a terminal's session.
# Set `terminal` to the ID of terminal.py, which describes its signals and files.
start_on_terminal()
{
	/usr/bin/python3 "$HOLDFAST_SOURCE/tests/lib/terminal.py" "$@" >stdout 2>stderr 3>&- 4>&- &
	terminal=$!
}

has_exited()
{
	! grep -qs '^State:.[^Z]' "/proc/$1/status"
}

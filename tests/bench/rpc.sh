# Benchmarks of rpc. Sourced by dev/bench/bench, which defines row. Calls are compared with ssh(1),
# and streams with socat(1). All TCP connections are encrypted.
# shellcheck shell=sh disable=SC2154,SC2034

limit_rounds 3
# shellcheck source=/dev/null
. ./tests/bench/rpc/ssh.sh

free_port=${HOLDFAST_BUILD:-build/release}/tests/lib/free_port

# ssh_calls CONFIGURATION: print the script that calls /bin/true with ssh.
ssh_calls()
{
	repeated "$rpc_calls" "ssh -n -F $ssh_dir/$1 127.0.0.1 /bin/true"
}

# compare_with_ssh TITLE COMMAND
compare_with_ssh()
{
	configure_ssh "$("$free_port")"
	tests/lib/sshd.sh -D -f "$ssh_dir/sshd.conf" -o ListenAddress=127.0.0.1 &
	rpc_pids="$rpc_pids $!"
	if open_master 127.0.0.1; then
		row wall 10 "$1" "$2" 'ssh with defaults' "$(ssh_calls default.conf)"
		row wall - "$1" "$2" 'ssh with ControlMaster' "$(ssh_calls shared.conf)"
	else
		unavailable "cannot log in with ssh: $(tail -n 1 "$ssh_dir/log")" || :
	fi
	close_master 127.0.0.1
}

# stream_row TRANSPORT OURS PEER-NAME PEER: add a row, and confirm that both return every byte.
stream_row()
{
	row wall 0.7 "a stream of $bench_size through cat and back, $1" \
		"$rpc_zeros | $2" "$3" "$rpc_zeros | $4"
	for rpc_client in "$2" "$4"; do
		must_equal "the output of $rpc_client" "$($rpc_zeros | cksum)" \
			"$($rpc_zeros | $rpc_client | cksum)"
	done
}

# socat is much faster with large blocks than with its default of 8 KiB. Without -t, it would
# silently drop output that is delayed by half a second after the end of the input.
compare_with_socat()
{
	socat='socat -b 65536 -t 60' socat_port=$("$free_port")
	rpc_zeros="head -c $bench_bytes /dev/zero"
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost \
		-days 2 -keyout "$bench_dir/tls.key" -out "$bench_dir/tls.pem" 2>/dev/null
	cat "$bench_dir/tls.key" >>"$bench_dir/tls.pem"
	$socat "UNIX-LISTEN:$bench_dir/socat,fork" EXEC:cat,nofork &
	rpc_pids="$rpc_pids $!"
	rpc_tls=fork,reuseaddr,bind=127.0.0.1,verify=0,cert=$bench_dir/tls.pem
	$socat "OPENSSL-LISTEN:$socat_port,$rpc_tls" EXEC:cat &
	rpc_pids="$rpc_pids $!"
	# The warm-up round retries until the server listens.
	stream_row 'unix socket' "rpc call unix:$bench_dir/rpc cat" \
		socat "$socat - UNIX:$bench_dir/socat,retry=30"
	stream_row TLS "rpc call $rpc_server cat" \
		'socat with OpenSSL' "$socat - OPENSSL:127.0.0.1:$socat_port,verify=0,retry=30"
}

rpc_address=127.0.0.1:$("$free_port")
rpc_server="-k $bench_dir/rpc.key $rpc_address"
(umask 077 && openssl rand -hex 32 >"$bench_dir/rpc.key")
mkfifo "$bench_dir/rpc.ready"
rpc serve -l "$rpc_address" -l "unix:$bench_dir/rpc" -k "$bench_dir/rpc.key" -m cat=cat \
	-m true=/bin/true --ready-fd 3 3>"$bench_dir/rpc.ready" 2>/dev/null &
rpc_pids=$!
read -r _ <"$bench_dir/rpc.ready"

rpc_calls=10
[ "$mode" = --write ] || rpc_calls=1
if uses ssh sshd; then
	compare_with_ssh "$rpc_calls encrypted calls of /bin/true" \
		"$(repeated "$rpc_calls" "rpc call --no-input $rpc_server true")"
fi
if uses socat; then
	compare_with_socat
fi
# shellcheck disable=SC2086 # a list of words
kill $rpc_pids
# shellcheck disable=SC2086
wait $rpc_pids 2>/dev/null || :

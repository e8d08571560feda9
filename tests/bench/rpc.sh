# Benchmarks of rpc. Sourced by dev/bench, which defines row. tcpserver(1) and socat(1) also start a
# command per connection, but lose its exit status and standard error; sshd keeps them. A call may
# take as long as three starts of its command.
# shellcheck shell=sh disable=SC2154,SC2034

# Start a private sshd with its own keys that accepts the current user. Set rpc_ssh to a command
# that runs /bin/true through it, or to the empty string if sshd is missing or refuses the login.
start_sshd()
{
	rpc_ssh=
	[ -x /usr/sbin/sshd ] && command -v ssh >/dev/null 2>&1 || return 0
	rpc_ssh_port=$("${HOLDFAST_BUILD:-build/release}/tests/lib/free_port")
	ssh-keygen -q -t ed25519 -N '' -f "$bench_dir/host_key"
	ssh-keygen -q -t ed25519 -N '' -f "$bench_dir/user_key"
	[ "$(id -u)" != 0 ] || mkdir -p /run/sshd # sshd requires this directory
	/usr/sbin/sshd -D -f /dev/null -p "$rpc_ssh_port" -h "$bench_dir/host_key" \
		-o ListenAddress=127.0.0.1 -o PidFile=none -o StrictModes=no -o UsePAM=no \
		-o "AuthorizedKeysFile=$bench_dir/user_key.pub" 2>"$bench_dir/sshd.log" &
	rpc_pids="$rpc_pids $!"
	rpc_ssh="ssh -n -F none -i $bench_dir/user_key -p $rpc_ssh_port -o BatchMode=yes"
	rpc_ssh="$rpc_ssh -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null"
	rpc_ssh="$rpc_ssh -o LogLevel=ERROR $(id -un)@127.0.0.1 /bin/true"
	rpc_tries=0
	until $rpc_ssh 2>"$bench_dir/ssh.log"; do
		rpc_tries=$((rpc_tries + 1))
		if [ "$rpc_tries" = 100 ]; then
			echo "# no row for ssh: $(tail -n 1 "$bench_dir/ssh.log")"
			rpc_ssh=
			return 0
		fi
	done
}

if command -v socat >/dev/null 2>&1; then
	rpc_port=$("${HOLDFAST_BUILD:-build/release}/tests/lib/free_port")
	socat_port=$("${HOLDFAST_BUILD:-build/release}/tests/lib/free_port")
	tls_port=$("${HOLDFAST_BUILD:-build/release}/tests/lib/free_port")
	(umask 077 && openssl rand -hex 32 >"$bench_dir/rpc.key")
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost \
		-days 2 -keyout "$bench_dir/tls.key" -out "$bench_dir/tls.pem" 2>/dev/null
	cat "$bench_dir/tls.key" >>"$bench_dir/tls.pem"
	rpc serve -l "127.0.0.1:$rpc_port" -l "unix:$bench_dir/rpc" --insecure -m cat=cat \
		-m true=/bin/true 2>/dev/null &
	rpc_pids=$!
	rpc serve -l "127.0.0.1:$tls_port" -k "$bench_dir/rpc.key" -m cat=cat 2>/dev/null &
	rpc_pids="$rpc_pids $!"
	if command -v tcpserver >/dev/null 2>&1; then
		rpc_peer=tcpserver
		tcpserver -H -R -l 0 127.0.0.1 "$socat_port" /bin/true &
	else
		rpc_peer=socat
		socat "TCP-LISTEN:$socat_port,fork,reuseaddr,bind=127.0.0.1" EXEC:/bin/true &
	fi
	rpc_pids="$rpc_pids $!"
	socat "UNIX-LISTEN:$bench_dir/socat,fork" EXEC:cat &
	rpc_pids="$rpc_pids $!"
	rpc_tls=fork,reuseaddr,bind=127.0.0.2,verify=0,cert=$bench_dir/tls.pem
	socat "OPENSSL-LISTEN:$socat_port,$rpc_tls" EXEC:cat &
	rpc_pids="$rpc_pids $!"
	until rpc ping "127.0.0.1:$rpc_port" >/dev/null 2>&1 &&
		rpc ping -k "$bench_dir/rpc.key" "127.0.0.1:$tls_port" >/dev/null 2>&1 &&
		[ -e "$bench_dir/socat" ]; do
		:
	done

	rpc_loop='for i in 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20; do'
	rpc_call="rpc call --no-input 127.0.0.1:$rpc_port true"
	rpc_socat="socat - TCP:127.0.0.1:$socat_port </dev/null"
	row wall 2 '20 calls of /bin/true' "$rpc_loop $rpc_call; done" \
		"socat to $rpc_peer" "$rpc_loop $rpc_socat; done"
	if [ "$mode" = --write ]; then
		start_sshd
		[ -z "$rpc_ssh" ] || row wall 10 '20 calls of /bin/true' \
			"$rpc_loop $rpc_call; done" 'ssh' "$rpc_loop $rpc_ssh; done"
		budget row wall 1 '20 calls of /bin/true' "$rpc_loop $rpc_call; done" \
			'60 runs of /bin/true' \
			"$rpc_loop /bin/true; /bin/true; /bin/true; done"
	fi
	row wall 0.7 "a stream of $bench_size through cat and back, unix socket" \
		"head -c $bench_bytes /dev/zero | rpc call unix:$bench_dir/rpc cat >/dev/null" \
		socat \
		"head -c $bench_bytes /dev/zero | socat - UNIX:$bench_dir/socat >/dev/null"
	row wall 0.7 "a stream of $bench_size through cat and back, TLS" \
		"head -c $bench_bytes /dev/zero |
			rpc call -k $bench_dir/rpc.key 127.0.0.1:$tls_port cat >/dev/null" \
		'socat with OpenSSL' \
		"head -c $bench_bytes /dev/zero |
			socat - OPENSSL:127.0.0.2:$socat_port,verify=0 >/dev/null"
	# shellcheck disable=SC2086 # a list of words
	kill $rpc_pids
	# shellcheck disable=SC2086
	wait $rpc_pids 2>/dev/null || :
fi

# Runs OpenSSH as the peer of rpc. Sourced by the suites of dev/bench/bench. The sessions have an
# empty home directory, so that the user's shell startup files are not part of the measured time.
# shellcheck shell=sh disable=SC2154,SC2034

ssh_dir=$bench_dir/ssh.$bench_suite

# configure_ssh PORT: write the keys and three configuration files in $ssh_dir:
#
#	sshd.conf      a server that accepts the current user
#	default.conf   a client that opens a new connection for each command
#	shared.conf    a client that uses the connection of open_master, and fails without it
configure_ssh()
{
	mkdir -p "$ssh_dir/home"
	ssh-keygen -q -t ed25519 -N '' -f "$ssh_dir/host_key"
	ssh-keygen -q -t ed25519 -N '' -f "$ssh_dir/user_key"
	echo "server $(cat "$ssh_dir/host_key.pub")" >"$ssh_dir/known_hosts"
	printf '%s\n' "Port $1" "HostKey $ssh_dir/host_key" 'PidFile none' 'StrictModes no' \
		'UsePAM no' "AuthorizedKeysFile $ssh_dir/user_key.pub" 'PermitUserRC no' \
		"SetEnv HOME=$ssh_dir/home" >"$ssh_dir/sshd.conf"
	printf '%s\n' "Port $1" "IdentityFile $ssh_dir/user_key" 'IdentityAgent none' \
		'BatchMode yes' 'HostKeyAlias server' "UserKnownHostsFile $ssh_dir/known_hosts" \
		>"$ssh_dir/default.conf"
	printf '%s\n' "ControlPath $ssh_dir/%h" 'ProxyCommand false' >"$ssh_dir/shared.conf"
}

# open_master HOST [WRAPPER...]: wait for the server, and open the connection of shared.conf. Fail
# unless its sessions have the empty home directory.
open_master()
{
	ssh_host=$1
	shift
	"$@" ssh -F "$ssh_dir/default.conf" -o ConnectionAttempts=30 -M -S "$ssh_dir/%h" -N -f \
		"$ssh_host" </dev/null >/dev/null 2>"$ssh_dir/log" || return
	[ "$(ssh -n -F "$ssh_dir/shared.conf" "$ssh_host" printenv HOME)" = "$ssh_dir/home" ]
}

# close_master HOST
close_master()
{
	ssh -F "$ssh_dir/shared.conf" -O exit "$1" 2>/dev/null || :
}

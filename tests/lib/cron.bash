# shellcheck shell=bash
# Runs cron lines unchanged with Debian's cron, on a host whose root is the directory `host`. It has
# its own /etc, /root, /srv, /var and /usr/local, with the tools in /usr/local/bin, and shares the
# network and the rest of /usr. Requires root. Load it after common: `load ../../lib/cron`.
#
#	make_cron_host [NAME...]	create the host, or skip; each NAME resolves to 127.0.0.1
#	install_crontab <FILE		install root's crontab; or write host/etc/cron.d/NAME
#	manual_crontab once.1		print the example of a manual that has a cron line
#	install_job NAME <FILE		install a shell script as /usr/local/bin/NAME
#	run_cron 'Mon 02:30'		run the jobs of that minute now, and print what cron mails
#	in_cron_host COMMAND...		run COMMAND on the host, in /root
#	start_cron_host_sshd		let root log in to the host with ssh, under any name
#	cron_host_pids [PROGRAM]	print the IDs of the host's processes, or fail
#	stop_cron_host			kill those processes, for use in teardown
#
# For several hosts, set cron_host to another directory for a call.
# shellcheck disable=SC2016 # the inner shells expand these

cron_host=$BATS_TEST_TMPDIR/host

make_cron_host()
{
	local name

	needs_program cron crontab
	mkdir -p "$cron_host"/{etc/{cron.d,holdfast,pam.d},root,run,sbin.extra,srv,tmp,usr} \
		"$cron_host"/{local/bin,var/{lib,log,spool/cron/crontabs,tmp}}
	unshare --mount mount -t overlay -o "lowerdir=$cron_host/sbin.extra:/usr/sbin" none \
		/usr/sbin 2>/dev/null || skip_denied mounts
	chmod 1777 "$cron_host"/{,var/}tmp
	ln -s /run "$cron_host/var/run"
	ln -s "$HOLDFAST_BIN"/* "$cron_host/local/bin"
	cp -a /etc/{alternatives,ld.so.cache} "$cron_host/etc"
	printf '%s\n' root:x:0:0::/root:/bin/sh nobody:x:65534:65534::/:/bin/false \
		>"$cron_host/etc/passwd"
	printf '%s\n' root:x:0: crontab:x:101: nogroup:x:65534: >"$cron_host/etc/group"
	echo "127.0.0.1 localhost $HOSTNAME $*" >"$cron_host/etc/hosts"
	printf '%s required pam_permit.so\n' auth account session >"$cron_host/etc/pam.d/cron"
	printf '%s\n' '#!/bin/sh' "sed '1,/^\$/d' >>/run/mail" >"$cron_host/sbin.extra/sendmail"
	chmod +x "$cron_host/sbin.extra/sendmail"
	for name in /bin /sbin /lib*; do
		[ ! -L "$name" ] || cp -P "$name" "$cron_host"
	done
}

# Each call has its own mounts and its own /run, so several daemons can run at the same time.
in_cron_host()
{
	unshare --mount bash -ec '
		root=$1
		mount --bind "$root" "$root"
		mount --bind /usr "$root/usr"
		mount --bind "$root/local" "$root/usr/local"
		mount -t overlay -o "lowerdir=$root/sbin.extra:/usr/sbin" none "$root/usr/sbin"
		mount -t tmpfs -o mode=755 none "$root/run"
		for path in /dev /proc /sys; do
			mount --mkdir --rbind "$path" "$root$path"
		done
		for path in /bin /sbin /lib* "$BATS_RUN_TMPDIR" "$HOLDFAST_SOURCE" \
			"$(realpath -m "$HOLDFAST_SOURCE/build/unpacked")" "$HOLDFAST_BUILD" \
			"$HOLDFAST_BIN"; do
			[ -e "$root$path" -a -L "$path" -o ! -d "$path" ] ||
				mount --mkdir --bind "$path" "$root$path"
		done
		exec chroot "$root" env -C /root -u XDG_CONFIG_HOME -u TMPDIR HOME=/root "${@:2}"
	' bash "$cron_host" "$@" 3>&- 4>&-
}

install_crontab()
{
	in_cron_host crontab -
}

manual_crontab()
{
	awk '/^\.Bd/ { block = ""; next }
		/^\.Ed/ && block ~ /(^|\n)[0-9]+ [0-9]+ \* / { printf "%s", block }
		{ gsub(/\\e/, "\\"); block = block $0 "\n" }' "$HOLDFAST_SOURCE/man/$1"
}

install_job()
{
	{ echo '#!/bin/sh' && cat; } >"$cron_host/local/bin/$1"
	chmod +x "$cron_host/local/bin/$1"
}

# The argument is a time for date(1). The call returns when all jobs have ended.
run_cron()
{
	CRON_MINUTE=$(date -u -d "$1" +%s) TZ=UTC with_clock cron_clock in_cron_host \
		sh -ec ': >/run/mail; cron -f -L 0 </dev/null; cat /run/mail'
}

start_cron_host_sshd()
{
	local port keys=$cron_host/root/.ssh

	needs_program sshd ssh ssh-keygen
	port=$(free_port)
	mkdir -m 700 "$keys"
	ssh-keygen -q -t ed25519 -N '' -f "$keys/id_ed25519"
	cp "$keys/id_ed25519.pub" "$keys/authorized_keys"
	printf '%s\n' 'HostName 127.0.0.1' "Port $port" 'StrictHostKeyChecking no' \
		'LogLevel ERROR' 'KexAlgorithms curve25519-sha256' >"$keys/config"
	in_cron_host "$HOLDFAST_SOURCE/tests/lib/sshd.sh" -D -e -f /dev/null -p "$port" \
		-h /root/.ssh/id_ed25519 -o ListenAddress=127.0.0.1 -o PidFile=none \
		-o StrictModes=no -o UsePAM=no >sshd.log 2>&1 3>&- 4>&- &
	wait_until 60 grep -q listening sshd.log
}

cron_host_pids()
{
	local process name status=1

	for process in /proc/[0-9]*; do
		[ "$process/root" -ef "$cron_host" ] || continue
		read -r name 2>/dev/null <"$process/comm" || continue
		[ "$name" = "${1:-$name}" ] || continue
		echo "${process#/proc/}"
		status=0
	done
	return "$status"
}

stop_cron_host()
{
	local pids

	while pids=$(cron_host_pids ''); do
		# shellcheck disable=SC2086 # a list of numbers
		kill -KILL $pids 2>/dev/null || :
	done
}

# shellcheck shell=bash
# Guests for the system tests that need a kernel of their own: Debian's, in QEMU without KVM.
#
#	. tests/system/qemu.bash
#	HOSTS_INSTALLED=...           # the guests' packages
#	guests_init                   # then make GUEST_ROOT start /root/serve-steps
#	guest_create db1
#	guest_start db1 'KERNEL OPTIONS'
#	guest_reply db1               # wait for the boot
#	guest_run db1 FUNCTION
#	guest_cut_power db1
#
# All QEMU processes of a run share a private network namespace.
# shellcheck source=tests/system/nspawn.bash
. tests/system/nspawn.bash

HOSTS_DOWNLOADED=linux-image-cloud-amd64

# Without periodic writeback, a guest loses unflushed data however late the power is cut.
GUEST_KERNEL_OPTIONS='root=/dev/nvme0n1 rw rootwait console=ttyS0 quiet panic=-1 no_timer_check'
GUEST_KERNEL_OPTIONS+=' sysctl.vm.dirty_writeback_centisecs=0'
declare -A guest_pids guest_requests guest_replies

# Prepare a run, and set GUEST_ROOT to a root file system with the tools and the kernel's modules.
guests_init()
{
	local library

	if [ "$(uname -m)" != x86_64 ]; then
		echo "ok - ${0##*/} # SKIP the guests need programs for x86_64"
		exit
	fi
	# The other libraries of the tools are copied.
	HOSTS_INSTALLED+=,libcurl4,libsqlite3-0
	hosts_init
	trap guests_cleanup EXIT
	ip -n "$HOSTS_ID" link set lo up
	host_create guest 10.0.0.1
	GUEST_ROOT=$(host_path guest)
	dpkg-deb --fsys-tarfile "$GUEST_ROOT"/var/cache/apt/archives/linux-image-[0-9]*.deb |
		tar -x --keep-directory-symlink -C "$GUEST_ROOT"
	cp "$GUEST_ROOT"/boot/vmlinuz-* "$HOSTS_DIR/kernel"
	rm -r "$GUEST_ROOT"/var/{cache,lib}/apt

	make -s install DESTDIR="$GUEST_ROOT" PREFIX=/usr/local >/dev/null
	for library in $(tests/lib/libraries-of "$GUEST_ROOT"/usr/local/bin/*); do
		[ -e "$GUEST_ROOT$library" ] || cp "$library" "$GUEST_ROOT$library"
	done
	cp tests/system/{serve-steps,*.bash} "$GUEST_ROOT/root/"
}

# guest_create NAME: give a guest a disk with a copy of GUEST_ROOT.
guest_create()
{
	mkfs.ext4 -q -d "$GUEST_ROOT" "$HOSTS_DIR/$1.disk" 1G >/dev/null
}

# guest_wait_off NAME: wait until a guest is off. QEMU also exits when its guest reboots.
guest_wait_off()
{
	local requests=${guest_requests[$1]-} replies=${guest_replies[$1]-}

	[ -n "${guest_pids[$1]-}" ] || return 0
	# The threads of a killed QEMU hold the disk until the process is reaped.
	wait_until 900 test ! -e "/proc/${guest_pids[$1]}"
	unset "guest_pids[$1]"
	exec {requests}>&- {replies}<&-
	rm "$HOSTS_DIR/$1".{requests,replies}
}

# guest_cut_power NAME
guest_cut_power()
{
	kill -s KILL "${guest_pids[$1]}"
	guest_wait_off "$1"
}

guests_cleanup()
{
	kill -s KILL "${guest_pids[@]}" 2>/dev/null || :
	hosts_cleanup
}

# guest_start NAME 'KERNEL OPTIONS' [QEMU_OPTION...]: wait until a guest is off, and power it on.
guest_start()
{
	local files=$HOSTS_DIR/$1 requests replies

	guest_wait_off "$1"
	mkfifo "$files".{requests,replies}
	ip netns exec "$HOSTS_ID" qemu-system-x86_64 -m 768 -nodefaults -display none -no-reboot \
		-kernel "$HOSTS_DIR/kernel" -append "$GUEST_KERNEL_OPTIONS $2" \
		-device nvme,drive=disk,serial=1 \
		-drive "file=$files.disk,format=raw,if=none,id=disk,cache=unsafe" \
		-serial "file:$files.console" -serial stdio "${@:3}" \
		<"$files.requests" >"$files.replies" &
	guest_pids[$1]=$!
	disown
	exec {requests}>"$files.requests" {replies}<"$files.replies"
	guest_requests[$1]=$requests guest_replies[$1]=$replies
}

# guest_send NAME WORD...: start a step. The guest's shell parses the words again.
guest_send()
{
	echo "${*:2}" >&"${guest_requests[$1]}"
}

# guest_reply NAME: print a guest's output as comments, and return the status that follows it.
guest_reply()
{
	local line

	while IFS= read -r -t 900 -u "${guest_replies[$1]}" line; do
		[[ $line != status=* ]] || return "${line#status=}"
		echo "#   $line"
	done
	echo "not ok - the $1 does not answer"
	tail -n 20 "$HOSTS_DIR/$1.console" | sed 's/^/#   /'
	exit 1
}

# guest_run NAME WORD...: run a step, and return its status.
guest_run()
{
	guest_send "$@" && guest_reply "$1"
}

# report TITLE COMMAND...: print the command's result as TAP, and set status to 1 if it fails.
# shellcheck disable=SC2034 # the caller exits with status
report()
{
	if "${@:2}"; then
		echo "ok - ${1//_/ }"
	else
		echo "not ok - ${1//_/ }"
		status=1
	fi
}

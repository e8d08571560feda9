#!/usr/bin/env bats
# Checks whose processes outlive them.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run; each test has its own pids
# shellcheck disable=SC2016 # expanded by the command

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hbmon

# Set target to a check that hangs in dd until the process $disk ends, and passes from then on.
hang_disk()
{
	needs_root
	unshare -m true 2>/dev/null || skip_denied namespaces
	(: <>/dev/fuse) 2>/dev/null || skip_denied FUSE
	mkdir disk
	unshare -m python3 "$HOLDFAST_SOURCE/tests/lib/hung_disk.py" disk >mounted 3>&- 4>&- &
	disk=$!
	pids+=("$disk")
	wait_until 60 test -s mounted
	target="exec:echo ok | dd of=/proc/$disk/cwd/disk/alive || true"
}

# names_only_dd FILE: assert that exactly one dd hangs, and that the file names it.
names_only_dd()
{
	run -0 pgrep -f "^dd of=/proc/$disk/"
	[ "${#lines[@]}" = 1 ]
	grep -F "dd ($output)" "$1"
}

# bats test_tags=slow,ci
@test "hbmon: a monitor does not repeat a check that cannot be killed, even after a reload" {
	hang_disk
	printf '%s\n' '[probe *]' 'interval = 50ms' 'timeout = 1s' \
		'[probe disk]' "target = $target" >conf
	watch --config conf
	wait_until 60 has disk down timeout
	names_only_dd events
	sed -i 's/probe disk/probe renamed/' conf
	printf '%s\n' 'timeout = 2s' '[probe other]' 'target = exec:true' >>conf
	kill -HUP "$watcher"
	wait_until 60 has renamed down timeout
	wait_until 60 has other up '.*'
	names_only_dd events
	kill "$disk"
	wait_until 60 is_back renamed
}

# bats test_tags=slow
@test "hbmon: probe does not repeat a check that cannot be killed" {
	hang_disk
	hbmon probe --interval 50ms --timeout 1s --fall 3 "$target" >changes 3>&- 4>&- &
	pids+=("$!")
	wait_until 60 grep -qw down changes
	names_only_dd changes
	kill "$disk"
	wait_until 60 grep -q $'\tup\tdown\t' changes
}

@test "hbmon: a process that a finished check leaves behind does not prevent the next check" {
	hbmon probe --interval 50ms --timeout 10m --fall 1 \
		'exec:tail -f --pid "$PPID" /dev/null & echo x >>checks' >changes 3>&- 4>&- &
	pids+=("$!")
	wait_until 60 awk 'END { exit NR < 3 }' checks
	run -1 grep -w down changes
}

# Prints the cost of one call of a tool, from the files of `strace -ff -y`:
#
#	awk -v tool=NAME -f call_cost.awk TRACE...
#
# The first line is the number of system calls, the second the number of syncs, and each further
# line the name of a shared library. The system calls are those of the main thread and of the
# supervisor, because the number of other threads and processes depends on the processors and mounts
# of the host. So do the calls that the rules below leave out.

/^execve\(/ {
	is_counted[FILENAME] = $0 ~ "^execve\\(\"[^\"]*/" tool "\""
	is_command[FILENAME] = !is_counted[FILENAME]
}

/^prctl\(PR_SET_NAME, "lease-(guard|parent)"/ {
	is_counted[FILENAME] = 1
}

/^(fsync|fdatasync|sync|sync_file_range)\(/ {
	syncs++
}

# A flush of all file systems counts as one sync.
/^syncfs\(/ {
	file_system = $0
	sub(/^[^<]*/, "", file_system)
	if (++flushes_of[file_system] > flushes)
		flushes = flushes_of[file_system]
}

/^open.*= [0-9]+<.*\/lib[^\/]*\.so[.0-9]*>$/ {
	name = $0
	sub(/.*\//, "", name)
	sub(/[-0-9.]*\.so[.0-9]*>$/, "", name)
	loaded[FILENAME, name] = 1
}

# Signals and exits.
/^(---|\+\+\+)/ { next }
# The search for inherited descriptors.
/ = -1 EBADF/ { next }
# The dynamic loader and the allocator.
/^(mmap|munmap|mprotect|mremap|madvise|brk)\(|\.so[.">]|\/lib[\/"].*ENOENT/ { next }
# Waiting, which depends on the order in which the processes run.
/^(p?poll|epoll_p?wait2?|restart_syscall|futex|wait4|waitid|rt_sigpending)\(| = -1 EAGAIN/ { next }
# The directories that lead to the test's own.
/^close\(|O_DIRECTORY|S_IFDIR/ { next }
# The state of each mount.
/^geteuid\(|["<]\/(dev\/shm\/holdfast|sys\/|proc\/[^">]*(mountinfo|fdinfo))/ { next }
# The library of hold_clock_until, which also makes the timer of an event loop fire every 20 ms.
/^clock_gettime\(|\/never"|^(read|timerfd_settime)\([0-9]+<anon_inode:\[timerfd\]>/ { next }

{
	calls_of[FILENAME]++
}

END {
	for (file in calls_of)
		calls += is_counted[file] * calls_of[file]
	print calls + 0
	print syncs + flushes
	for (key in loaded) {
		split(key, part, SUBSEP)
		if (!is_command[part[1]])
			print part[2]
	}
}

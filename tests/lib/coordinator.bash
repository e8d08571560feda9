# shellcheck shell=bash
# Starts and stops `tpc-coord serve`, and writes plans. Load it after common.

# start_serve OPTION...: start a server, and wait until it is ready. Set server to its process ID.
start_serve()
{
	local ready=$BATS_TEST_TMPDIR/serve.ready

	rm -f "$ready"
	mkfifo "$ready"
	tpc-coord serve "$@" --ready-fd 9 9>"$ready" 3>&- 4>&- &
	server=$!
	read -r _ <"$ready"
}

stop_serve()
{
	kill "$server"
	wait "$server"
}

needs_stable_inodes()
{
	case $(stat -f -c %T .) in
	ext2/ext3 | xfs | btrfs | zfs | f2fs | tmpfs) ;;
	*) skip 'needs a file system with stable inode numbers' ;;
	esac
}

# restore_snapshot COPY: give "log" the contents of COPY. As after a rollback to a snapshot, the
# directories of the logs keep their inodes, so tpc-coord takes them for the originals.
restore_snapshot()
{
	find log -mindepth 2 -delete
	cp -a "$1/." log
}

# after_prepare COMMAND NAME ADDRESS WORK...: print a plan entry for a participant, and for
# a hook whose vote is the status of COMMAND. They form a list, so with --jobs 1 the command runs
# after the participant has prepared and before the decision.
after_prepare()
{
	cat >last-voter <<-END
		#!/bin/sh
		case \$1 in
		prepare) $1 ;;
		list | status) echo 'tpc-answer: unsupported' ;;
		esac
	END
	chmod +x last-voter
	printf '%s\n' "$3" exec:./last-voter >voters
	echo "$2@voters {}"
	printf '\t%s\n' "${@:4}"
}

# large_plan DIR: print 62 participants without work, which take half a megabyte in the log.
large_plan()
{
	printf "p%s file:$1$(printf '/.%.0s' {1..1900})\n" {1..62}
}

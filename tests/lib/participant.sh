#!/bin/sh
# A hook of tpc-coord for tests. What is prepared is the file $HOOK_DIR/ID, and once it is committed
# $HOOK_DIR/NAME.GID. Faults, each for one VERB:NAME, such as commit:two:
#	HOOK_KILL	the coordinator dies before anything is done
#	HOOK_LOSE	it is done, but the answer is lost, once: the hook dies
#	HOOK_LAST	it is done, and then the coordinator dies
#	HOOK_TRACE	the coordinator meets this fault in each fdatasync from now on
# A list has its faults once something is prepared. As long as $HOOK_DIR/down exists, commits hang.
cd "$HOOK_DIR" || exit 1
at="$1:$TPC_BRANCH"
[ "$at" != list: ] || [ -n "$(find tpc.* 2>/dev/null)" ] || at=empty

pause()
{
	timeout 0.02 tail -f /dev/null || :
}

if [ "$at" = "$HOOK_KILL" ]; then
	kill -KILL $PPID
	exit 1
fi
case $1 in
prepare)
	cat >"$2"
	# With HOOK_MEET each waits until so many were prepared.
	mkdir -p ../prepared
	: >"../prepared/$2"
	while [ "$(find ../prepared -type f | wc -l)" -lt "${HOOK_MEET:-0}" ]; do
		pause
	done
	;;
commit)
	while [ -e down ]; do
		pause
	done
	[ ! -e "$2" ] || mv "$2" "$TPC_BRANCH.$TPC_GID"
	;;
rollback) rm -f "$2" ;;
list) find tpc.* 2>/dev/null || : ;;
status) [ -e "$2" ] || cat "said.$TPC_BRANCH" 2>/dev/null || : ;;
*) echo 'tpc-answer: unsupported' ;;
esac
if [ "$at" = "${HOOK_TRACE%% *}" ]; then
	strace -f -p $PPID -o /dev/null -e "inject=fdatasync:${HOOK_TRACE#* }" 2>traced &
	until grep -q attached traced; do
		pause
	done
	rm traced
fi
if [ "$at" = "$HOOK_LOSE" ] && [ ! -e ../lost ]; then
	touch ../lost
	kill -KILL $$
fi
[ "$at" != "$HOOK_LAST" ] || kill -KILL $PPID
exit 0

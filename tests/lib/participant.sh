#!/bin/sh
# A tpc-coord hook for tests. A prepared branch is the file $HOOK_DIR/ID, which a commit renames to
# $HOOK_DIR/NAME.GID. Each of these variables injects a fault at one VERB:NAME, such as commit:two:
#	HOOK_KILL	kill the coordinator before the action
#	HOOK_LOSE	perform the action, then kill the hook so that its response is lost (once)
#	HOOK_LAST	perform the action, then kill the coordinator
#	HOOK_TRACE	inject the strace fault after VERB:NAME into every later fdatasync
# Faults apply to list only once a branch is prepared. Commits block while $HOOK_DIR/down exists.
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
	# With HOOK_MEET=N, wait until N branches have been prepared.
	mkdir -p ../prepared
	: >"../prepared/$2"
	while [ "$(find ../prepared -type f | wc -l)" -lt "${HOOK_MEET:-0}" ]; do
		pause
	done
	;;
commit)
	while [ -e down ]; do
		: >../blocked
		pause
	done
	[ ! -e "$2" ] || mv "$2" "$TPC_BRANCH.$TPC_GID"
	;;
rollback) rm -f "$2" ;;
list) find tpc.* 2>/dev/null || : ;;
status) [ -e "$2" ] || cat "printed.$TPC_BRANCH" 2>/dev/null || : ;;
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

#!/bin/sh
# A minimal tpc-coord hook to use as a starting point (see tpc-coord-hook(7)). It appends its work
# to a file that is named after the participant, in the directory $TPC_EXAMPLE. In a plan:
#
#	alice exec:/path/to/participant.sh
#		-10
set -eu

cd "$TPC_EXAMPLE"
case $1 in
prepare)
	# Do everything that can fail here. "refused" votes no, and promises that nothing is left.
	cat >"new.$2"
	grep -q '[0-9]' "new.$2" || { rm "new.$2"; echo 'tpc-answer: refused'; exit 0; }
	mv "new.$2" "$2"
	;;
commit)
	# The coordinator may repeat this call, so succeed if the branch is already gone.
	# A crash between cat and rm would append twice: a real hook must make both one atomic step.
	[ ! -e "$2" ] || { cat "$2" >>"$TPC_BRANCH"; rm "$2"; }
	;;
rollback) rm -f "new.$2" "$2" ;;
list) find tpc.* 2>/dev/null || : ;;
*) echo 'tpc-answer: unsupported' ;;
esac

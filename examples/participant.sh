#!/bin/sh
# A participant for transactions of tpc-coord, to begin your own with: it appends lines to a file.
# Use it in a plan as "NAME exec:/path/to/participant.sh", with TPC_EXAMPLE set to a folder. Without
# arguments it shows itself: one transaction commits in two files, another one in none.
set -eu

PATH=${HOLDFAST_BIN:-$(cd "$(dirname "$0")/.." && pwd)/build/bin}:$PATH
if [ $# -gt 0 ]; then
	cd "$TPC_EXAMPLE"
	case $1 in
	prepare) # all that can fail happens here; "refused" says no, and that nothing is left
		cat >"new.$2"
		grep -q '[0-9]' "new.$2" || { rm "new.$2"; echo 'tpc-answer: refused'; exit 0; }
		mv "new.$2" "$2"
		;;
	commit) # may be called again: then there is nothing to do any more
		[ ! -e "$2" ] || { cat "$2" >>"$TPC_BRANCH"; rm "$2"; }
		;;
	rollback) rm -f "new.$2" "$2" ;;
	list) find tpc.* 2>/dev/null || : ;;
	*) echo 'tpc-answer: unsupported' ;;
	esac
	exit 0
fi

TPC_EXAMPLE=$(mktemp -d "${TMPDIR:-/tmp}/participant.XXXXXX")
trap 'rm -rf "$TPC_EXAMPLE"' EXIT
trap 'exit 130' INT TERM
export TPC_EXAMPLE
here=$(cd "$(dirname "$0")" && pwd)/${0##*/}

transfer()
{
	printf '%s\n' "alice exec:$here" "	$1" "bob exec:$here" "	$2" |
		tpc-coord run --log "$TPC_EXAMPLE/log" - 2>/dev/null | cut -f 2
}
transfer '-10' '+10'
transfer '-10' 'nothing'
echo "alice: $(cat "$TPC_EXAMPLE/alice"), bob: $(cat "$TPC_EXAMPLE/bob")"

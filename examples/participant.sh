#!/bin/sh
# A tpc-coord hook that replaces DIR/value with its work. Address: exec:participant.sh DIR
set -eu && cd "$1"
case $2 in
prepare) cat >"$3"; sync "$3" . ;;
commit) [ ! -e "$3" ] || mv "$3" value; sync . ;;
rollback) rm -f "$3"; sync . ;;
list) find . -name 'tpc.*' -printf '%f\n' ;;
*) echo 'tpc-answer: unsupported' ;;
esac

#!/bin/sh
# Keep a service's configuration file in sync with a key in the store.
#
#	configure-service.sh KEY FILE COMMAND	with the store in HOLDFAST_STORE
#	configure-service.sh web/nginx.conf /etc/nginx/nginx.conf 'nginx -t && nginx -s reload'
#
# FILE is updated at startup, after each change and after a restore of the store. COMMAND then makes
# the service reload FILE; if it fails, the previous file is put back. Keep this script running, for
# example with Restart=always in systemd, and publish with `paxosctl put KEY - <nginx.conf`.
set -eu

if [ $# -ne 3 ]; then
	echo "usage: ${0##*/} KEY FILE COMMAND" >&2
	exit 64
fi

export FILE="$2" RELOAD="$3"
# shellcheck disable=SC2016 # expanded by the command's shell
exec paxosctl watch --now --exec '
	[ "$PAXOSCTL_TYPE" = put ] || exit 0 # keep the file if the key is deleted
	rm -f "$FILE.old"
	if [ -e "$FILE" ]; then # preserve the owner and mode
		cp -p "$FILE" "$FILE.new" && ln "$FILE" "$FILE.old" || exit
	fi
	cat >"$FILE.new" || exit
	cmp -s "$FILE.new" "$FILE" && exec rm "$FILE.new"
	mv "$FILE.new" "$FILE"
	sh -c "$RELOAD" </dev/null && exit
	if [ -e "$FILE.old" ]; then mv "$FILE.old" "$FILE"; else rm "$FILE"; fi
	exit 1' "$1"

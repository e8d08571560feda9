#!/bin/sh
# Keep a service's configuration file in sync with a key in the store.
#
#	configure-service.sh KEY DIR NAME CHECK RELOAD	with the store in HOLDFAST_STORE
#	configure-service.sh web/nginx.conf /etc/nginx nginx.conf \
#		'nginx -t -c "$PWD/nginx.conf"' 'nginx -s reload'
#
# NAME is the file's path within DIR. DIR gets a permanent subdirectory .tpc, so choose it above any
# directory that the service reads whole, as in `/etc/prometheus rules/a.yml`. Staged files,
# named .tpc-*, lie beside NAME until it is replaced, so let the service read `rules/*.yml`.
#
# At startup, after each change and after a restore of the store:
#  1. The command CHECK runs in a copy of DIR that has the new file. It must read the file from its
#     working directory, because DIR/NAME itself may still be the old version.
#  2. If CHECK succeeds, tpc-coord replaces NAME and keeps its owner and mode. Unlike cp, it is not
#     redirected by links that the service's user has planted.
#  3. The command RELOAD runs.
#
# A value that CHECK rejects is skipped. After any other failure, all three steps are retried.
#
# Keep this script running, for example with Restart=always in systemd, and publish with
# `paxosctl put KEY - <nginx.conf`.
set -eu

if [ $# -ne 5 ]; then
	echo "usage: ${0##*/} KEY DIR NAME CHECK RELOAD" >&2
	exit 64
fi

directory=$(realpath -s -- "$2")
name=$(printf '%s\n' "$3" | sed 's/[\\ ]/\\&/g')
export CHECK="$4" RELOAD="$5" PLAN="service file:$directory
	put $name value
	validate sh -c \"\$CHECK\" || { touch \"\$REJECTED\"; false; }"
# shellcheck disable=SC2016 # expanded by the command's shell
exec paxosctl watch --now --exec '
	set -e
	[ "$PAXOSCTL_TYPE" = put ] || exit 0 # keep the file if the key is deleted
	work=$(mktemp -d)
	trap "rm -r \"\$work\"" EXIT
	cat >"$work/value"
	export REJECTED="$work/rejected"
	if ! printf "%s\n" "$PLAN" | (cd "$work" && tpc-coord run - >/dev/null); then
		[ -e "$REJECTED" ] || exit 1
		echo "rejected revision $PAXOSCTL_REVISION" >&2
		exit 0
	fi
	sh -c "$RELOAD" </dev/null' "$1"

#!/bin/sh
# Runs sshd, which may be only unpacked. Under root, sshd needs a user and a directory for privilege
# separation, which it gets in a mount namespace so that the host does not change.
#
#	tests/lib/sshd.sh OPTION...
set -eu

sshd=$(command -v sshd)
# From version 9.8 on, sshd runs helper programs by their absolute paths.
for helper in session auth; do
	path=${sshd%/bin/sshd}/root/usr/lib/openssh/sshd-$helper
	[ ! -x "$path" ] || set -- -o "Sshd${helper}Path=$path" "$@"
done
[ "$(id -u)" -eq 0 ] || exec "$sshd" "$@"
exec unshare --mount sh -ec '
	mount -t tmpfs -o mode=755 none /run
	mkdir /run/sshd
	echo sshd:x:65534:65534::/run/sshd:/bin/false | cat /etc/passwd - >/run/passwd
	mount --bind /run/passwd /etc/passwd
	exec "$@"' sh "$sshd" "$@"

# shellcheck shell=sh
# Lets tests find third-party programs by name: those that dev/deps/unpack has unpacked, and those
# that distributions keep outside a user's PATH. Set HOLDFAST_SOURCE to the top of the tree, and
# source this file.

peer_path=
# Later directories take precedence, and so does the newest version of PostgreSQL.
for peer_directory in /usr/pgsql-??/bin /usr/lib/postgresql/??/bin; do
	[ ! -x "$peer_directory/initdb" ] || peer_path=$peer_directory:
done
for peer_directory in "$HOLDFAST_SOURCE"/build/unpacked/*/bin; do
	[ ! -d "$peer_directory" ] || peer_path=$peer_directory:$peer_path
done
case $PATH in
*"$peer_path"*:/usr/sbin:/sbin) ;;
*) PATH=$peer_path$PATH:/usr/sbin:/sbin ;;
esac
export PATH

#!/bin/sh -e
# Migrate the schema, switch a service to a new version, and switch back if its check fails.
#
#	upgrade.sh v2
#
# Name a store first, for example with `store = local:` in holdfast.conf(5).
# The exit status is 1 after a rollback, and 100 if the rollback has failed too.
#
# Run it in a directory that has one subdirectory for each version. The link "current" selects the
# version to run, and "good" the last version that passed its check. Create both links when you
# first install the service, and supply these programs:
#
#	./migrate-schema VERSION   The old version must work with the new schema. A return to a
#	                           version that this script has not installed runs its migration.
#	./restart-app              Under systemd, run `systemctl reset-failed app` first, or the
#	                           start limit can keep the old version from starting.
#	./check-app VERSION        It must ask the service which version it runs.
#
# After a crash or Ctrl-C, the service may be running an unchecked version, so repeat the call. If
# the migration was interrupted, that call stops with status 120. Check the database. If the
# migration is complete, run the `once mark` command that the error message shows. Otherwise,
# reverse any partial work, and run the `once forget` command that it shows. Then repeat the call.

# Overlapping upgrades would undo each other. `9<&-` keeps the service from inheriting the lock.
exec 9<.
flock 9
version=$(realpath -e --relative-to . -- "${1:?}") # v2/ and ./v2 are v2

# If several services or databases share the store, add the name of yours to the key.
once --quiet "migrate-$version" -- once step schema -- ./migrate-schema "$version" 9<&-

# The shell ignores -e in a function whose status is tested, so the commands are chained.
use()
{
	ln -sfT "$1" current && ./restart-app 9<&- && timeout 30 ./check-app "$1"
}

use "$version" && ln -sfT "$version" good && exit
if ! use "$(readlink good)"; then
	echo 'the rollback failed too: the service may be down' >&2
	exit 100
fi
echo "$version failed: rolled back to $(readlink good)" >&2
exit 1

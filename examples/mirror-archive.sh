#!/bin/bash
# Update the manifest of an archive, and mirror its good files to a backup disk with rsync.
#
#	mirror-archive.sh MANIFEST DIRECTORY BACKUP [UPDATE-OPTION...]
#
# MANIFEST and DIRECTORY are names in the working directory. The file MANIFEST.id identifies the
# archive, and BACKUP must have a copy of it; see the guide "Heal each copy from the other".
#
# While any file has failed, the script copies the others, deletes nothing, and exits nonzero.
# Until a run succeeds, the versions that it replaces stay in BACKUP/MANIFEST.replaced. The
# files that it deletes stay in BACKUP/MANIFEST.deleted for 30 days.
set -euo pipefail

stop()
{
	printf '%s: %s\nhint: %s\n' "${0##*/}" "$2" "$3" >&2
	exit "$1"
}

if [[ $# -lt 3 || $1${2%/} == */* || $1 == -* || $2 == [.-]* || $3 -ef . ]]; then
	echo "usage: ${0##*/} MANIFEST DIRECTORY BACKUP [UPDATE-OPTION...]" >&2
	exit 64
fi
manifest=$1 directory=${2%/} backup=$(realpath -- "$3")
update=(ckcheck update -q --delete "${@:4}" "$manifest" "$directory")
checked=$backup/$manifest.checked # the manifest of the last successful run on this disk
replaced=$backup/$manifest.replaced deleted=$backup/$manifest.deleted
now=$(date +%FT%T.%N)

for option in "${@:4}"; do
	case $option in
	--dry-run | --zero | -z | --directory* | -C* | --state* | --list-good*)
		stop 64 "$option is not supported" 'for a preview, run ckcheck update itself' ;;
	esac
done
for file in "$PWD/$manifest" "$PWD/$manifest.id" "$backup/$manifest.id"; do
	[ -s "$file" ] || stop 66 "cannot find $file" \
		'mount its disk; if it is mounted, copy the file from the other disk with cp -p'
done
cmp -s "$manifest.id" "$backup/$manifest.id" ||
	stop 77 "$backup belongs to another archive" 'mount the right disk'
exec 9>>"$backup/$manifest.id" # also keeps the disk from being unmounted
flock -n 9 || stop 75 "another run is still writing to $backup" 'check whether it hangs'
[ ! "$backup/$manifest" -nt "$manifest" ] ||
	stop 77 "$backup/$manifest is newer than $PWD/$manifest" \
		'mount the right disk, or rebuild the archive from the backup'

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
status=0
"${update[@]}" --list-good "$work/good" || status=$?
[ -s "$work/good" ] ||
	stop $((status ? status : 1)) 'nothing was copied' 'see the errors of the update'
cp -p "$manifest" "$work/manifest"

copy=(rsync -aH --force --backup --backup-dir "$replaced/$now")
"${copy[@]}" --from0 --files-from "$work/good" . "$backup" || status=74
rsync -aI "./$manifest" "./$manifest.state" "$backup"
sync -f "$backup"

# A file may have rotted since an update last read it, so verify what is new on this disk.
touch "$checked"
LC_ALL=C comm -13 <(LC_ALL=C sort "$checked") <(LC_ALL=C sort "$work/manifest") |
	sed '/^#/d' >"$work/new"
if [[ $status -eq 0 && -s $work/new ]]; then
	ckcheck check -q -C "$backup" - <"$work/new" || status=$?
fi
# The copy may have taken hours, so ask the guard again.
[ "$status" -ne 0 ] || "${update[@]}" --dry-run || status=$?
[ "$status" -eq 0 ] || stop "$status" "some files failed, so nothing was deleted from $backup" \
	'restore each file from the other disk, or accept it'

rsync -a --include '*/' --exclude '*' "./$directory/" "$backup/$directory"
rsync -rlD --delete --existing --ignore-existing --backup --backup-dir "$deleted/$now" \
	"./$directory/" "$backup/$directory"
[ ! -d "$deleted" ] || find "$deleted" -mindepth 1 -maxdepth 1 -mtime +30 -exec rm -rf {} +
rm -rf "$replaced"
rsync -aI "$work/manifest" "$checked"

#!/bin/sh
# Runbook: a backup that is still whole when it is needed.
#
#	keep-backup.sh write FOLDER	after each backup: a manifest and 5 % parity, beside FOLDER
#	keep-backup.sh scrub FOLDER	from cron: reads a twentieth, and reports only damage
#	keep-backup.sh repair FOLDER	after such a report
#
# Without arguments it shows itself on a small backup that is damaged in three places.
set -eu

PATH=${HOLDFAST_BIN:-$(cd "$(dirname "$0")/.." && pwd)/build/bin}:$PATH

keep()
{
	cd "$(dirname "$2")"
	name=$(basename "$2")
	case $1 in
	write)
		ckcheck sum -r -o "$name.sums" "$name"
		rm -f "$name.par2" "$name".vol[0-9]*.par2
		ckcheck protect --no-progress -r -o "$name.par2" "$name"
		;;
	scrub) ckcheck scrub -q -b "${BUDGET:-5%}" "$name.sums" ;;
	repair) ckcheck repair -q --purge "$name.par2" && ckcheck check -q "$name.sums" ;;
	*) echo "keep-backup.sh: $1: must be write, scrub or repair" >&2 && return 64 ;;
	esac
}

if [ $# -eq 2 ]; then
	keep "$@"
	exit
fi

work=$(mktemp -d "${TMPDIR:-/tmp}/keep-backup.XXXXXX")
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT TERM
backup=$work/monday
mkdir "$backup"
seq 100000 >"$backup/orders"
seq 200000 >"$backup/customers"
echo 'workers = 8' >"$backup/settings"

(keep write "$backup")
report=$(keep scrub "$backup" 2>&1)
echo "a whole backup: ${#report} bytes of mail"

# A bad sector, a file that was cut off, and one that is gone. Real damage leaves the mtimes alone.
touch -r "$backup/orders" "$work/mtime"
dd if=/dev/urandom of="$backup/customers" bs=512 seek=100 count=1 conv=notrunc status=none
truncate -s -1000 "$backup/orders"
touch -r "$work/mtime" "$backup/customers" "$backup/orders"
rm "$backup/settings"
for night in 1 2 3; do
	(keep scrub "$backup") 2>/dev/null || echo "night $night: there is damage"
done
(keep repair "$backup")
(BUDGET=100% keep scrub "$backup") && echo "all is whole again"

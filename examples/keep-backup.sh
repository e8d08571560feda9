#!/bin/sh
# Protect a backup against bit rot: detect corruption early, and repair it.
#
#	keep-backup.sh write DIRECTORY	after each backup: write a manifest and a PAR2 set with 5%
#					redundancy next to DIRECTORY
#	keep-backup.sh scrub DIRECTORY	from cron: verify part of the backup, and print only damage
#	keep-backup.sh repair DIRECTORY	after scrub has reported damage
#
# Environment:
#	BUDGET	how much each scrub reads (default: 5%, or everything in 20 runs)
set -eu

usage()
{
	echo "usage: ${0##*/} write|scrub|repair DIRECTORY" >&2
	exit 64
}

[ $# -eq 2 ] || usage
cd "$(dirname "$2")"
name=$(basename "$2")

case $1 in
write)
	ckcheck sum -r -o "$name.sums" "$name"
	rm -f "$name.par2" "$name".vol[0-9]*.par2
	ckcheck protect --no-progress -r -o "$name.par2" "$name"
	;;
scrub)
	ckcheck scrub -q -b "${BUDGET:-5%}" "$name.sums"
	;;
repair)
	ckcheck repair -q --purge "$name.par2"
	ckcheck check -q "$name.sums"
	;;
*)
	usage
	;;
esac

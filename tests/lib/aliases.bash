# shellcheck shell=bash disable=SC2164
# Checks that ckcheck does not overwrite a file through a second name, on a disk that takes both
# names for one. The caller uses `set -e`.
#
# GOOD is an empty directory on a disk that distinguishes all names, and DISK an empty directory on
# the disk under test.

# shellcheck disable=SC2034 # for the caller
ALIAS_VERBS='restore scrub update fetch fetch-only par2 two-sets raid'

# record_aliases FIRST SECOND: in the current directory, create these files and p/other below p,
# their manifest SUMS, and recovery data of every kind.
record_aliases()
{
	mkdir -p "$(dirname "p/$1")" "$(dirname "p/$2")"
	printf %-100s "1st file of $BASHPID" >"p/$1"
	printf %-100s "2nd file of $BASHPID" >"p/$2"
	printf %-100s other >p/other
	touch -d '2020-01-01 12:00' "p/$1" "p/$2"
	touch -d '2020-01-01 11:00' p/other
	ckcheck update -q --protect 100% SUMS p
	ckcheck protect --redundancy 100% -o set.par2 "p/$1" "p/$2"
	ckcheck protect --redundancy 100% -o first.par2 "p/$1"
	ckcheck protect --redundancy 100% -o second.par2 "p/$2"
	ckcheck parity -o one.parity -o two.parity "p/$1" "p/$2" 2>/dev/null
}

# overwrite SOURCE NAME...: copy SOURCE to the file with these names, each of which may have its own
# cache. Without --restore, a file is repaired only if its ctime has not changed either, and only on
# a disk such as ext4. For such a disk, a caller names its image in ALIAS_IMAGE, and defines
# remount.
overwrite()
{
	local name offset

	if [ -z "${ALIAS_IMAGE:-}" ]; then
		for name in "${@:2}"; do
			cp --preserve=timestamps "$1" "$name"
		done
		touch -r "$1" "${@:2}" # on SMB, cp leaves a new mtime under the second name
		return
	fi
	remount
	offset=$(grep -abo "$(<"$2")" "$ALIAS_IMAGE" | cut -d : -f 1)
	for offset in $offset; do
		[ "$((offset % 1024))" != 0 ] ||
			dd if="$1" of="$ALIAS_IMAGE" bs=1 seek="$offset" conv=notrunc status=none
	done
	remount
}

# repair_with VERB GOOD [SECOND]: try to repair the current directory. A refusal goes to standard
# error.
repair_with()
{
	case $1 in
	restore) ckcheck scrub -q --restore . --from "$2" SUMS ;;
	scrub) ckcheck scrub -q --repair --from "$2" SUMS ;;
	update) echo edit >>p/other && ckcheck update -q --protect 100% SUMS p ;;
	fetch) ckcheck fetch -q -j 1 --repair SUMS "$2" ;;
	fetch-only) ckcheck fetch -q --repair --only "p/$3" SUMS "$2" ;;
	par2) ckcheck repair -q --overwrite-newer set.par2 ;;
	two-sets) ckcheck repair -q --overwrite-newer --purge first.par2 second.par2 ;;
	raid) ckcheck repair -q --overwrite-newer -C . one.parity ;;
	esac
}

# keeps_aliases_apart VERB FIRST SECOND GOOD DISK
keeps_aliases_apart()
(
	good=$(realpath "$4") disk=$(realpath "$5")
	cd "$good"
	record_aliases "$2" "$3"
	cp -R --preserve=timestamps SUMS* ./*.par2 ./*.parity "$disk"
	cd "$disk"
	mkdir -p "$(dirname "p/$2")"
	cp --preserve=timestamps "$good/p/other" p
	cp --preserve=timestamps "$good/p/$3" "p/$2"
	[ -e "p/$3" ] # the disk takes the names for one
	ckcheck scrub -q SUMS || [ $? = 1 ]
	overwrite "$good/p/$2" "p/$2" "p/$3" # now FIRST is intact, and SECOND seems corrupt

	if repair_with "$1" "$good" "$3" 2>"$good/errors"; then exit 1; fi
	cat "$good/errors"
	cmp "$good/p/$2" "p/$2"
	case $1:${ALIAS_IMAGE:-} in
	scrub: | update:) ;; # see overwrite
	*) grep 'may take it for the same file' "$good/errors" ;;
	esac

	# If both are missing, only one of them is created, and it is not replaced again.
	case $1 in scrub | update | fetch-only) exit 0 ;; esac
	mkdir missing # an SMB server may defer the removal of p
	cp -R --preserve=timestamps "$good"/SUMS* "$good"/*.par2 "$good"/*.parity missing
	cd missing
	mkdir -p "$(dirname "p/$2")"
	if repair_with "$1" "$good" 2>"$good/errors"; then exit 1; fi
	cat "$good/errors"
	cmp "$good/p/$2" "p/$2" || cmp "$good/p/$3" "p/$3"
	! find . -path '*damaged*' -type f -o -path '*replaced*' -type f | grep .
)

# repairs_a_respelled_name LISTED SPELLING GOOD DISK: the disk has the file LISTED as SPELLING.
repairs_a_respelled_name()
(
	good=$(realpath "$3") disk=$(realpath "$4")
	cd "$good"
	record_aliases "$1" second
	# Each verb gets a new directory. FUSE and SMB cache each spelling separately, so a file
	# that was repaired under one name would still look intact after damage under the other.
	for verb in restore fetch par2 raid; do
		mkdir -p "$(dirname "$disk/$verb/p/$2")"
		cd "$disk/$verb"
		cp --preserve=timestamps "$good"/{SUMS,*.par2,*.parity} .
		cp --preserve=timestamps "$good/p/second" "$good/p/other" p
		echo corrupt >"p/$2"
		repair_with "$verb" "$good"
		cmp "$good/p/$1" "p/$1"
	done
)

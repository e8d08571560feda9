#!/usr/bin/env bats
# Rules that the --help of every verb of every tool follows.
# bats file_tags=slow,ci

load ../../lib/common

# Each check reads the verb's help from the file "help", and the tool's tables from "tables".

# names_its_page TOOL VERB: the page is the most specific one whose synopsis has the verb.
names_its_page()
{
	local page
	page=$(awk -v verb="$2" '
		/^\.Sh/ { section = $2 }
		section == "SYNOPSIS" && previous == ".Nm" && $1 == ".Cm" &&
			index($0 " ", " " verb " ") { print FILENAME }
		{ previous = $1 }' man/"$1"*.1 | grep -m 1 "^man/$1-") || page=man/$1.1
	page=${page#man/}
	grep -qx "Full documentation: man ${page%.1}" help
}

# names_every_option TOOL VERB
names_every_option()
{
	awk -F '\t' -v verb="$2" '
		FILENAME == "help" { text = text $0 " "; next }
		$1 == "option" && $2 == verb && $5 != "hidden" && text !~ "--" $3 "[ ,]" { exit 1 }
	' help tables
}

# At most 13 options, besides --help and --version, follow each heading.
groups_its_options()
{
	awk '
		/^$/ { room = 0 }
		/^[A-Z].*:$/ { room = 13 }
		/^  (-.,|   ) --/ && !/ --(help|version) / && --room < 0 { exit 1 }' help
}

abbreviates_shared_options()
{
	awk '
		/^ +--(new-store|show-store|tls-(ca|cert|key|crl) FILE) / { exit 1 }
		/--show-store/ && !/^Store: .*man holdfast-stores/ { exit 1 }
		/--tls-crl/ && !/^TLS: .*man holdfast-tls/ { exit 1 }' help
}

@test "help: every verb names its page, groups its options, and abbreviates the shared ones" {
	ln -s "$HOLDFAST_SOURCE/man" man
	for directory in "$HOLDFAST_SOURCE"/bin/*/; do
		tool=$(basename "$directory")
		"$tool" --dump-options >tables
		verbs=$(grep '^verb' tables | cut -f 2)
		[ -n "$verbs" ]
		for verb in $verbs; do
			"$tool" "$verb" --help >help
			for rule in names_its_page names_every_option groups_its_options \
				abbreviates_shared_options; do
				"$rule" "$tool" "$verb" || echo "$tool $verb: $rule" >>broken
			done
		done
	done
	[ ! -e broken ] || fail "$(cat broken)"
}

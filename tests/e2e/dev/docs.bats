#!/usr/bin/env bats
# Tests the documentation tools: dev/check/check-docs, dev/check/check-cited-tests,
# dev/docs/gen-completions and dev/test/man-examples. Each test violates a rule in the files of a
# small demo tool.
# bats file_tags=slow

load ../../lib/dev

# Create a tree with one tool, demo, whose option table is the file `table`.
setup()
{
	setup_directory
	only_in_release
	copy_tree dev lib/base/exit.h
	mkdir -p bin/demo build/bin man docs/guide examples tests/e2e/demo
	touch bin/demo/main.c tests/e2e/demo/demo.bats
	echo 'demo is a tool' >README.md
	echo 'demo go' >examples/demo.sh
	echo 'Run demo with demo.sh.' >docs/guide/demo.md
	{
		printf 'tool\tdemo\tShows things.\n'
		printf 'verb\tgo\t[FILE...]\tfile\tGoes there.\n'
		printf 'option\tgo\tkey\tk\tnumber\t-\tFIELD\t-\ttake this field: 1 [first]\n'
		printf 'option\tgo\tlayout\tl\tchoice\t-\tLAYOUT\tring,jump\tthe layout\n'
		printf 'option\tgo\toutput\t-\ttext\tfile\tFILE\t-\twrite the user'\''s file\n'
		printf 'option\tgo\ttag\t-\tflag\t-\t-\t-\twrite tags\n'
		printf 'option\tgo\tfail-after\t-\thidden\t-\tN\t-\ttest hook\n'
		printf 'option\tgo\thelp\t-\tflag\t-\t-\t-\tshow this\n'
		printf 'option\tgo\tversion\t-\tflag\t-\t-\t-\tshow the version\n'
		printf 'verb\tstay\t-\t-\tStays here.\n'
		printf 'option\tstay\ttag\tg\tflag\t-\t-\t-\twrite tags\n'
	} >table
	printf '#!/bin/sh\ncat "%s"\n' "$PWD/table" >build/bin/demo
	chmod +x build/bin/demo
	export HOLDFAST_BIN=$PWD/build/bin
	dev/docs/gen-completions --write
	demo_page >man/demo.1
	holdfast_page >man/holdfast.7
}

page_head()
{
	cat <<-END
		.\\" A page for a test.
		.Dd November 21, 2026
		.Dt $1
		.Os holdfast
	END
}

demo_page()
{
	page_head 'DEMO 1'
	cat <<-'END'
		.Sh NAME
		.Nm demo
		.Nd show things
		.Sh SYNOPSIS
		.Nm demo
		.Cm go Fl k Ar FIELD Fl l Ar LAYOUT Fl -output Ar FILE Fl -tag
		.Sh DESCRIPTION
		Shows things.
		.Sh OPTIONS
		.Ss go
		.Bl -tag -width Ds
		.It Fl k , Fl -key Ar FIELD
		Take this field.
		.It Fl l , Fl -layout Ar LAYOUT
		The layout.
		.It Fl -output Ar FILE
		Write there.
		.It Fl -tag
		Write tags.
		.El
		.Ss stay
		.Bl -tag -width Ds
		.It Fl g , Fl -tag
		Write tags.
		.El
		.Ss Common
		.Bl -tag -width Ds
		.It Fl -help
		Show the options.
		.It Fl -version
		Show the version.
		.El
		.Sh EXIT STATUS
		.Bl -tag -width Ds
		.It 0
		Done.
		.It 64
		Usage.
		.El
		.Sh EXAMPLES
		Words stay words:
		.Bd -literal
		$ printf '%s\en' one two
		one
		two
		$ echo a \e
		  b; cat <<'X'
		> here
		> X
		a b
		here
		$ false
		(exit 1)
		.Ed
		.Sh SEE ALSO
		.Xr holdfast 7
	END
}

holdfast_page()
{
	page_head 'HOLDFAST 7'
	cat <<-'END'
		.Sh NAME
		.Nm holdfast
		.Nd fault tolerance
		.Sh DESCRIPTION
		Tools.
		.Sh EXIT STATUS
		.Bl -tag -width Ds
	END
	sed -n 's/^[ \t]*EXIT_[A-Z_]* = \([0-9]*\).*/.It \1\nA code./p' lib/base/exit.h
	echo .El
}

@test "docs: a tool with a page, a test, an example and completions passes" {
	accepts dev/check/check-docs
	run ! grep -q SKIP <<<"$output"
}

# Make demo a daemon, and give it a configuration page without keys.
add_config_page()
{
	printf 'key\tgo\t%s\t%s\n' layout reload tag reload output restart >>table
	{
		page_head 'DEMO.CONF 5'
		printf '%s\n' '.Sh NAME' '.Nm demo.conf' '.Nd settings' '.Sh DESCRIPTION' 'Text.' \
			'.Sh SEE ALSO' '.Xr demo 1'
	} >man/demo.conf.5
}

@test "docs: a configuration page needs the generated list of keys" {
	add_config_page
	refuses 'the KEYS section of man/demo.conf.5 differs' dev/check/check-docs
	dev/docs/gen-config-keys --write
	accepts dev/check/check-docs
	run grep -E '^(\.Sh|\.It|A change)' man/demo.conf.5
	assert_output_is '.Sh NAME
.Sh DESCRIPTION
.Sh KEYS
A change to these keys takes effect on reload:
.It Cm layout No = Ar LAYOUT
.It Cm tag No = Cm yes | no
A change to these keys needs a restart:
.It Cm output No = Ar FILE
.Sh SEE ALSO'
}

@test "docs: a configuration page that is wrong about a restart fails" {
	add_config_page
	dev/docs/gen-config-keys --write
	sed -i 's/tag\treload/tag\trestart/' table
	refuses 'the KEYS section of man/demo.conf.5 differs' dev/check/check-docs
}

@test "docs: an option missing from the man page fails" {
	sed -i '/Fl -output/,+1d' man/demo.1
	refuses 'man/demo.1: --output of go is missing' dev/check/check-docs
}

@test "docs: a documented option that the verb does not have fails" {
	sed -i 's/Fl -output/Fl -outptu/' man/demo.1
	refuses 'man/demo.1:20: --outptu of go is no option of demo' dev/check/check-docs
	demo_page | sed 's/^.It Fl g , Fl -tag/.It Fl k , Fl -key Ar FIELD/' >man/demo.1
	refuses '--key of stay is no option of demo' dev/check/check-docs
	grep -F -e '--tag of stay is missing' <<<"$output"
}

@test "docs: a wrong or missing argument name, or a wrong letter, fails" {
	sed -i 's/-key Ar FIELD/-key Ar N/; s/-output Ar FILE/-output/; s/Fl l ,/Fl L ,/' man/demo.1
	refuses '--key of go takes FIELD, the page says N' dev/check/check-docs
	refuses '--output of go takes FILE, the page says -' dev/check/check-docs
	refuses '--layout of go has the letter l, the page says L' dev/check/check-docs
}

@test "docs: a letter with a different meaning in another verb or tool fails" {
	sed -i 's/layout\tl/layout\tg/' table
	refuses 'demo stay: -g is --tag, elsewhere --layout' dev/check/check-docs
}

# check_options 'TOOL NAME LETTER ARGUMENT'...: check these options against dev/check/options.txt.
check_options()
{
	printf '%s\n' "$@" | while read -r tool name letter argument; do
		printf 'tool\t%s\noption\tgo\t%s\t%s\ttext\t-\t%s\t-\thelp\n' \
			"$tool" "$name" "$letter" "$argument"
	done | dev/check/check-options
}

@test "options: a letter has one meaning in each group of tools, with listed exceptions" {
	accepts check_options 'ckcheck jobs j N' 'rpc json j -' 'hbmon name n NAME' \
		'dlock no-wait n -'
	refuses 'rpc go: -n is --no-input, elsewhere --name' \
		check_options 'hbmon name n NAME' 'rpc no-input n -'
	refuses 'hashring go: -j is --json, elsewhere --jobs' \
		check_options 'ckcheck jobs j N' 'hashring json j -'
	refuses 'rpc go: --slots is -c, elsewhere -N' \
		check_options 'dlock slots N N' 'rpc slots c N'
}

@test "options: a shared long option must be reviewed, and takes the same argument" {
	refuses 'tpc-coord go: --log is also in paxosd' \
		check_options 'paxosd log - FORMAT' 'tpc-coord log - DIR'
	refuses '--count takes N, elsewhere -' \
		check_options 'paxosctl count - -' 'paxosctl count - N'
	refuses '--wait takes -, dev/check/options.txt says TIME' check_options 'once wait - -'
}

@test "docs: a hidden option may not be documented" {
	sed -i 's/^.It Fl -tag$/.It Fl -fail-after Ar N\nHook.\n&/' man/demo.1
	refuses '--fail-after of go is hidden' dev/check/check-docs
}

@test "docs: a verb without a section, or a section without a verb, fails" {
	sed -i 's/^.Ss stay/.Ss stand/' man/demo.1
	refuses '.Sh OPTIONS has no .Ss stay' dev/check/check-docs
	refuses '.Ss stand: demo has no such verb' dev/check/check-docs
}

@test "docs: an exit status that is not in exit.h, or is out of order, fails" {
	sed -i 's/^.It 64/.It 63/' man/demo.1
	refuses 'man/demo.1:41: exit status 63 is not in lib/base/exit.h' dev/check/check-docs
	demo_page | sed 's/^.It 0/.It 65/' >man/demo.1
	refuses 'exit status 64 stands behind 65' dev/check/check-docs
}

@test "docs: holdfast(7) lists every exit code" {
	sed -i '/^.It 75/,+1d' man/holdfast.7
	refuses 'man/holdfast.7: exit status 75 of lib/base/exit.h is missing' dev/check/check-docs
}

@test "docs: a missing page, section, test, guide or README entry fails" {
	sed -i 's/^.Sh EXAMPLES/.Sh HISTORY/' man/demo.1
	rm tests/e2e/demo/demo.bats docs/guide/demo.md
	echo nothing >README.md
	refuses 'man/demo.1: no section EXAMPLES' dev/check/check-docs
	refuses 'demo lacks tests/e2e/demo/demo.bats, a mention in README.md, a guide' \
		dev/check/check-docs
	rm man/demo.1
	refuses 'demo has no page man/demo.1' dev/check/check-docs
}

@test "docs: an example that no document names fails" {
	echo 'Run demo with other-demo.sh.' >docs/guide/demo.md
	refuses 'no guide or manual names examples/demo.sh' dev/check/check-docs
}

@test "docs: a build dependency missing from INSTALL fails" {
	echo gcc >INSTALL
	refuses 'INSTALL does not name libisal-dev' dev/check/check-docs
}

@test "docs: a slow case in a file that SECURITY.md cites must be in CI" {
	mkdir -p docs tests/e2e/demo
	echo "| \`demo/a.bats\` |" >docs/SECURITY.md
	refuses 'demo/a.bats, which does not exist' dev/check/check-cited-tests
	printf '%s\n' '# bats file_tags=slow' '# bats test_tags=ci' '@test "a" {' '}' \
		>tests/e2e/demo/a.bats
	accepts dev/check/check-cited-tests
	append tests/e2e/demo/a.bats '@test "b" {' '}'
	refuses 'demo/a.bats:5: docs/SECURITY.md cites this file' dev/check/check-cited-tests
}

@test "docs: a mandoc warning fails" {
	sed -i 's/^.Nd show things/.Nd show things./; s/^.Xr holdfast 7/.Fo/' man/demo.1
	refuses 'man/demo.1' dev/check/check-docs
}

@test "docs: a heading with a word that mdoc swallows fails" {
	append man/demo.1 '.Ss \&An alert' Text. '.Ss If it fails' Text.
	accepts dev/check/check-docs
	append man/demo.1 '.Ss An error' Text. '.Ss Status 69: No store' Text.
	refuses 'An is a macro' dev/check/check-docs
	refuses 'No is a macro' dev/check/check-docs
}

@test "docs: an edited or missing completion file fails" {
	sed -i 's/--layout/--lay-out/' completions/bash/demo
	rm completions/zsh/_demo
	refuses 'completions/bash/demo is not what the option table says' dev/check/check-docs
	refuses 'completions/zsh/_demo is missing' dev/check/check-docs
}

# --- completions

# complete_bash WORD...: print the completions that bash offers for the last word.
complete_bash()
{
	(
		# shellcheck disable=SC1090
		source "$completion"
		COMP_WORDS=("$@")
		COMP_CWORD=$(($# - 1))
		"_${completion##*/}" || :
		printf '%s\n' "${COMPREPLY[@]}"
	)
}

@test "completions: the files are marked as generated, omit test hooks and pass syntax checks" {
	for file in completions/bash/demo completions/zsh/_demo completions/fish/demo.fish; do
		head -n 2 "$file" | grep -qF 'dev/docs/gen-completions --write'
		run ! grep -F fail-after "$file"
	done
	shellcheck completions/bash/demo
	zsh -n completions/zsh/_demo
	fish -n completions/fish/demo.fish
}

@test "completions: bash offers verbs, options of the verb, choices and files" {
	completion=completions/bash/demo
	touch 'file one' file2
	assert_equal "$(complete_bash demo '')" $'go\nstay\n--help\n--version'
	assert_equal "$(complete_bash demo go --la)" --layout
	assert_no_output complete_bash demo stay --la
	assert_equal "$(complete_bash demo stay -)" $'-g\n--tag'
	assert_equal "$(complete_bash demo go --layout '')" $'ring\njump'
	assert_equal "$(complete_bash demo go -l j)" jump
	assert_equal "$(complete_bash demo go --layout = j)" jump
	assert_equal "$(complete_bash demo go --layout =)" $'ring\njump'
	assert_no_output complete_bash demo go --key f
	assert_equal "$(complete_bash demo go --output file | sort)" $'file one\nfile2'
	assert_equal "$(complete_bash demo go fil | sort)" $'file one\nfile2'
	assert_no_output complete_bash demo go -- --la
	assert_no_output complete_bash demo stay fil
}

@test "completions: fish offers verbs, options of the verb, choices and files" {
	touch file2
	offers() {
		fish -N -c "source completions/fish/demo.fish; complete -C '$1'" | cut -f 1 |
			paste -sd ' '
	}
	export HOME=$PWD
	assert_equal "$(offers 'demo ')" 'go stay'
	assert_equal "$(offers 'demo go --la')" --layout
	assert_no_output offers 'demo stay --la'
	assert_equal "$(offers 'demo go --layout ')" 'jump ring'
	assert_equal "$(offers 'demo go -l j')" jump
	assert_equal "$(offers 'demo go fil')" file2
	assert_no_output offers 'demo stay fil'
}

@test "completions: zsh completes an option and its choice at the prompt" {
	zsh -fc 'zmodload zsh/zpty && zpty z true' 2>/dev/null || skip "no pseudo terminal here"
	cat >type.zsh <<-'END'
		zmodload zsh/zpty
		zpty z "PS1= TERM=dumb HOME=$PWD zsh -f -i"
		zpty -w z "fpath=($PWD/completions/zsh \$fpath)"
		zpty -w z "autoload -Uz compinit; compinit -u -D; echo UP\${:-1}"
		zpty -r z out '*UP1*'
		zpty -w -n z $'demo go --lay\t'
		zpty -r z out '*--layout*'
		zpty -w -n z $'j\t'
		zpty -r z out '*jump*'
		zpty -d z
		echo completed
	END
	run timeout 20 zsh -f type.zsh
	assert_status 0
	[ "$output" = completed ]
}

@test "docs: an option missing from the synopsis fails" {
	sed -i '/^\.Cm go/s/ Fl -tag//' man/demo.1
	refuses 'the synopsis lacks go --tag' dev/check/check-docs
}

# shellcheck disable=SC2016 # the lock name would run a command if it were expanded
@test "completions: names come from the tool, followed by a command and its arguments" {
	sed -i 's/^verb\tstay\t-\t-/verb\tstay\tNAME -- COMMAND [ARG...]\tname/
		1a default\tstay' table
	dev/docs/gen-completions --write
	shellcheck completions/bash/demo
	zsh -n completions/zsh/_demo
	cat >demo <<-'END'
		#!/bin/sh
		printf 'deploy\tx\n$(touch ran)\ty\n'
	END
	chmod +x demo
	PATH=$PWD:$PATH
	completion=completions/bash/demo
	touch file2
	assert_equal "$(complete_bash demo '' | paste -sd ' ')" \
		'deploy \$\(touch\ ran\) go stay --help --version'
	assert_equal "$(complete_bash demo stay de)" deploy
	assert_equal "$(complete_bash demo stay -g deploy -- ./dem)" ./demo
	# bash splits the name a:b into three words
	assert_equal "$(complete_bash demo a : b ./dem)" ./demo
	assert_equal "$(complete_bash demo stay deploy cat fil)" file2
	assert_no_output complete_bash demo stay deploy cat -
	offers() {
		HOME=$PWD fish -N -c "source completions/fish/demo.fish; complete -C '$1'" |
			cut -f 1 | paste -sd ' '
	}
	assert_equal "$(offers 'demo ')" '$(touch ran) deploy go stay'
	assert_equal "$(offers 'demo stay de')" deploy
	assert_equal "$(offers 'demo -g deploy -- ./dem')" ./demo
	assert_equal "$(offers 'demo deploy cat fil')" file2
	[ ! -e ran ]
}

@test "completions: the options of a default verb complete from the first word" {
	sed -i '1a default\tgo' table
	dev/docs/gen-completions --write
	accepts dev/check/check-docs
	completion=completions/bash/demo
	touch file2
	assert_equal "$(complete_bash demo --la)" --layout
	assert_equal "$(complete_bash demo --layout j)" jump
	assert_equal "$(complete_bash demo fil)" file2
	assert_equal "$(complete_bash demo go --la)" --layout
	assert_equal "$(complete_bash demo stay -)" $'-g\n--tag'
	assert_no_output complete_bash demo -- --la
	shellcheck "$completion"
	zsh -n completions/zsh/_demo
	offers() {
		HOME=$PWD fish -N -c "source completions/fish/demo.fish; complete -C '$1'" |
			cut -f 1 | paste -sd ' '
	}
	assert_equal "$(offers 'demo --la')" --layout
	assert_equal "$(offers 'demo --layout ')" 'jump ring'
	assert_equal "$(offers 'demo go --la')" --layout
	assert_no_output offers 'demo stay --la'
}

@test "completions: zsh completes an option of a default verb" {
	sed -i '1a default\tgo' table
	dev/docs/gen-completions --write
	cat >type.zsh <<-END
		zmodload zsh/zpty
		zpty z "PS1= TERM=dumb HOME=$PWD zsh -f -i"
		zpty -w z "fpath=($PWD/completions/zsh \$fpath)"
		zpty -w z "autoload -Uz compinit; compinit -u -D; echo UP\${:-1}"
		zpty -r z out '*UP1*'
		zpty -w -n z \$'demo --lay\t'
		zpty -r z out '*--layout*'
		zpty -w -n z \$'j\t'
		zpty -r z out '*jump*'
		zpty -d z
		echo completed
	END
	run timeout 20 zsh -f type.zsh
	assert_status 0
	[ "$output" = completed ]
}

# --- examples

@test "examples: the output of each command is compared with the man page" {
	accepts dev/test/man-examples man/demo.1
	assert_equal "$(grep -c '^ok' <<<"$output")" 3
}

@test "examples: different output fails with a diff" {
	sed -i 's/^two$/three/' man/demo.1
	refuses "man/demo.1:47: printf '%s\\n' one two" dev/test/man-examples man/demo.1
	assert_output_has '#   -three'
	assert_output_has '#   +two'
}

@test "examples: a different exit status fails" {
	sed -i 's/^(exit 1)$/(exit 2)/' man/demo.1
	refuses 'false' dev/test/man-examples man/demo.1
	assert_output_has 'exit status 1, the page says 2'
}

@test "examples: a page without a command fails" {
	sed -i 's/^\$ /% /' man/demo.1
	refuses 'no command in its EXAMPLES' dev/test/man-examples man/demo.1
}

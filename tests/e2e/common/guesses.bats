#!/usr/bin/env bats
# A command line that a user has guessed either works, or is refused with a hint.
# shellcheck disable=SC2016,SC2154 # awk expands its own fields; run sets variables

bats_require_minimum_version 1.5.0
load ../../lib/common

setup()
{
	setup_directory
	export HOLDFAST_STORE=local:$PWD/store.db
}

# refused HINT COMMAND...: assert a usage error whose hint contains HINT, and that nothing ran.
refused()
{
	run_tool "${@:2}" </dev/null
	assert_status 64
	assert_output_is ''
	[[ $stderr == *hint:*"$1"* ]] || fail "${*:2}: $stderr"
	[ ! -e ran ]
}

@test "guesses: -h is help only if it stands alone" {
	refused tcp://HOST:PORT hbmon wait -h db -p 5432
	refused tcp://HOST:PORT hbmon wait -p 5432 -h db
	refused 'the verbs are' hbmon -h db
	refused --store dlock -h db name -- touch ran
	refused --store dcount incr -h db hits
	hbmon -h | grep Usage
	hbmon wait -h | grep Usage
}

@test "guesses: an unknown verb gets the verbs with their descriptions" {
	for tool in ckcheck dcount dlock hashring hbmon once paxosctl rpc tpc-coord; do
		run_tool $tool frobnicate name
		assert_status 64
		assert_output_is ''
		shown=$(tr -s ' \n' ' ' <<<"$stderr")
		while IFS=$'\t' read -r _ verb _ _ summary; do
			[[ $shown == *" $verb $summary"* ]] || fail "$verb: $stderr"
		done < <($tool --dump-options | grep ^verb)
	done
}

@test "guesses: a name and a command without -- are not called an unknown verb" {
	for tool in dlock once; do
		for words in '-w 5 /run/job.lock' /run/job.lock job.1 '-w 5 job'; do
			# shellcheck disable=SC2086 # split into words
			run -64 $tool $words touch ran
			assert_output_has 'missing -- before the command'
		done
		run -64 $tool job.1
		[[ $output != *'unknown verb'* ]]
	done
	refused 'dlock who' dlock -n status job
	[ ! -e ran ]
}

@test "guesses: hashring node and tune name the verbs that read keys" {
	refused 'hashring plan --keys' hashring node --keys rm a
	refused 'hashring stats --keys' hashring tune --keys
}

@test "guesses: an unknown option gets the whole list" {
	refused --tls-ca paxosctl get --cacert ca.pem key
	refused 'has no options' dlock guard --force file 1 -- touch ran
	refused --ready-fd paxosd --no-such-option
}

@test "guesses: advice also follows an option before the verb, and a missing key" {
	refused --store paxosctl --endpoints=127.0.0.1:2379 get key
	refused 'once try' once --retries 3 -- touch ran
	refused 'once try' once --retries 3 -c 'touch ran'
}

@test "guesses: a batch that is to start over or to pause, and a corrected command" {
	refused 'once gc PREFIX/' once each --force p -- touch ran
	refused 'sleep' once each --pause 5 p -- touch ran
	once key -- true
	run -122 once key -- touch ran
	assert_output_has "--diverge '*' to count it as done without running it"
}

@test "guesses: a store that does not exist leads to the alternatives" {
	for url in mysql://db/app s3://bucket /mnt/shared; do
		run -64 dlock --store "$url" x -- true
		assert_output_has '"Without a database" in holdfast-stores(7)'
		HOLDFAST_STORE=$url run -64 once x -- true
		assert_output_has '"Without a database" in holdfast-stores(7)'
	done
	grep -x '.Ss Without a database' "$HOLDFAST_SOURCE/man/holdfast-stores.7"
}

@test "guesses: a verb that resembles one with another effect gets the verb that was meant" {
	refused 'paxosctl put' paxosctl set key value
	refused 'rpc call' rpc run host:7000 method
}

# bats test_tags=slow,ci
@test "guesses: each word in the table of advice is refused with that advice" {
	for tool in "$HOLDFAST_BIN"/*; do
		while IFS=$'\t' read -r _ verb guesses text; do
			for guess in $guesses; do
				case $guess in
				-h) refused "$text" "$tool" "$verb" -h db ;;
				-*) refused "$text" "$tool" "$verb" "$guess" ;;
				*) refused "$text" "$tool" "$guess" ;;
				esac
			done
		done < <("$tool" --dump-options | grep ^advice)
	done
}

# An option belongs to the last command that the advice has named, or else to the refused verb.
@test "guesses: advice names only verbs and options that exist" {
	for tool in "$HOLDFAST_BIN"/*; do
		"$tool" --dump-options
	done >tables
	grep -q ^advice tables
	run -0 awk -F '\t' '
		$1 == "tool" { tool = $2; tools[tool] }
		$1 == "verb" { known[tool " " $2] }
		$1 == "option" { known[tool " " $2 " --" $3]; known[tool " " $2 " -" $4] }
		$1 == "advice" && NR > FNR {
			verb = tool " " $2
			sub(/-c \047.*\047/, "-c", $4) # shell text
			count = split($4, words, /[ ,;]+/)
			for (i = 1; i <= count; i++) {
				if (words[i] in tools && words[i + 1] ~ /^[a-z]/)
					verb = words[i] " " words[i + 1]
				name = words[i] ~ /^--?[a-zA-Z]/ ? verb " " words[i] : verb
				if (!(name in known))
					print name
			}
		}' tables tables
	assert_output_is ''
}

@test "guesses: an argument that belongs elsewhere gets a hint" {
	refused --shared dlock -s name -- touch ran
	refused '&& COMMAND' dcount limit --per 1m mails 2 -- ./job
	run_tool hashring map --ring a,b,c </dev/null
	assert_status 66
	assert_stderr_has --nodes
}

@test "guesses: text of -c that empty variables have left blank is no success" {
	refused variable once try --retries 1 -c ' '
	refused variable once key -c ' '
	refused variable once run1 -- once step a -c ' '
}

@test "guesses: a directory is not taken for a store with several names" {
	mkdir state
	run_tool dlock --store "local:$PWD/state" name -- touch ran
	assert_stderr_has 'is a directory'
}

@test "guesses: an assignment or a command line in place of a program is not shown" {
	for word in PASSWORD=secret PASSWORD=a/secret 'mysql -psecret'; do
		for wrapper in 'dlock a' 'dlock a -c true' 'dlock guard fence 1' 'once key' \
			'once try --retries 1' 'paxosctl elect a b' 'hbmon until' \
			'hbmon wait --probe exec:true a' 'hbmon send 127.0.0.1:1' \
			'hbmon live --retries 0 --probe exec:true a' \
			'hbmon run --to 127.0.0.1:1 --name a --spool spool --retry-for 0'; do
			# shellcheck disable=SC2086 # the wrapper has several words
			run ! $wrapper -- "$word" psql
			assert_output_has "${word%%[= ]*}"
			[[ $output != *secret* ]]
		done
		WORD=$word run -127 once script -c 'once step a -- "$WORD"'
		[[ $output$(once steps --json script) != *secret* ]]
		once forget script
	done
}

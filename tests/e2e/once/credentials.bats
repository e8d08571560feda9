#!/usr/bin/env bats
# The values of exported credentials stay out of the store, and the names of secrets bind a key.
# shellcheck disable=SC2016,SC2154 # commands expand their own variables; run sets others

load ../../lib/common
load ../../lib/runbook

is_stored()
{
	paxosctl get --prefix holdfast/once | grep -aqF -- "$1"
}

@test "credentials: a trace on standard error is stored masked, and the result replays" {
	export API_TOKEN=t0ken-1234567
	run_tool once r -c 'set -x; : "$API_TOKEN"; echo sent'
	assert_stderr_has "$API_TOKEN"
	run ! is_stored "$API_TOKEN"
	run_tool once r -c 'set -x; : "$API_TOKEN"; echo sent'
	assert_status 0
	assert_output_is sent
	assert_stderr_has '+ : *************'
	run -0 once -q r -c 'set -x; : "$API_TOKEN"; echo sent'
	assert_output_has 'the stored output is truncated or masked'
	run -0 once show r
	assert_output_has 'the stored output is truncated or masked'
	run -0 once -Q r -c 'set -x; : "$API_TOKEN"; echo sent'
	assert_output_is ''
	once plain -c 'echo https://a.example >&2'
	run -0 once -q plain -c 'echo https://a.example >&2'
	assert_output_is https://a.example
}

@test "credentials: a value is masked although a trace has quoted it, or its newline is dropped" {
	local count=0 value

	for value in "Tr0ub4dor'x&3" 'Tr0ub4dör-123' $'Tr0ub4dor-123\n' $'Tr0\\ub4dor\'\t\x01'; do
		for locale in C C.UTF-8; do
			DB_PASS=$value LC_ALL=$locale once "r$((count += 1))" -c \
				'set -x; : "$DB_PASS" "user:$DB_PASS@db"
				echo "${DB_PASS%[[:space:]]}." >&2'
			run_tool once show "r$count"
			assert_stderr_has '+ : '
			[[ $stderr != *ub4d* ]] || fail "$stderr"
		done
	done
}

@test "credentials: masked standard output is not replayed as data" {
	export db_password=s3cret-value
	run_tool once r -- printenv db_password
	assert_output_is "$db_password"
	assert_stderr_has 'contains a credential'
	run_tool once r -- printenv db_password
	assert_status 74
	assert_output_is ''
	run -74 sh -c 'once -q r -- printenv db_password >>file.env'
	[ ! -s file.env ]
	run -0 once -q r -- printenv db_password
	assert_output_has '************'
	assert_output_has 'the stored output is truncated or masked'
}

@test "credentials: a word of the name must end like a secret, or the variable is compared" {
	local name

	for name in PGPASSWORD db_pass DB_PASSWD KEY_PASSPHRASE TOKEN2 MYSQL_PWD SECRET_KEY; do
		env "$name=first-value" once "$name" -c "echo \$$name" >&2
		env "$name=other-value" once "$name" -c "echo \$$name" >&2
	done
	run ! is_stored first-value
	for name in MAX_TOKENS PASSENGER SECRET_PATH TOKEN_FILE secret_dir API_KEY AUTH; do
		env "$name=10000000" once "$name" -c "echo \$$name"
		assert_equal "$(env "$name=10000000" once "$name" -c "echo \$$name")" 10000000
		run -122 env "$name=20000000" once "$name" -c "echo \$$name"
	done
}

@test "credentials: logs also lose keys, and the passwords in URLs" {
	export API_KEY=hidden-01 AWS_ACCESS_KEY_2=hidden-02 SSH_PRIVATE_KEY=hidden-03 \
		BASIC_AUTH=hidden-04 SECRETKEY=hidden-05 GIT_AUTHOR=visible-1 \
		DATABASE_URL=postgres://app:hidden-06@db/shop
	export TRACE='set -x; : $API_KEY $AWS_ACCESS_KEY_2 $SSH_PRIVATE_KEY $BASIC_AUTH $SECRETKEY
		: $GIT_AUTHOR $DATABASE_URL redis://:hid/den@cache; set +x
		printf "\0{\"https://a.example\":\"me@b\"} amqp://u:hidden@q" >&2'
	once key -c "$TRACE"
	once each batch -c "$TRACE" <<<item
	once r -- once step a -c "$TRACE"
	once --max-out 15 cut -c 'echo "$DATABASE_URL" >&2'
	run ! is_stored hid
	run ! is_stored den
	once show key 2>log
	grep -aF '+ : visible-1 postgres://app:***@db/shop redis://:***@cache' log
	assert_equal "$(tail -n 1 log | tr '\0' 0 | sed 's/once: warning: .*//')" \
		'0{"https://a.example":"me@b"} amqp://u:***@q'
}

@test "credentials: a URL's password may have a space or a quote, and other text stays" {
	cat >kept <<-'EOF'
		http://host:80: refused; write to me@b
		{"url":"http://host:80","owner":"me@b"} http://host:80/x me@b
		http://host:x
		me@b
	EOF
	echo "'postgres://app:hid den@db/shop' {\"url\":\"amqp://u:hid\"d en@q\"}" >secret
	once key -c 'cat secret kept >&2'
	once show key 2>log
	assert_equal "$(head -n 1 log)" \
		"'postgres://app:***@db/shop' {\"url\":\"amqp://u:***@q\"}"
	sed -n 2,5p log | cmp - kept
}

@test "credentials: a URL's password may start like a port, or with punctuation" {
	cat >secret <<-'EOF'
		postgres://app:1234/hidden@db/shop https://app:12/hidden@host/file
		postgres://app:"hidden"@db postgres://app:/hid den@db postgres://app: hidden@db
		postgres://me@corp:hid den@db amqp://a:1,amqp://u:hid den@q
	EOF
	echo 'amqp://u:1234@q' >digits
	once key -c 'cat digits secret >&2'
	run ! is_stored hid
	run ! is_stored den
	run ! is_stored u:1234
}

@test "credentials: nested values, and the parts that truncation leaves, are masked too" {
	export A_TOKEN=prefix-12 B_TOKEN=prefix-12-rest-of-it
	run -1 once nested -c 'echo "$B_TOKEN"; false'
	run -0 once --max-out 14 cut -c 'printf "x $B_TOKEN"; printf "$B_TOKEN x" >&2'
	run ! is_stored -re
	run ! is_stored of-it
	run ! is_stored prefix
}

@test "credentials: short values, words, paths and names are left alone" {
	local job=(r -- printenv A_PASS B_PASS TOKEN_FILE SECRET_DIR SECRET_PATH SECRET_NAME
		SSH_ASKPASS)

	export A_PASS=Sh0rt-7 B_PASS=elevenchars TOKEN_FILE=/run/token/1 SECRET_DIR=/run/secrets \
		SECRET_PATH=/run/secret/2 SECRET_NAME=prod-db-key SSH_ASKPASS=/usr/bin/ask
	once "${job[@]}" >first
	once "${job[@]}" >second
	cmp first second
	B_PASS=twelveletter once other -- printenv B_PASS >&2
	run ! is_stored twelveletter
}

@test "credentials: the log of a step is masked, also while it runs, but its value is not" {
	runbook <<-'END'
		export VAULT_SECRET_ID=secret-1234 NEW_TOKEN=value-12345
		value=$(once step fetch --value -- printenv NEW_TOKEN)
		once step a -c 'echo "id $VAULT_SECRET_ID"; act a'
	END
	hold_at a
	wait_until 60 sh -c 'once show r a | grep id'
	assert_equal "$(once show r a)" 'id ***********'
	rm a.hold
	assert_job_status "$run_pid" 0
	assert_equal "$(once show r a)" 'id ***********'
	assert_equal "$(once show r fetch)" value-12345
}

@test "credentials: the name of a secret is compared, and its ID is not" {
	local job=(-c ': "${SECRET_NAME-} $SECRET_ID"')

	SECRET_NAME=a SECRET_ID=1 once set "${job[@]}"
	SECRET_NAME=a SECRET_ID=2 once set "${job[@]}"
	SECRET_NAME=b SECRET_ID=1 run -122 once set "${job[@]}"
	SECRET_ID=1 once unset "${job[@]}"
	SECRET_NAME=b SECRET_ID=1 run -122 once unset "${job[@]}"
	runbook <<<'once step a -c ": \$SECRET_NAME"; false'
	SECRET_NAME=a call 1
	SECRET_NAME=b call 122
}

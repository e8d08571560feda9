#!/usr/bin/env bats
# The configurations of docs/guide/remote-commands.md, with the real senders. TEST_GITEA is the
# path of Gitea or Forgejo. Without it, Gitea is installed if micromamba is available.
# shellcheck disable=SC2154,SC2016 # set by start_hooks; scripts expand later

bats_require_minimum_version 1.5.0
load ../lib/common
load ../lib/console
load ../lib/rpc
load ../lib/webhook

# Serve the configuration on standard input, with a command that records its arguments.
serve_recorder()
{
	sed 's/\*:9000/127.0.0.1:0/; s,^command = .*,command = sh record,
		s/^\(webhook = [a-z]*\) .*/\1 secret/' >rpc.conf
	echo 'echo "$*" >>runs' >record
	make_key secret
	start_hooks
}

find_gitea()
{
	[ -z "${TEST_GITEA:-}" ] || return 0
	command -v micromamba >/dev/null || skip 'set TEST_GITEA or install micromamba'
	micromamba create -y -p "$PWD/env" --override-channels -c conda-forge gitea=1.25 >/dev/null
	TEST_GITEA=$PWD/env/bin/gitea
}

# Start Gitea with the user dev, and set $forge to its address.
start_gitea()
{
	local gitea=("$TEST_GITEA" --work-path "$PWD/gitea" --config "$PWD/gitea/app.ini")

	forge=127.0.0.1:$(free_port)
	mkdir gitea
	cat >gitea/app.ini <<-END
		I_AM_BEING_UNSAFE_RUNNING_AS_ROOT = true
		[server]
		HTTP_ADDR = 127.0.0.1
		HTTP_PORT = ${forge#*:}
		DISABLE_SSH = true
		[database]
		DB_TYPE = sqlite3
		[security]
		INSTALL_LOCK = true
		[cron.update_checker]
		ENABLED = false
		[webhook]
		ALLOWED_HOST_LIST = 127.0.0.1
	END
	"${gitea[@]}" migrate >gitea.log
	"${gitea[@]}" admin user create --username dev --password password1 \
		--email dev@example.org --must-change-password=false >>gitea.log
	"${gitea[@]}" web >>gitea.log 2>&1 3>&- 4>&- &
	pids+=("$!")
	wait_until 120 curl -sf -o /dev/null "http://$forge/api/healthz" || fail "$(cat gitea.log)"
}

# api PATH JSON
api()
{
	curl -sS --fail-with-body -u dev:password1 -H 'Content-Type: application/json' -d "$2" \
		"http://$forge/api/v1/$1"
}

# submit PATH CURL-OPTION...: submit a form of the web interface.
submit()
{
	local browser=(curl -sSf -o /dev/null -b cookies -c cookies)

	"${browser[@]}" -L "http://$forge/user/login"
	"${browser[@]}" -d "_csrf=$(awk '$6 == "_csrf" { print $7 }' cookies)" "${@:2}" \
		"http://$forge/$1"
}

# push_commit BRANCH
push_commit()
{
	git -C work -c user.name=dev -c user.email=dev@example.org commit -q --allow-empty -m "$1"
	git -C work push -q "http://dev:password1@$forge/dev/app.git" "HEAD:refs/heads/$1"
}

@test "senders: Gitea deploys each push to main once, even if it is replayed" {
	find_gitea
	export HOME=$PWD
	eval "$(console_command remote-commands 'cat >rpc.conf')"
	serve_recorder <<<"$(cat rpc.conf)"
	start_gitea
	api user/repos '{"name":"app","default_branch":"main"}'
	api repos/dev/app/hooks '{"type":"gitea","active":true,"events":["push"],"config":{
		"content_type":"json","url":"'"$hooks/hooks/deploy"'",
		"secret":"'"$(cat secret)"'"}}'
	git init -q work
	push_commit main
	first=$(git -C work rev-parse HEAD)
	log_has 'job: finished'

	id=$(sed -n 's/.* id=\([^ ]*\) outcome=accepted.*/\1/p' log)
	submit user/login -d user_name=dev -d password=password1
	submit "dev/app/settings/hooks/1/replay/$id"
	log_has 'outcome=invalid.*already delivered'
	run -1 grep "id=$id outcome=invalid" log # the replay has a new ID

	push_commit feature
	log_has 'outcome=mismatch.*ref must be'
	push_commit main
	wait_until 60 grep -q "$(git -C work rev-parse HEAD)" runs
	assert_file_is runs "$first"$'\n'"$(git -C work rev-parse HEAD)"
}

@test "senders: an alert from Alertmanager runs the method with its name" {
	local address

	needs_program prometheus-alertmanager
	serve_recorder < <(echo 'hook-listen = *:9000' && doc_block remote-commands 'method remedy')
	{
		echo 'route: {receiver: remedy, group_by: [alertname], group_wait: 0s}'
		echo 'receivers:'
		doc_block remote-commands 'name: remedy' |
			sed "s,https://HOST:9000,$hooks,; s,/etc/.*,$PWD/secret,"
	} >alertmanager.yml
	address=127.0.0.1:$(free_port)
	prometheus-alertmanager --config.file alertmanager.yml --storage.path alerts \
		--web.listen-address "$address" --cluster.listen-address '' \
		2>alertmanager.log 3>&- 4>&- &
	pids+=("$!")
	wait_until 60 curl -sf -o /dev/null -H 'Content-Type: application/json' \
		-d '[{"labels":{"alertname":"DiskFull"}}]' "http://$address/api/v2/alerts"
	log_has 'job: finished'
	assert_file_is runs DiskFull
}

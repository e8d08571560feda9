# shellcheck shell=bash
# Sends the requests in a table to an API server and prints the table with the actual responses, so
# that diff shows any deviation.
#
#	api_ask paxosd http://127.0.0.1:2379 <table | api_shorten >answers
#	api_expected paxosd <table | diff - answers
#
# A table has these kinds of lines:
#	> POST /v3/kv/put BODY        a request
#	< STATUS RESPONSE             the response that both servers must give
#	> WATCH 2 BODY                a watch, closed after this many lines
#	> STREAM 2 /v3/x/y BODY       another stream, closed after this many lines
#	>paxosd, <paxosd, <etcd       a line that applies to only one server
#	<paxosd,etcd3.4, <etcd3.5     a line that applies to the listed servers and versions
#
# Responses are abbreviated:
#	{H5}, {H}                     a header with revision 5, or without a revision
#	E3 TEXT                       an error with code 3
#	N                             a value that differs between servers
#	METRICS                       a page of metrics

# api_expected SERVER: print the lines of the table that apply to SERVER, which is paxosd, or etcd
# followed by its version, as in etcd3.4.
api_expected()
{
	sed -nE "s/^([<>])(([^ ]+,)?($1|${1%%[0-9]*})(,[^ ]+)?)? /\1 /p"
}

# api_normalize SERVER: undo two differences that affect every response of etcd 3.5. Its JSON
# encoder varies white space from build to build, and its errors have no field "error". The
# responses of other servers pass unchanged.
api_normalize()
{
	if [ "$1" != etcd3.5 ]; then
		cat
		return
	fi
	sed -E -e '/^</!b' -e 's/, (["{])/,\1/g' -e 's/proto:\xc2\xa0/proto: /' \
		-e 's/^(< [0-9]+) \{"code":([0-9]+),"message":"(.*)"\}$/\1 E\2 \3/'
}

# Abbreviate responses by removing cluster-specific and redundant values. Debian's etcd returns
# status 412 where upstream etcd returns 400.
api_shorten()
{
	sed -E -e 's/"cluster_id":"[0-9]+","member_id":"[0-9]+",/IDS /g' \
		-e 's/"header":\{IDS ("revision":"([0-9]+)",)?"raft_term":"[0-9]+"\}/H\2/g' \
		-e 's/\{"error":"(.*)","message":"\1","code":([0-9]+)\}$/E\2 \1/' \
		-e 's/^< 412 E9 /< 400 E9 /' \
		-e 's/"hash":[0-9]+/"hash":N/' -e 's/"blob":"[^"]+"/"blob":N/' \
		-e 's/"((db|raft)[A-Za-z]+|leader)":"[0-9]+"/"\1":N/g' \
		-e 's/"ID":"[0-9]{9,}","name":"[^"]+"/"ID":N,"name":N/' \
		-e 's/"name":"[^"]+","release":"[^"]+"/"name":N,"release":N/' \
		-e '/^</s,"http://127.0.0.1:[0-9]+",N,g' \
		-e 's/^< 200 # HELP .*/< 200 METRICS/' \
		-e '/^< (# (HELP|TYPE) .*|[a-z_]+(\{.*\})? [0-9.e+-]+)$/d'
}

# api_stream COUNT URL BODY SOCKET
api_stream()
{
	local count=$1 line pid answers

	exec {answers}< <(exec curl -sN ${4:+--unix-socket "$4"} "$2" --data-binary "$3")
	pid=$!
	while [ "$count" -gt 0 ] && IFS= read -r -t 30 line <&"$answers"; do
		printf '< %s\n' "$line"
		count=$((count - 1))
	done
	kill "$pid" 2>/dev/null || true
	exec {answers}<&-
}

# Print one request as an entry of a curl configuration file. Requests are batched because starting
# curl takes longer than all of them together.
api_config()
{
	local method=$1 url=$2 body=$3 socket=$4

	body=${body//\\/\\\\}
	body=${body//\"/\\\"}
	[ ! -s requests ] || printf 'next\n'
	printf 'url = "%s"\nrequest = "%s"\ndata-binary = "%s"\n' "$url" "$method" "$body"
	printf 'max-time = 30\nwrite-out = "\\n%%{http_code} end\\n"\n'
	[ -z "$socket" ] || printf 'unix-socket = "%s"\n' "$socket"
}

# api_lines REQUESTS: print each line of the file REQUESTS, followed by its response from the curl
# output on standard input.
api_lines()
{
	awk '
		FNR == NR {
			question[NR] = $0
			next
		}
		/^[0-9]+ end$/ {
			print question[++asked]
			print "< " $1 (line[1] == "" ? "" : " " line[1])
			for (i = 2; i <= count; i++)
				if (line[i] != "")
					print "< " line[i]
			count = 0
			line[1] = ""
			next
		}
		{ line[++count] = $0 }
	' "$1" -
}

# Send the batched requests.
api_flush()
{
	[ ! -s requests ] || curl -s -K requests </dev/null | api_lines questions
	: >questions
	: >requests
}

# api_ask SERVER URL [SOCKET]: run the table on standard input. Creates scratch files in the current
# directory.
api_ask()
{
	local server=$1 url=$2 socket=${3-} mark method path body

	: >questions
	: >requests
	while read -r mark method path body; do
		[ "$mark" = '>' ] || continue
		if [ "$method" = WATCH ]; then
			api_flush
			printf '> %s %s %s\n' "$method" "$path" "$body"
			api_stream "$path" "$url/v3/watch" "$body" "$socket"
		elif [ "$method" = STREAM ]; then
			api_flush
			printf '> %s %s %s\n' "$method" "$path" "$body"
			api_stream "$path" "$url${body%% *}" "${body#* }" "$socket"
		else
			printf '> %s %s%s\n' "$method" "$path" "${body:+ $body}" >>questions
			api_config "$method" "$url$path" "$body" "$socket" >>requests
		fi
	done < <(api_expected "$server")
	api_flush
}

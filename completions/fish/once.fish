# Generated from the option table of once by dev/gen-completions --write; do not edit.
complete -c once -f
function __once_types
	set -l words (commandline -opc)
	set -l verb run
	set -l count 0
	set -e words[1]
	if contains -- "$words[1]" run status show list forget gc
		set verb $words[1]
		set -e words[1]
	end
	while set -q words[1]
		if contains -- $words[1] $argv[4..]
			set -e words[1]
		else if not string match -q -- '-*' $words[1]
			set count (math $count + 1)
		end
		set -e words[1]
	end
	test $verb = $argv[1] -a $count $argv[2] $argv[3]
end
complete -c once -n __fish_use_subcommand -a run -d 'Run a command, or replay its stored result.'
complete -c once -n __fish_use_subcommand -a status -d 'Show the state and exit status of a key.'
complete -c once -n __fish_use_subcommand -a show -d 'Print the stored output of a key.'
complete -c once -n __fish_use_subcommand -a list -d 'List all keys, or those that start with PREFIX.'
complete -c once -n __fish_use_subcommand -a forget -d 'Delete a key, so that its command can run again.'
complete -c once -n __fish_use_subcommand -a gc -d 'Delete old results and print their keys.'
complete -c once -n '__once_types run -eq 0 --keep-for --wait -w --slot --retries --lost-after --on-crash --keep --match --max-out --status-fd --store -s --timeout -t --tls-ca --tls-cert --tls-key --tls-crl' -a '(once list -t 1 2>/dev/null | cut -f 1)'
complete -c once -n '__once_types run -eq 1 --keep-for --wait -w --slot --retries --lost-after --on-crash --keep --match --max-out --status-fd --store -s --timeout -t --tls-ca --tls-cert --tls-key --tls-crl' -a '(__fish_complete_command)'
complete -c once -n '__once_types run -ge 2 --keep-for --wait -w --slot --retries --lost-after --on-crash --keep --match --max-out --status-fd --store -s --timeout -t --tls-ca --tls-cert --tls-key --tls-crl' -F
complete -c once -n 'not __fish_seen_subcommand_from status show list forget gc' -l keep-for -x -d 'how long to keep the result (default: 24h; 0: forever)'
complete -c once -n 'not __fish_seen_subcommand_from status show list forget gc' -s w -l wait -x -d 'maximum wait for a concurrent run and for an unavailable store (default: 0)'
complete -c once -n 'not __fish_seen_subcommand_from status show list forget gc' -s n -l no-wait -d 'exit with status 75 if the command is already running (default)'
complete -c once -n 'not __fish_seen_subcommand_from status show list forget gc' -l slot -x -d 'run once per local day, week or month, or per fixed period such as 1h'
complete -c once -n 'not __fish_seen_subcommand_from status show list forget gc' -l retries -x -d 'retry a failed command up to N times, with backoff (default: 0)'
complete -c once -n 'not __fish_seen_subcommand_from status show list forget gc' -l lost-after -x -d 'time until an unresponsive run counts as crashed (default: 15s)'
complete -c once -n 'not __fish_seen_subcommand_from status show list forget gc' -l on-crash -x -d 'what to do if the previous run crashed: refuse (default), rerun or ask:COMMAND'
complete -c once -n 'not __fish_seen_subcommand_from status show list forget gc' -l keep -x -a 'ok always' -d 'results to replay: ok (status 0 only, the default) or always'
complete -c once -n 'not __fish_seen_subcommand_from status show list forget gc' -l match -x -d 'text that must match the first call\'s, in addition to the command'
complete -c once -n 'not __fish_seen_subcommand_from status show list forget gc' -l max-out -x -d 'maximum stored size of each output stream (default: 256K)'
complete -c once -n 'not __fish_seen_subcommand_from status show list forget gc' -s q -l quiet -d 'do not report that a result is replayed'
complete -c once -n 'not __fish_seen_subcommand_from status show list forget gc' -l status-fd -x -d 'write the outcome to this descriptor as JSON'
complete -c once -n 'not __fish_seen_subcommand_from status show list forget gc' -l pass-credentials -d 'let the command inherit the store password in HOLDFAST_USER'
complete -c once -n 'not __fish_seen_subcommand_from status show list forget gc' -s s -l store -x -d 'postgres://..., redis://..., http[s]://HOST:2379,... or local:PATH (default: HOLDFAST_STORE, or this host)'
complete -c once -n 'not __fish_seen_subcommand_from status show list forget gc' -s t -l timeout -x -d 'timeout for each store request (default: 5s)'
complete -c once -n 'not __fish_seen_subcommand_from status show list forget gc' -l new-store -d 'continue if the file of local:PATH is missing or corrupt'
complete -c once -n 'not __fish_seen_subcommand_from status show list forget gc' -l show-store -d 'print the selected store and its source, then exit'
complete -c once -n 'not __fish_seen_subcommand_from status show list forget gc' -l tls-ca -r -F -d 'CA certificates for verifying TLS peers'
complete -c once -n 'not __fish_seen_subcommand_from status show list forget gc' -l tls-cert -r -F -d 'certificate to present to TLS peers'
complete -c once -n 'not __fish_seen_subcommand_from status show list forget gc' -l tls-key -r -F -d 'private key for --tls-cert'
complete -c once -n 'not __fish_seen_subcommand_from status show list forget gc' -l tls-crl -r -F -d 'certificate revocation lists'
complete -c once -n 'not __fish_seen_subcommand_from status show list forget gc' -l help -d 'show this help'
complete -c once -n 'not __fish_seen_subcommand_from status show list forget gc' -l version -d 'show the version'
complete -c once -n '__once_types status -eq 0 --store -s --timeout -t --tls-ca --tls-cert --tls-key --tls-crl' -a '(once list -t 1 2>/dev/null | cut -f 1)'
complete -c once -n '__fish_seen_subcommand_from status' -s j -l json -d 'print one JSON object per line'
complete -c once -n '__fish_seen_subcommand_from status' -s s -l store -x -d 'postgres://..., redis://..., http[s]://HOST:2379,... or local:PATH (default: HOLDFAST_STORE, or this host)'
complete -c once -n '__fish_seen_subcommand_from status' -s t -l timeout -x -d 'timeout for each store request (default: 5s)'
complete -c once -n '__fish_seen_subcommand_from status' -l new-store -d 'continue if the file of local:PATH is missing or corrupt'
complete -c once -n '__fish_seen_subcommand_from status' -l show-store -d 'print the selected store and its source, then exit'
complete -c once -n '__fish_seen_subcommand_from status' -l tls-ca -r -F -d 'CA certificates for verifying TLS peers'
complete -c once -n '__fish_seen_subcommand_from status' -l tls-cert -r -F -d 'certificate to present to TLS peers'
complete -c once -n '__fish_seen_subcommand_from status' -l tls-key -r -F -d 'private key for --tls-cert'
complete -c once -n '__fish_seen_subcommand_from status' -l tls-crl -r -F -d 'certificate revocation lists'
complete -c once -n '__fish_seen_subcommand_from status' -l help -d 'show this help'
complete -c once -n '__fish_seen_subcommand_from status' -l version -d 'show the version'
complete -c once -n '__once_types show -eq 0 --store -s --timeout -t --tls-ca --tls-cert --tls-key --tls-crl' -a '(once list -t 1 2>/dev/null | cut -f 1)'
complete -c once -n '__fish_seen_subcommand_from show' -s s -l store -x -d 'postgres://..., redis://..., http[s]://HOST:2379,... or local:PATH (default: HOLDFAST_STORE, or this host)'
complete -c once -n '__fish_seen_subcommand_from show' -s t -l timeout -x -d 'timeout for each store request (default: 5s)'
complete -c once -n '__fish_seen_subcommand_from show' -l new-store -d 'continue if the file of local:PATH is missing or corrupt'
complete -c once -n '__fish_seen_subcommand_from show' -l show-store -d 'print the selected store and its source, then exit'
complete -c once -n '__fish_seen_subcommand_from show' -l tls-ca -r -F -d 'CA certificates for verifying TLS peers'
complete -c once -n '__fish_seen_subcommand_from show' -l tls-cert -r -F -d 'certificate to present to TLS peers'
complete -c once -n '__fish_seen_subcommand_from show' -l tls-key -r -F -d 'private key for --tls-cert'
complete -c once -n '__fish_seen_subcommand_from show' -l tls-crl -r -F -d 'certificate revocation lists'
complete -c once -n '__fish_seen_subcommand_from show' -l help -d 'show this help'
complete -c once -n '__fish_seen_subcommand_from show' -l version -d 'show the version'
complete -c once -n '__once_types list -eq 0 --store -s --timeout -t --tls-ca --tls-cert --tls-key --tls-crl' -a '(once list -t 1 2>/dev/null | cut -f 1)'
complete -c once -n '__fish_seen_subcommand_from list' -s j -l json -d 'print one JSON object per line'
complete -c once -n '__fish_seen_subcommand_from list' -s s -l store -x -d 'postgres://..., redis://..., http[s]://HOST:2379,... or local:PATH (default: HOLDFAST_STORE, or this host)'
complete -c once -n '__fish_seen_subcommand_from list' -s t -l timeout -x -d 'timeout for each store request (default: 5s)'
complete -c once -n '__fish_seen_subcommand_from list' -l new-store -d 'continue if the file of local:PATH is missing or corrupt'
complete -c once -n '__fish_seen_subcommand_from list' -l show-store -d 'print the selected store and its source, then exit'
complete -c once -n '__fish_seen_subcommand_from list' -l tls-ca -r -F -d 'CA certificates for verifying TLS peers'
complete -c once -n '__fish_seen_subcommand_from list' -l tls-cert -r -F -d 'certificate to present to TLS peers'
complete -c once -n '__fish_seen_subcommand_from list' -l tls-key -r -F -d 'private key for --tls-cert'
complete -c once -n '__fish_seen_subcommand_from list' -l tls-crl -r -F -d 'certificate revocation lists'
complete -c once -n '__fish_seen_subcommand_from list' -l help -d 'show this help'
complete -c once -n '__fish_seen_subcommand_from list' -l version -d 'show the version'
complete -c once -n '__once_types forget -eq 0 --if-where --store -s --timeout -t --tls-ca --tls-cert --tls-key --tls-crl' -a '(once list -t 1 2>/dev/null | cut -f 1)'
complete -c once -n '__fish_seen_subcommand_from forget' -l if-where -x -d 'forget the key only if this process made its latest run'
complete -c once -n '__fish_seen_subcommand_from forget' -s s -l store -x -d 'postgres://..., redis://..., http[s]://HOST:2379,... or local:PATH (default: HOLDFAST_STORE, or this host)'
complete -c once -n '__fish_seen_subcommand_from forget' -s t -l timeout -x -d 'timeout for each store request (default: 5s)'
complete -c once -n '__fish_seen_subcommand_from forget' -l new-store -d 'continue if the file of local:PATH is missing or corrupt'
complete -c once -n '__fish_seen_subcommand_from forget' -l show-store -d 'print the selected store and its source, then exit'
complete -c once -n '__fish_seen_subcommand_from forget' -l tls-ca -r -F -d 'CA certificates for verifying TLS peers'
complete -c once -n '__fish_seen_subcommand_from forget' -l tls-cert -r -F -d 'certificate to present to TLS peers'
complete -c once -n '__fish_seen_subcommand_from forget' -l tls-key -r -F -d 'private key for --tls-cert'
complete -c once -n '__fish_seen_subcommand_from forget' -l tls-crl -r -F -d 'certificate revocation lists'
complete -c once -n '__fish_seen_subcommand_from forget' -l help -d 'show this help'
complete -c once -n '__fish_seen_subcommand_from forget' -l version -d 'show the version'
complete -c once -n '__once_types gc -eq 0 --older --store -s --timeout -t --tls-ca --tls-cert --tls-key --tls-crl' -a '(once list -t 1 2>/dev/null | cut -f 1)'
complete -c once -n '__fish_seen_subcommand_from gc' -l older -x -d 'minimum age of the results to delete (default: 30d)'
complete -c once -n '__fish_seen_subcommand_from gc' -l crashed -d 'also delete crashed runs, so that their commands can run again'
complete -c once -n '__fish_seen_subcommand_from gc' -s s -l store -x -d 'postgres://..., redis://..., http[s]://HOST:2379,... or local:PATH (default: HOLDFAST_STORE, or this host)'
complete -c once -n '__fish_seen_subcommand_from gc' -s t -l timeout -x -d 'timeout for each store request (default: 5s)'
complete -c once -n '__fish_seen_subcommand_from gc' -l new-store -d 'continue if the file of local:PATH is missing or corrupt'
complete -c once -n '__fish_seen_subcommand_from gc' -l show-store -d 'print the selected store and its source, then exit'
complete -c once -n '__fish_seen_subcommand_from gc' -l tls-ca -r -F -d 'CA certificates for verifying TLS peers'
complete -c once -n '__fish_seen_subcommand_from gc' -l tls-cert -r -F -d 'certificate to present to TLS peers'
complete -c once -n '__fish_seen_subcommand_from gc' -l tls-key -r -F -d 'private key for --tls-cert'
complete -c once -n '__fish_seen_subcommand_from gc' -l tls-crl -r -F -d 'certificate revocation lists'
complete -c once -n '__fish_seen_subcommand_from gc' -l help -d 'show this help'
complete -c once -n '__fish_seen_subcommand_from gc' -l version -d 'show the version'

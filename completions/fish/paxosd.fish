# Generated from the option table of paxosd by dev/docs/gen-completions --write; do not edit.
complete -c paxosd -f
function __paxosd_types
	set --local words (commandline -opc)
	set --local verb run
	set --local operands
	set -e words[1]
	if contains -- "$words[1]" run
		set verb $words[1]
		set -e words[1]
	end
	while set -q words[1]
		if contains -- $words[1] $argv[5..]
			set -e words[1]
		else if not string match -q -- '-*' $words[1]
			set -a operands $words[1]
		end
		set -e words[1]
	end
	test $verb = $argv[1] -a (count $operands) $argv[2] $argv[3]; or return
	not set -q argv[4]; or string match -q -- $argv[4] "$operands[1]"
end
complete -c paxosd -n __fish_use_subcommand -a run -d 'Run a member of a replicated key-value store.'
complete -c paxosd -n '__paxosd_types run -ge 0' -s n -l name -x -d 'name of this member (default: from the data directory or the member list)'
complete -c paxosd -n '__paxosd_types run -ge 0' -s d -l data -x -a '(__fish_complete_directories)' -d 'data directory (default: ./NAME.paxosd)'
complete -c paxosd -n '__paxosd_types run -ge 0' -l new -d 'create a new cluster in an empty data directory'
complete -c paxosd -n '__paxosd_types run -ge 0' -s l -l listen-client -x -d 'listening address for clients; repeatable (default: 127.0.0.1:2379)'
complete -c paxosd -n '__paxosd_types run -ge 0' -l advertise -x -d 'client address to advertise (default: listening address)'
complete -c paxosd -n '__paxosd_types run -ge 0' -l allow-origin -x -d 'allow browsers from this origin, such as http://localhost:3000'
complete -c paxosd -n '__paxosd_types run -ge 0' -l max-txn-ops -x -d 'maximum operations in a transaction, up to 4096 (default: 128)'
complete -c paxosd -n '__paxosd_types run -ge 0' -l max-request-bytes -x -d 'maximum size of a request, up to 4M (default: 1536K)'
complete -c paxosd -n '__paxosd_types run -ge 0' -l tls-ca -r -F -d 'CA certificates for verifying TLS peers'
complete -c paxosd -n '__paxosd_types run -ge 0' -l tls-cert -r -F -d 'certificate to present to TLS peers'
complete -c paxosd -n '__paxosd_types run -ge 0' -l tls-key -r -F -d 'private key for --tls-cert'
complete -c paxosd -n '__paxosd_types run -ge 0' -l tls-crl -r -F -d 'certificate revocation lists'
complete -c paxosd -n '__paxosd_types run -ge 0' -l tls-client-auth -x -a 'auto required optional none' -d 'client certificates: required (default with --tls-ca), optional or none'
complete -c paxosd -n '__paxosd_types run -ge 0' -l allow-plaintext -d 'also serve clients without TLS, for a migration'
complete -c paxosd -n '__paxosd_types run -ge 0' -l listen-peer -x -d 'address to listen on for peers (default: from the member list)'
complete -c paxosd -n '__paxosd_types run -ge 0' -s c -l cluster -x -d 'names and peer addresses of the members'
complete -c paxosd -n '__paxosd_types run -ge 0' -l join-cert -r -F -d 'client certificate for joining (default: this member\'s certificate)'
complete -c paxosd -n '__paxosd_types run -ge 0' -l join-key -r -F -d 'private key for --join-cert'
complete -c paxosd -n '__paxosd_types run -ge 0' -l protocol -x -a 'paxos raft zab' -d 'consensus protocol: paxos (default), raft or zab'
complete -c paxosd -n '__paxosd_types run -ge 0' -s k -l key-file -r -F -d 'shared key that authenticates members and encrypts their traffic; repeatable'
complete -c paxosd -n '__paxosd_types run -ge 0' -l insecure -d 'serve remote clients even while authentication is disabled'
complete -c paxosd -n '__paxosd_types run -ge 0' -l quota -x -d 'store size at which writes are refused (default: 2G)'
complete -c paxosd -n '__paxosd_types run -ge 0' -l auto-compact -x -a 'yield always never' -d 'automatic compaction: always, never, or yield to clients (the default)'
complete -c paxosd -n '__paxosd_types run -ge 0' -l keep-revisions -x -d 'keep at most N revisions of history (default: 50000)'
complete -c paxosd -n '__paxosd_types run -ge 0' -l keep-time -x -d 'keep history for at most this time (default: 1h)'
complete -c paxosd -n '__paxosd_types run -ge 0' -l keep-size -x -d 'keep at most this much history (default: an eighth of the quota)'
complete -c paxosd -n '__paxosd_types run -ge 0' -l watch-progress-notify-interval -x -d 'interval of progress notifications to idle watches (default: 10m)'
complete -c paxosd -n '__paxosd_types run -ge 0' -l election -x -d 'minimum election timeout (default: 300ms)'
complete -c paxosd -n '__paxosd_types run -ge 0' -l heartbeat -x -d 'interval between the leader\'s heartbeats'
complete -c paxosd -n '__paxosd_types run -ge 0' -l dev -x -d 'run a development cluster of N members on this host'
complete -c paxosd -n '__paxosd_types run -ge 0' -l config -r -F -d 'read settings from FILE instead of the file in /etc/holdfast'
complete -c paxosd -n '__paxosd_types run -ge 0' -l check-config -d 'validate the configuration and exit'
complete -c paxosd -n '__paxosd_types run -ge 0' -l log-format -x -a 'text json' -d 'log format: text (default) or json'
complete -c paxosd -n '__paxosd_types run -ge 0' -l metrics -x -d 'serve /metrics, /livez and /readyz at this address, without a key'
complete -c paxosd -n '__paxosd_types run -ge 0' -l ready-fd -x -d 'write a newline to FD and close it when the daemon is ready'
complete -c paxosd -n '__paxosd_types run -ge 0' -l help -d 'show this help'
complete -c paxosd -n '__paxosd_types run -ge 0' -l version -d 'show the version'

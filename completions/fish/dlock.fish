# Generated from the option table of dlock by dev/gen-completions --write; do not edit.
complete -c dlock -f
function __dlock_types
	set -l words (commandline -opc)
	set -l verb run
	set -l count 0
	set -e words[1]
	if contains -- "$words[1]" run guard acquire renew release who list check break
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
complete -c dlock -n __fish_use_subcommand -a run -d 'Run a command while holding a lock.'
complete -c dlock -n __fish_use_subcommand -a guard -d 'Run a command unless its fencing token is stale.'
complete -c dlock -n __fish_use_subcommand -a acquire -d 'Acquire a lock and print its fencing token.'
complete -c dlock -n __fish_use_subcommand -a renew -d 'Renew an acquired lock for another TTL.'
complete -c dlock -n __fish_use_subcommand -a release -d 'Release an acquired lock.'
complete -c dlock -n __fish_use_subcommand -a who -d 'Show the holders of a lock.'
complete -c dlock -n __fish_use_subcommand -a list -d 'List the holders and waiters of one or all locks.'
complete -c dlock -n __fish_use_subcommand -a check -d 'Test whether a token belongs to a current holder.'
complete -c dlock -n __fish_use_subcommand -a break -d 'Terminate the command that holds a lock.'
complete -c dlock -n '__dlock_types run -eq 0 --command -c --slots -N --wait -w --ttl -T --conflict-exit-code -E --grace --leftovers --delay --min-hold --on-lost --status-fd --store -s --timeout -t' -a '(dlock list -t 1 2>/dev/null | cut -f 1)'
complete -c dlock -n '__dlock_types run -eq 1 --command -c --slots -N --wait -w --ttl -T --conflict-exit-code -E --grace --leftovers --delay --min-hold --on-lost --status-fd --store -s --timeout -t' -a '(__fish_complete_command)'
complete -c dlock -n '__dlock_types run -ge 2 --command -c --slots -N --wait -w --ttl -T --conflict-exit-code -E --grace --leftovers --delay --min-hold --on-lost --status-fd --store -s --timeout -t' -F
complete -c dlock -n 'not __fish_seen_subcommand_from guard acquire renew release who list check break' -s n -l no-wait -d 'exit with status 75 if the lock is held'
complete -c dlock -n 'not __fish_seen_subcommand_from guard acquire renew release who list check break' -l shared -d 'take a shared lock'
complete -c dlock -n 'not __fish_seen_subcommand_from guard acquire renew release who list check break' -s x -l exclusive -d 'take an exclusive lock (default)'
complete -c dlock -n 'not __fish_seen_subcommand_from guard acquire renew release who list check break' -s c -l command -x -d 'run TEXT with /bin/sh -c'
complete -c dlock -n 'not __fish_seen_subcommand_from guard acquire renew release who list check break' -s N -l slots -x -d 'allow up to N concurrent holders'
complete -c dlock -n 'not __fish_seen_subcommand_from guard acquire renew release who list check break' -s w -l wait -x -d 'maximum wait for the lock and for an unavailable store'
complete -c dlock -n 'not __fish_seen_subcommand_from guard acquire renew release who list check break' -s T -l ttl -x -d 'time until the lock expires if this host fails (default: 15s)'
complete -c dlock -n 'not __fish_seen_subcommand_from guard acquire renew release who list check break' -s E -l conflict-exit-code -x -d 'exit status if the lock is held (default: 75)'
complete -c dlock -n 'not __fish_seen_subcommand_from guard acquire renew release who list check break' -l grace -x -d 'time between SIGTERM and SIGKILL (default: 3s, less with a short --ttl)'
complete -c dlock -n 'not __fish_seen_subcommand_from guard acquire renew release who list check break' -l leftovers -x -a 'wait leave kill' -d 'wait, leave or kill: how to treat processes that outlive the command (default: leave daemons, wait for others)'
complete -c dlock -n 'not __fish_seen_subcommand_from guard acquire renew release who list check break' -l delay -x -d 'extra time to keep the lock if this host fails to release it'
complete -c dlock -n 'not __fish_seen_subcommand_from guard acquire renew release who list check break' -l min-hold -x -d 'minimum time to keep the lock'
complete -c dlock -n 'not __fish_seen_subcommand_from guard acquire renew release who list check break' -l on-lost -x -d 'shell command to run if the lock is lost'
complete -c dlock -n 'not __fish_seen_subcommand_from guard acquire renew release who list check break' -l reentrant -d 'do not acquire the lock if an enclosing dlock already holds it'
complete -c dlock -n 'not __fish_seen_subcommand_from guard acquire renew release who list check break' -l status-fd -x -d 'write the outcome to this descriptor as JSON'
complete -c dlock -n 'not __fish_seen_subcommand_from guard acquire renew release who list check break' -l pass-credentials -d 'let the command inherit the store password in HOLDFAST_USER'
complete -c dlock -n 'not __fish_seen_subcommand_from guard acquire renew release who list check break' -s s -l store -x -d 'http://HOST:2379,... or local:PATH (default: HOLDFAST_STORE, or this host)'
complete -c dlock -n 'not __fish_seen_subcommand_from guard acquire renew release who list check break' -s t -l timeout -x -d 'timeout for each store request (default: 5s)'
complete -c dlock -n 'not __fish_seen_subcommand_from guard acquire renew release who list check break' -l new-store -d 'continue if the file of local:PATH is missing or corrupt'
complete -c dlock -n 'not __fish_seen_subcommand_from guard acquire renew release who list check break' -l show-store -d 'print the selected store and its source, then exit'
complete -c dlock -n 'not __fish_seen_subcommand_from guard acquire renew release who list check break' -l help -d 'show this help'
complete -c dlock -n 'not __fish_seen_subcommand_from guard acquire renew release who list check break' -l version -d 'show the version'
complete -c dlock -n '__dlock_types guard -eq 0' -F
complete -c dlock -n '__dlock_types guard -eq 2' -a '(__fish_complete_command)'
complete -c dlock -n '__dlock_types guard -ge 3' -F
complete -c dlock -n '__fish_seen_subcommand_from guard' -l help -d 'show this help'
complete -c dlock -n '__fish_seen_subcommand_from guard' -l version -d 'show the version'
complete -c dlock -n '__dlock_types acquire -eq 0 --wait -w --ttl -T --store -s --timeout -t' -a '(dlock list -t 1 2>/dev/null | cut -f 1)'
complete -c dlock -n '__fish_seen_subcommand_from acquire' -s n -l no-wait -d 'exit with status 75 if the lock is held'
complete -c dlock -n '__fish_seen_subcommand_from acquire' -s w -l wait -x -d 'maximum wait for the lock and for an unavailable store'
complete -c dlock -n '__fish_seen_subcommand_from acquire' -s T -l ttl -x -d 'time until the lock expires unless it is renewed (default: 60s)'
complete -c dlock -n '__fish_seen_subcommand_from acquire' -s s -l store -x -d 'http://HOST:2379,... or local:PATH (default: HOLDFAST_STORE, or this host)'
complete -c dlock -n '__fish_seen_subcommand_from acquire' -s t -l timeout -x -d 'timeout for each store request (default: 5s)'
complete -c dlock -n '__fish_seen_subcommand_from acquire' -l new-store -d 'continue if the file of local:PATH is missing or corrupt'
complete -c dlock -n '__fish_seen_subcommand_from acquire' -l show-store -d 'print the selected store and its source, then exit'
complete -c dlock -n '__fish_seen_subcommand_from acquire' -l help -d 'show this help'
complete -c dlock -n '__fish_seen_subcommand_from acquire' -l version -d 'show the version'
complete -c dlock -n '__dlock_types renew -eq 0 --store -s --timeout -t' -a '(dlock list -t 1 2>/dev/null | cut -f 1)'
complete -c dlock -n '__fish_seen_subcommand_from renew' -s s -l store -x -d 'http://HOST:2379,... or local:PATH (default: HOLDFAST_STORE, or this host)'
complete -c dlock -n '__fish_seen_subcommand_from renew' -s t -l timeout -x -d 'timeout for each store request (default: 5s)'
complete -c dlock -n '__fish_seen_subcommand_from renew' -l new-store -d 'continue if the file of local:PATH is missing or corrupt'
complete -c dlock -n '__fish_seen_subcommand_from renew' -l show-store -d 'print the selected store and its source, then exit'
complete -c dlock -n '__fish_seen_subcommand_from renew' -l help -d 'show this help'
complete -c dlock -n '__fish_seen_subcommand_from renew' -l version -d 'show the version'
complete -c dlock -n '__dlock_types release -eq 0 --store -s --timeout -t' -a '(dlock list -t 1 2>/dev/null | cut -f 1)'
complete -c dlock -n '__fish_seen_subcommand_from release' -s s -l store -x -d 'http://HOST:2379,... or local:PATH (default: HOLDFAST_STORE, or this host)'
complete -c dlock -n '__fish_seen_subcommand_from release' -s t -l timeout -x -d 'timeout for each store request (default: 5s)'
complete -c dlock -n '__fish_seen_subcommand_from release' -l new-store -d 'continue if the file of local:PATH is missing or corrupt'
complete -c dlock -n '__fish_seen_subcommand_from release' -l show-store -d 'print the selected store and its source, then exit'
complete -c dlock -n '__fish_seen_subcommand_from release' -l help -d 'show this help'
complete -c dlock -n '__fish_seen_subcommand_from release' -l version -d 'show the version'
complete -c dlock -n '__dlock_types who -eq 0 --store -s --timeout -t' -a '(dlock list -t 1 2>/dev/null | cut -f 1)'
complete -c dlock -n '__fish_seen_subcommand_from who' -s j -l json -d 'print one JSON object per line'
complete -c dlock -n '__fish_seen_subcommand_from who' -s s -l store -x -d 'http://HOST:2379,... or local:PATH (default: HOLDFAST_STORE, or this host)'
complete -c dlock -n '__fish_seen_subcommand_from who' -s t -l timeout -x -d 'timeout for each store request (default: 5s)'
complete -c dlock -n '__fish_seen_subcommand_from who' -l new-store -d 'continue if the file of local:PATH is missing or corrupt'
complete -c dlock -n '__fish_seen_subcommand_from who' -l show-store -d 'print the selected store and its source, then exit'
complete -c dlock -n '__fish_seen_subcommand_from who' -l help -d 'show this help'
complete -c dlock -n '__fish_seen_subcommand_from who' -l version -d 'show the version'
complete -c dlock -n '__dlock_types list -eq 0 --store -s --timeout -t' -a '(dlock list -t 1 2>/dev/null | cut -f 1)'
complete -c dlock -n '__fish_seen_subcommand_from list' -s j -l json -d 'print one JSON object per line'
complete -c dlock -n '__fish_seen_subcommand_from list' -s s -l store -x -d 'http://HOST:2379,... or local:PATH (default: HOLDFAST_STORE, or this host)'
complete -c dlock -n '__fish_seen_subcommand_from list' -s t -l timeout -x -d 'timeout for each store request (default: 5s)'
complete -c dlock -n '__fish_seen_subcommand_from list' -l new-store -d 'continue if the file of local:PATH is missing or corrupt'
complete -c dlock -n '__fish_seen_subcommand_from list' -l show-store -d 'print the selected store and its source, then exit'
complete -c dlock -n '__fish_seen_subcommand_from list' -l help -d 'show this help'
complete -c dlock -n '__fish_seen_subcommand_from list' -l version -d 'show the version'
complete -c dlock -n '__dlock_types check -eq 0 --store -s --timeout -t' -a '(dlock list -t 1 2>/dev/null | cut -f 1)'
complete -c dlock -n '__fish_seen_subcommand_from check' -s s -l store -x -d 'http://HOST:2379,... or local:PATH (default: HOLDFAST_STORE, or this host)'
complete -c dlock -n '__fish_seen_subcommand_from check' -s t -l timeout -x -d 'timeout for each store request (default: 5s)'
complete -c dlock -n '__fish_seen_subcommand_from check' -l new-store -d 'continue if the file of local:PATH is missing or corrupt'
complete -c dlock -n '__fish_seen_subcommand_from check' -l show-store -d 'print the selected store and its source, then exit'
complete -c dlock -n '__fish_seen_subcommand_from check' -l help -d 'show this help'
complete -c dlock -n '__fish_seen_subcommand_from check' -l version -d 'show the version'
complete -c dlock -n '__dlock_types break -eq 0 --if-token --store -s --timeout -t' -a '(dlock list -t 1 2>/dev/null | cut -f 1)'
complete -c dlock -n '__fish_seen_subcommand_from break' -l if-token -x -d 'break only the holder with this token (default: all holders)'
complete -c dlock -n '__fish_seen_subcommand_from break' -s s -l store -x -d 'http://HOST:2379,... or local:PATH (default: HOLDFAST_STORE, or this host)'
complete -c dlock -n '__fish_seen_subcommand_from break' -s t -l timeout -x -d 'timeout for each store request (default: 5s)'
complete -c dlock -n '__fish_seen_subcommand_from break' -l new-store -d 'continue if the file of local:PATH is missing or corrupt'
complete -c dlock -n '__fish_seen_subcommand_from break' -l show-store -d 'print the selected store and its source, then exit'
complete -c dlock -n '__fish_seen_subcommand_from break' -l help -d 'show this help'
complete -c dlock -n '__fish_seen_subcommand_from break' -l version -d 'show the version'

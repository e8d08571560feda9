# Generated from the option table of dlock by dev/gen-completions --write; do not edit.
complete -c dlock -f
function __dlock_types
	set -l words (commandline -opc)
	set -l verb run
	set -l count 0
	set -e words[1]
	if contains -- "$words[1]" run guard who list check break acquire renew release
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
complete -c dlock -n __fish_use_subcommand -a run -d 'Waits for a lock, and runs a command that ends before the lock does.'
complete -c dlock -n __fish_use_subcommand -a guard -d 'Runs a command unless the holder of a higher token was here before.'
complete -c dlock -n __fish_use_subcommand -a who -d 'Writes who has a lock.'
complete -c dlock -n __fish_use_subcommand -a list -d 'Writes who has a lock and who waits for it, of one lock or of all.'
complete -c dlock -n __fish_use_subcommand -a check -d 'Says by its exit status whether the holder with this token has the lock.'
complete -c dlock -n __fish_use_subcommand -a break -d 'Ends the command that has a lock, and returns when it is free.'
complete -c dlock -n __fish_use_subcommand -a acquire -d 'Waits for a lock, takes it for a time, and writes its token.'
complete -c dlock -n __fish_use_subcommand -a renew -d 'Begins the time of a lock that was acquired anew.'
complete -c dlock -n __fish_use_subcommand -a release -d 'Gives a lock back that was acquired.'
complete -c dlock -n '__dlock_types run -eq 0 --command -c --slots -N --wait -w --ttl -T --conflict-exit-code -E --grace --leftovers --delay --min-hold --on-lost --status-fd --store -s --timeout -t' -a '(dlock list -t 1 2>/dev/null | cut -f 1)'
complete -c dlock -n '__dlock_types run -eq 1 --command -c --slots -N --wait -w --ttl -T --conflict-exit-code -E --grace --leftovers --delay --min-hold --on-lost --status-fd --store -s --timeout -t' -a '(__fish_complete_command)'
complete -c dlock -n '__dlock_types run -ge 2 --command -c --slots -N --wait -w --ttl -T --conflict-exit-code -E --grace --leftovers --delay --min-hold --on-lost --status-fd --store -s --timeout -t' -F
complete -c dlock -n 'not __fish_seen_subcommand_from guard who list check break acquire renew release' -s n -l no-wait -d 'do not wait: if somebody has the lock, exit with status 75'
complete -c dlock -n 'not __fish_seen_subcommand_from guard who list check break acquire renew release' -l shared -d 'hold the lock beside others who want it shared'
complete -c dlock -n 'not __fish_seen_subcommand_from guard who list check break acquire renew release' -s x -l exclusive -d 'hold it alone (default)'
complete -c dlock -n 'not __fish_seen_subcommand_from guard who list check break acquire renew release' -s c -l command -x -d 'run this text by /bin/sh, as flock does'
complete -c dlock -n 'not __fish_seen_subcommand_from guard who list check break acquire renew release' -s N -l slots -x -d 'let so many hold it at once'
complete -c dlock -n 'not __fish_seen_subcommand_from guard who list check break acquire renew release' -s w -l wait -x -d 'maximum wait for the lock and for an unavailable store'
complete -c dlock -n 'not __fish_seen_subcommand_from guard who list check break acquire renew release' -s T -l ttl -x -d 'without a word from this host the lock is free after this time (default: 15s)'
complete -c dlock -n 'not __fish_seen_subcommand_from guard who list check break acquire renew release' -s E -l conflict-exit-code -x -d 'exit with this status where the lock was not to be had (default: 75)'
complete -c dlock -n 'not __fish_seen_subcommand_from guard who list check break acquire renew release' -l grace -x -d 'the time between SIGTERM and SIGKILL (default: 3s, less with a short --ttl)'
complete -c dlock -n 'not __fish_seen_subcommand_from guard who list check break acquire renew release' -l leftovers -x -a 'wait leave kill' -d 'for processes that outlive the command: wait, leave them, or kill them (default: leave daemons, wait for others)'
complete -c dlock -n 'not __fish_seen_subcommand_from guard who list check break acquire renew release' -l delay -x -d 'if this host does not give it back, keep it locked so much longer'
complete -c dlock -n 'not __fish_seen_subcommand_from guard who list check break acquire renew release' -l min-hold -x -d 'keep it locked for this time, even if the command is faster'
complete -c dlock -n 'not __fish_seen_subcommand_from guard who list check break acquire renew release' -l on-lost -x -d 'run this shell command when the lock was lost'
complete -c dlock -n 'not __fish_seen_subcommand_from guard who list check break acquire renew release' -l reentrant -d 'run the command at once where it is part of one that has the lock'
complete -c dlock -n 'not __fish_seen_subcommand_from guard who list check break acquire renew release' -l status-fd -x -d 'write what happened to this descriptor, as a JSON object'
complete -c dlock -n 'not __fish_seen_subcommand_from guard who list check break acquire renew release' -l pass-credentials -d 'let the command inherit the store password in HOLDFAST_USER'
complete -c dlock -n 'not __fish_seen_subcommand_from guard who list check break acquire renew release' -s s -l store -x -d 'http://HOST:2379,... or local:PATH (default: HOLDFAST_STORE, or this host)'
complete -c dlock -n 'not __fish_seen_subcommand_from guard who list check break acquire renew release' -s t -l timeout -x -d 'how long a request may take (default: 5s)'
complete -c dlock -n 'not __fish_seen_subcommand_from guard who list check break acquire renew release' -l new-store -d 'go on where the file of local:PATH is lost or damaged'
complete -c dlock -n 'not __fish_seen_subcommand_from guard who list check break acquire renew release' -l show-store -d 'only show which store is used, and where it is named'
complete -c dlock -n 'not __fish_seen_subcommand_from guard who list check break acquire renew release' -l help -d 'show this help'
complete -c dlock -n 'not __fish_seen_subcommand_from guard who list check break acquire renew release' -l version -d 'show the version'
complete -c dlock -n '__dlock_types guard -eq 0' -F
complete -c dlock -n '__dlock_types guard -eq 2' -a '(__fish_complete_command)'
complete -c dlock -n '__dlock_types guard -ge 3' -F
complete -c dlock -n '__fish_seen_subcommand_from guard' -l help -d 'show this help'
complete -c dlock -n '__fish_seen_subcommand_from guard' -l version -d 'show the version'
complete -c dlock -n '__dlock_types who -eq 0 --store -s --timeout -t' -a '(dlock list -t 1 2>/dev/null | cut -f 1)'
complete -c dlock -n '__fish_seen_subcommand_from who' -s j -l json -d 'write one JSON object a line'
complete -c dlock -n '__fish_seen_subcommand_from who' -s s -l store -x -d 'http://HOST:2379,... or local:PATH (default: HOLDFAST_STORE, or this host)'
complete -c dlock -n '__fish_seen_subcommand_from who' -s t -l timeout -x -d 'how long a request may take (default: 5s)'
complete -c dlock -n '__fish_seen_subcommand_from who' -l new-store -d 'go on where the file of local:PATH is lost or damaged'
complete -c dlock -n '__fish_seen_subcommand_from who' -l show-store -d 'only show which store is used, and where it is named'
complete -c dlock -n '__fish_seen_subcommand_from who' -l help -d 'show this help'
complete -c dlock -n '__fish_seen_subcommand_from who' -l version -d 'show the version'
complete -c dlock -n '__dlock_types list -eq 0 --store -s --timeout -t' -a '(dlock list -t 1 2>/dev/null | cut -f 1)'
complete -c dlock -n '__fish_seen_subcommand_from list' -s j -l json -d 'write one JSON object a line'
complete -c dlock -n '__fish_seen_subcommand_from list' -s s -l store -x -d 'http://HOST:2379,... or local:PATH (default: HOLDFAST_STORE, or this host)'
complete -c dlock -n '__fish_seen_subcommand_from list' -s t -l timeout -x -d 'how long a request may take (default: 5s)'
complete -c dlock -n '__fish_seen_subcommand_from list' -l new-store -d 'go on where the file of local:PATH is lost or damaged'
complete -c dlock -n '__fish_seen_subcommand_from list' -l show-store -d 'only show which store is used, and where it is named'
complete -c dlock -n '__fish_seen_subcommand_from list' -l help -d 'show this help'
complete -c dlock -n '__fish_seen_subcommand_from list' -l version -d 'show the version'
complete -c dlock -n '__dlock_types check -eq 0 --store -s --timeout -t' -a '(dlock list -t 1 2>/dev/null | cut -f 1)'
complete -c dlock -n '__fish_seen_subcommand_from check' -s s -l store -x -d 'http://HOST:2379,... or local:PATH (default: HOLDFAST_STORE, or this host)'
complete -c dlock -n '__fish_seen_subcommand_from check' -s t -l timeout -x -d 'how long a request may take (default: 5s)'
complete -c dlock -n '__fish_seen_subcommand_from check' -l new-store -d 'go on where the file of local:PATH is lost or damaged'
complete -c dlock -n '__fish_seen_subcommand_from check' -l show-store -d 'only show which store is used, and where it is named'
complete -c dlock -n '__fish_seen_subcommand_from check' -l help -d 'show this help'
complete -c dlock -n '__fish_seen_subcommand_from check' -l version -d 'show the version'
complete -c dlock -n '__dlock_types break -eq 0 --if-token --store -s --timeout -t' -a '(dlock list -t 1 2>/dev/null | cut -f 1)'
complete -c dlock -n '__fish_seen_subcommand_from break' -l if-token -x -d 'break only the holder with this token (default: all holders)'
complete -c dlock -n '__fish_seen_subcommand_from break' -s s -l store -x -d 'http://HOST:2379,... or local:PATH (default: HOLDFAST_STORE, or this host)'
complete -c dlock -n '__fish_seen_subcommand_from break' -s t -l timeout -x -d 'how long a request may take (default: 5s)'
complete -c dlock -n '__fish_seen_subcommand_from break' -l new-store -d 'go on where the file of local:PATH is lost or damaged'
complete -c dlock -n '__fish_seen_subcommand_from break' -l show-store -d 'only show which store is used, and where it is named'
complete -c dlock -n '__fish_seen_subcommand_from break' -l help -d 'show this help'
complete -c dlock -n '__fish_seen_subcommand_from break' -l version -d 'show the version'
complete -c dlock -n '__dlock_types acquire -eq 0 --wait -w --ttl -T --store -s --timeout -t' -a '(dlock list -t 1 2>/dev/null | cut -f 1)'
complete -c dlock -n '__fish_seen_subcommand_from acquire' -s n -l no-wait -d 'do not wait: if somebody has the lock, exit with status 75'
complete -c dlock -n '__fish_seen_subcommand_from acquire' -s w -l wait -x -d 'maximum wait for the lock and for an unavailable store'
complete -c dlock -n '__fish_seen_subcommand_from acquire' -s T -l ttl -x -d 'the lock is free after this time, unless it is renewed (default: 60s)'
complete -c dlock -n '__fish_seen_subcommand_from acquire' -s s -l store -x -d 'http://HOST:2379,... or local:PATH (default: HOLDFAST_STORE, or this host)'
complete -c dlock -n '__fish_seen_subcommand_from acquire' -s t -l timeout -x -d 'how long a request may take (default: 5s)'
complete -c dlock -n '__fish_seen_subcommand_from acquire' -l new-store -d 'go on where the file of local:PATH is lost or damaged'
complete -c dlock -n '__fish_seen_subcommand_from acquire' -l show-store -d 'only show which store is used, and where it is named'
complete -c dlock -n '__fish_seen_subcommand_from acquire' -l help -d 'show this help'
complete -c dlock -n '__fish_seen_subcommand_from acquire' -l version -d 'show the version'
complete -c dlock -n '__dlock_types renew -eq 0 --store -s --timeout -t' -a '(dlock list -t 1 2>/dev/null | cut -f 1)'
complete -c dlock -n '__fish_seen_subcommand_from renew' -s s -l store -x -d 'http://HOST:2379,... or local:PATH (default: HOLDFAST_STORE, or this host)'
complete -c dlock -n '__fish_seen_subcommand_from renew' -s t -l timeout -x -d 'how long a request may take (default: 5s)'
complete -c dlock -n '__fish_seen_subcommand_from renew' -l new-store -d 'go on where the file of local:PATH is lost or damaged'
complete -c dlock -n '__fish_seen_subcommand_from renew' -l show-store -d 'only show which store is used, and where it is named'
complete -c dlock -n '__fish_seen_subcommand_from renew' -l help -d 'show this help'
complete -c dlock -n '__fish_seen_subcommand_from renew' -l version -d 'show the version'
complete -c dlock -n '__dlock_types release -eq 0 --store -s --timeout -t' -a '(dlock list -t 1 2>/dev/null | cut -f 1)'
complete -c dlock -n '__fish_seen_subcommand_from release' -s s -l store -x -d 'http://HOST:2379,... or local:PATH (default: HOLDFAST_STORE, or this host)'
complete -c dlock -n '__fish_seen_subcommand_from release' -s t -l timeout -x -d 'how long a request may take (default: 5s)'
complete -c dlock -n '__fish_seen_subcommand_from release' -l new-store -d 'go on where the file of local:PATH is lost or damaged'
complete -c dlock -n '__fish_seen_subcommand_from release' -l show-store -d 'only show which store is used, and where it is named'
complete -c dlock -n '__fish_seen_subcommand_from release' -l help -d 'show this help'
complete -c dlock -n '__fish_seen_subcommand_from release' -l version -d 'show the version'

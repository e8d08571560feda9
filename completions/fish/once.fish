# Generated from the option table of once by dev/gen-completions --write; do not edit.
complete -c once -f
function __once_types
	set -l words (commandline -opc)
	set -l verb run
	set -l count 0
	set -e words[1]
	if contains -- "$words[1]" run status show list gc forget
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
complete -c once -n __fish_use_subcommand -a run -d 'Runs a command once for a key, or gives its result again.'
complete -c once -n __fish_use_subcommand -a status -d 'Writes a key, its state, exit status and time.'
complete -c once -n __fish_use_subcommand -a show -d 'Writes what the command of a key wrote.'
complete -c once -n __fish_use_subcommand -a list -d 'Writes all keys, or those that start with PREFIX.'
complete -c once -n __fish_use_subcommand -a gc -d 'Forgets old results, and writes their keys.'
complete -c once -n __fish_use_subcommand -a forget -d 'Forgets a key, so that its command runs again.'
complete -c once -n '__once_types run -eq 0 --keep-for --wait -w --slot --retries --lost-after --on-crash --keep --match --max-out --status-fd --store -s --timeout -t' -a '(once list -t 1 2>/dev/null | cut -f 1)'
complete -c once -n '__once_types run -eq 1 --keep-for --wait -w --slot --retries --lost-after --on-crash --keep --match --max-out --status-fd --store -s --timeout -t' -a '(__fish_complete_command)'
complete -c once -n '__once_types run -ge 2 --keep-for --wait -w --slot --retries --lost-after --on-crash --keep --match --max-out --status-fd --store -s --timeout -t' -F
complete -c once -n 'not __fish_seen_subcommand_from status show list gc forget' -l keep-for -x -d 'keep the result for this time (default: 24h; 0: for ever)'
complete -c once -n 'not __fish_seen_subcommand_from status show list gc forget' -s w -l wait -x -d 'maximum wait for a concurrent run and for an unavailable store (default: 0)'
complete -c once -n 'not __fish_seen_subcommand_from status show list gc forget' -s n -l no-wait -d 'end with status 75 at once when a run is under way'
complete -c once -n 'not __fish_seen_subcommand_from status show list gc forget' -l slot -x -d 'once for each day, week or month here, or for each such TIME in UTC'
complete -c once -n 'not __fish_seen_subcommand_from status show list gc forget' -l retries -x -d 'run a command that fails up to N times more (default: 0)'
complete -c once -n 'not __fish_seen_subcommand_from status show list gc forget' -l lost-after -x -d 'a run whose host is silent for this time counts as dead (default: 15s)'
complete -c once -n 'not __fish_seen_subcommand_from status show list gc forget' -l on-crash -x -d 'when the run before died: refuse (default), rerun, or ask:COMMAND'
complete -c once -n 'not __fish_seen_subcommand_from status show list gc forget' -l keep -x -a 'ok always' -d 'give again what ended with status 0 (ok, the default), or all (always)'
complete -c once -n 'not __fish_seen_subcommand_from status show list gc forget' -l match -x -d 'what must be the same for a key, beside the command'
complete -c once -n 'not __fish_seen_subcommand_from status show list gc forget' -l max-out -x -d 'keep so much of each output (default: 256K)'
complete -c once -n 'not __fish_seen_subcommand_from status show list gc forget' -s q -l quiet -d 'do not say that a result is an earlier one'
complete -c once -n 'not __fish_seen_subcommand_from status show list gc forget' -l status-fd -x -d 'write what happened to this descriptor, as a JSON object'
complete -c once -n 'not __fish_seen_subcommand_from status show list gc forget' -l pass-credentials -d 'let the command inherit the store password in HOLDFAST_USER'
complete -c once -n 'not __fish_seen_subcommand_from status show list gc forget' -s s -l store -x -d 'http://HOST:2379,... or local:PATH (default: HOLDFAST_STORE, or this host)'
complete -c once -n 'not __fish_seen_subcommand_from status show list gc forget' -s t -l timeout -x -d 'how long a request may take (default: 5s)'
complete -c once -n 'not __fish_seen_subcommand_from status show list gc forget' -l new-store -d 'go on where the file of local:PATH is lost or damaged'
complete -c once -n 'not __fish_seen_subcommand_from status show list gc forget' -l show-store -d 'only show which store is used, and where it is named'
complete -c once -n 'not __fish_seen_subcommand_from status show list gc forget' -l help -d 'show this help'
complete -c once -n 'not __fish_seen_subcommand_from status show list gc forget' -l version -d 'show the version'
complete -c once -n '__once_types status -eq 0 --store -s --timeout -t' -a '(once list -t 1 2>/dev/null | cut -f 1)'
complete -c once -n '__fish_seen_subcommand_from status' -s j -l json -d 'write one JSON object a line'
complete -c once -n '__fish_seen_subcommand_from status' -s s -l store -x -d 'http://HOST:2379,... or local:PATH (default: HOLDFAST_STORE, or this host)'
complete -c once -n '__fish_seen_subcommand_from status' -s t -l timeout -x -d 'how long a request may take (default: 5s)'
complete -c once -n '__fish_seen_subcommand_from status' -l new-store -d 'go on where the file of local:PATH is lost or damaged'
complete -c once -n '__fish_seen_subcommand_from status' -l show-store -d 'only show which store is used, and where it is named'
complete -c once -n '__fish_seen_subcommand_from status' -l help -d 'show this help'
complete -c once -n '__fish_seen_subcommand_from status' -l version -d 'show the version'
complete -c once -n '__once_types show -eq 0 --store -s --timeout -t' -a '(once list -t 1 2>/dev/null | cut -f 1)'
complete -c once -n '__fish_seen_subcommand_from show' -s s -l store -x -d 'http://HOST:2379,... or local:PATH (default: HOLDFAST_STORE, or this host)'
complete -c once -n '__fish_seen_subcommand_from show' -s t -l timeout -x -d 'how long a request may take (default: 5s)'
complete -c once -n '__fish_seen_subcommand_from show' -l new-store -d 'go on where the file of local:PATH is lost or damaged'
complete -c once -n '__fish_seen_subcommand_from show' -l show-store -d 'only show which store is used, and where it is named'
complete -c once -n '__fish_seen_subcommand_from show' -l help -d 'show this help'
complete -c once -n '__fish_seen_subcommand_from show' -l version -d 'show the version'
complete -c once -n '__once_types list -eq 0 --store -s --timeout -t' -a '(once list -t 1 2>/dev/null | cut -f 1)'
complete -c once -n '__fish_seen_subcommand_from list' -s j -l json -d 'write one JSON object a line'
complete -c once -n '__fish_seen_subcommand_from list' -s s -l store -x -d 'http://HOST:2379,... or local:PATH (default: HOLDFAST_STORE, or this host)'
complete -c once -n '__fish_seen_subcommand_from list' -s t -l timeout -x -d 'how long a request may take (default: 5s)'
complete -c once -n '__fish_seen_subcommand_from list' -l new-store -d 'go on where the file of local:PATH is lost or damaged'
complete -c once -n '__fish_seen_subcommand_from list' -l show-store -d 'only show which store is used, and where it is named'
complete -c once -n '__fish_seen_subcommand_from list' -l help -d 'show this help'
complete -c once -n '__fish_seen_subcommand_from list' -l version -d 'show the version'
complete -c once -n '__once_types gc -eq 0 --older --store -s --timeout -t' -a '(once list -t 1 2>/dev/null | cut -f 1)'
complete -c once -n '__fish_seen_subcommand_from gc' -l older -x -d 'those that are older than this (default: 30d)'
complete -c once -n '__fish_seen_subcommand_from gc' -l crashed -d 'runs that died too: their commands may run again'
complete -c once -n '__fish_seen_subcommand_from gc' -s s -l store -x -d 'http://HOST:2379,... or local:PATH (default: HOLDFAST_STORE, or this host)'
complete -c once -n '__fish_seen_subcommand_from gc' -s t -l timeout -x -d 'how long a request may take (default: 5s)'
complete -c once -n '__fish_seen_subcommand_from gc' -l new-store -d 'go on where the file of local:PATH is lost or damaged'
complete -c once -n '__fish_seen_subcommand_from gc' -l show-store -d 'only show which store is used, and where it is named'
complete -c once -n '__fish_seen_subcommand_from gc' -l help -d 'show this help'
complete -c once -n '__fish_seen_subcommand_from gc' -l version -d 'show the version'
complete -c once -n '__once_types forget -eq 0 --if-where --store -s --timeout -t' -a '(once list -t 1 2>/dev/null | cut -f 1)'
complete -c once -n '__fish_seen_subcommand_from forget' -l if-where -x -d 'forget the key only if this process made its latest run'
complete -c once -n '__fish_seen_subcommand_from forget' -s s -l store -x -d 'http://HOST:2379,... or local:PATH (default: HOLDFAST_STORE, or this host)'
complete -c once -n '__fish_seen_subcommand_from forget' -s t -l timeout -x -d 'how long a request may take (default: 5s)'
complete -c once -n '__fish_seen_subcommand_from forget' -l new-store -d 'go on where the file of local:PATH is lost or damaged'
complete -c once -n '__fish_seen_subcommand_from forget' -l show-store -d 'only show which store is used, and where it is named'
complete -c once -n '__fish_seen_subcommand_from forget' -l help -d 'show this help'
complete -c once -n '__fish_seen_subcommand_from forget' -l version -d 'show the version'

# Generated from the option table of tpc-coord by dev/gen-completions --write; do not edit.
complete -c tpc-coord -f
function __tpc_coord_types
	set -l words (commandline -opc)
	set -l verb none
	set -l count 0
	set -e words[1]
	if contains -- "$words[1]" run recover list serve begin exec commit abort resolve forget orphans check dump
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
complete -c tpc-coord -n __fish_use_subcommand -a run -d 'Run a plan as one atomic transaction.'
complete -c tpc-coord -n __fish_use_subcommand -a recover -d 'Resolve the transactions that a crash left in doubt.'
complete -c tpc-coord -n __fish_use_subcommand -a list -d 'List unfinished transactions and the reasons they are pending.'
complete -c tpc-coord -n __fish_use_subcommand -a serve -d 'Run the coordinator for interactive transactions.'
complete -c tpc-coord -n __fish_use_subcommand -a begin -d 'Begin an interactive transaction and print its name.'
complete -c tpc-coord -n __fish_use_subcommand -a exec -d 'Send work to a participant of an interactive transaction.'
complete -c tpc-coord -n __fish_use_subcommand -a commit -d 'Commit an interactive transaction.'
complete -c tpc-coord -n __fish_use_subcommand -a abort -d 'Abort an interactive transaction.'
complete -c tpc-coord -n __fish_use_subcommand -a resolve -d 'Manually commit or abort a transaction that is in doubt.'
complete -c tpc-coord -n __fish_use_subcommand -a forget -d 'Discard a transaction with a heuristic outcome.'
complete -c tpc-coord -n __fish_use_subcommand -a orphans -d 'Report stuck transactions and orphaned branches (Nagios plugin).'
complete -c tpc-coord -n __fish_use_subcommand -a check -d 'Check the decision logs for corrupt or lost records.'
complete -c tpc-coord -n __fish_use_subcommand -a dump -d 'Print every record in the decision logs.'
complete -c tpc-coord -n __fish_use_subcommand -l help -d 'show the verbs'
complete -c tpc-coord -n __fish_use_subcommand -l version -d 'show the version'
complete -c tpc-coord -n '__tpc_coord_types run -ge 0 --timeout -t --gid --log --store -s --retain' -F
complete -c tpc-coord -n '__fish_seen_subcommand_from run' -s t -l timeout -x -d 'abort if the transaction is still undecided after this time (default: 30s)'
complete -c tpc-coord -n '__fish_seen_subcommand_from run' -l gid -x -d 'transaction name; makes the call idempotent (default: random)'
complete -c tpc-coord -n '__fish_seen_subcommand_from run' -l log -x -a '(__fish_complete_directories)' -d 'directory of the decision logs'
complete -c tpc-coord -n '__fish_seen_subcommand_from run' -s s -l store -x -d 'keep decisions in paxosd or etcd, so that any host can recover'
complete -c tpc-coord -n '__fish_seen_subcommand_from run' -l pass-credentials -d 'let hooks inherit the store password in HOLDFAST_USER'
complete -c tpc-coord -n '__fish_seen_subcommand_from run' -l retain -x -d 'keep names and commit decisions for this long (default: 30d)'
complete -c tpc-coord -n '__fish_seen_subcommand_from run' -s j -l json -d 'print one JSON object per line'
complete -c tpc-coord -n '__fish_seen_subcommand_from run' -l help -d 'show this help'
complete -c tpc-coord -n '__fish_seen_subcommand_from run' -l version -d 'show the version'
complete -c tpc-coord -n '__fish_seen_subcommand_from recover' -l every -x -d 'keep running, and wait this long between recovery passes'
complete -c tpc-coord -n '__fish_seen_subcommand_from recover' -s t -l timeout -x -d 'timeout for each call to a participant (default: 30s)'
complete -c tpc-coord -n '__fish_seen_subcommand_from recover' -l log -x -a '(__fish_complete_directories)' -d 'directory of the decision logs'
complete -c tpc-coord -n '__fish_seen_subcommand_from recover' -s s -l store -x -d 'keep decisions in paxosd or etcd, so that any host can recover'
complete -c tpc-coord -n '__fish_seen_subcommand_from recover' -l pass-credentials -d 'let hooks inherit the store password in HOLDFAST_USER'
complete -c tpc-coord -n '__fish_seen_subcommand_from recover' -s j -l json -d 'print one JSON object per line'
complete -c tpc-coord -n '__fish_seen_subcommand_from recover' -l help -d 'show this help'
complete -c tpc-coord -n '__fish_seen_subcommand_from recover' -l version -d 'show the version'
complete -c tpc-coord -n '__fish_seen_subcommand_from list' -l all -d 'also list finished transactions whose names are retained'
complete -c tpc-coord -n '__fish_seen_subcommand_from list' -s t -l timeout -x -d 'timeout for each participant; 0 queries none (default: 2s)'
complete -c tpc-coord -n '__fish_seen_subcommand_from list' -l log -x -a '(__fish_complete_directories)' -d 'directory of the decision logs'
complete -c tpc-coord -n '__fish_seen_subcommand_from list' -s j -l json -d 'print one JSON object per line'
complete -c tpc-coord -n '__fish_seen_subcommand_from list' -l help -d 'show this help'
complete -c tpc-coord -n '__fish_seen_subcommand_from list' -l version -d 'show the version'
complete -c tpc-coord -n '__fish_seen_subcommand_from serve' -s t -l timeout -x -d 'timeout for each call to a participant during recovery (default: 30s)'
complete -c tpc-coord -n '__fish_seen_subcommand_from serve' -l every -x -d 'look for reappeared branches at this interval (default: 10s)'
complete -c tpc-coord -n '__fish_seen_subcommand_from serve' -l ready-fd -x -d 'write a newline to this descriptor and close it when clients can connect'
complete -c tpc-coord -n '__fish_seen_subcommand_from serve' -l log -x -a '(__fish_complete_directories)' -d 'directory of the decision logs'
complete -c tpc-coord -n '__fish_seen_subcommand_from serve' -s s -l store -x -d 'keep decisions in paxosd or etcd, so that any host can recover'
complete -c tpc-coord -n '__fish_seen_subcommand_from serve' -l pass-credentials -d 'let hooks inherit the store password in HOLDFAST_USER'
complete -c tpc-coord -n '__fish_seen_subcommand_from serve' -l retain -x -d 'keep names and commit decisions for this long (default: 30d)'
complete -c tpc-coord -n '__fish_seen_subcommand_from serve' -l help -d 'show this help'
complete -c tpc-coord -n '__fish_seen_subcommand_from serve' -l version -d 'show the version'
complete -c tpc-coord -n '__tpc_coord_types begin -ge 0 --timeout -t --gid --log' -F
complete -c tpc-coord -n '__fish_seen_subcommand_from begin' -s t -l timeout -x -d 'abort if the transaction is still undecided after this time (default: 30s)'
complete -c tpc-coord -n '__fish_seen_subcommand_from begin' -l gid -x -d 'transaction name; must be unused (default: random)'
complete -c tpc-coord -n '__fish_seen_subcommand_from begin' -l log -x -a '(__fish_complete_directories)' -d 'directory of the decision logs'
complete -c tpc-coord -n '__fish_seen_subcommand_from begin' -l help -d 'show this help'
complete -c tpc-coord -n '__fish_seen_subcommand_from begin' -l version -d 'show the version'
complete -c tpc-coord -n '__tpc_coord_types exec -eq 0 --log' -a '(tpc-coord list -t 1 2>/dev/null | cut -f 1)'
complete -c tpc-coord -n '__fish_seen_subcommand_from exec' -l log -x -a '(__fish_complete_directories)' -d 'directory of the decision logs'
complete -c tpc-coord -n '__fish_seen_subcommand_from exec' -l help -d 'show this help'
complete -c tpc-coord -n '__fish_seen_subcommand_from exec' -l version -d 'show the version'
complete -c tpc-coord -n '__tpc_coord_types commit -eq 0 --log' -a '(tpc-coord list -t 1 2>/dev/null | cut -f 1)'
complete -c tpc-coord -n '__fish_seen_subcommand_from commit' -l log -x -a '(__fish_complete_directories)' -d 'directory of the decision logs'
complete -c tpc-coord -n '__fish_seen_subcommand_from commit' -s j -l json -d 'print one JSON object per line'
complete -c tpc-coord -n '__fish_seen_subcommand_from commit' -l help -d 'show this help'
complete -c tpc-coord -n '__fish_seen_subcommand_from commit' -l version -d 'show the version'
complete -c tpc-coord -n '__tpc_coord_types abort -eq 0 --log' -a '(tpc-coord list -t 1 2>/dev/null | cut -f 1)'
complete -c tpc-coord -n '__fish_seen_subcommand_from abort' -l log -x -a '(__fish_complete_directories)' -d 'directory of the decision logs'
complete -c tpc-coord -n '__fish_seen_subcommand_from abort' -s j -l json -d 'print one JSON object per line'
complete -c tpc-coord -n '__fish_seen_subcommand_from abort' -l help -d 'show this help'
complete -c tpc-coord -n '__fish_seen_subcommand_from abort' -l version -d 'show the version'
complete -c tpc-coord -n '__tpc_coord_types resolve -eq 0 --reason --at --timeout -t --log' -a '(tpc-coord list -t 1 2>/dev/null | cut -f 1)'
complete -c tpc-coord -n '__fish_seen_subcommand_from resolve' -l reason -x -d 'justification to record in the log (required)'
complete -c tpc-coord -n '__fish_seen_subcommand_from resolve' -l at -x -d 'treat GID as an orphaned branch at this participant'
complete -c tpc-coord -n '__fish_seen_subcommand_from resolve' -s t -l timeout -x -d 'timeout for locking the log and for each participant (default: 30s)'
complete -c tpc-coord -n '__fish_seen_subcommand_from resolve' -l log -x -a '(__fish_complete_directories)' -d 'directory of the decision logs'
complete -c tpc-coord -n '__fish_seen_subcommand_from resolve' -s j -l json -d 'print one JSON object per line'
complete -c tpc-coord -n '__fish_seen_subcommand_from resolve' -l help -d 'show this help'
complete -c tpc-coord -n '__fish_seen_subcommand_from resolve' -l version -d 'show the version'
complete -c tpc-coord -n '__tpc_coord_types forget -eq 0 --timeout -t --log' -a '(tpc-coord list -t 1 2>/dev/null | cut -f 1)'
complete -c tpc-coord -n '__fish_seen_subcommand_from forget' -l unfinished -d 'also discard a transaction that has pending participants'
complete -c tpc-coord -n '__fish_seen_subcommand_from forget' -l participant -d 'treat GID as the address of a participant to retire'
complete -c tpc-coord -n '__fish_seen_subcommand_from forget' -s t -l timeout -x -d 'timeout for locking the log and for each participant (default: 30s)'
complete -c tpc-coord -n '__fish_seen_subcommand_from forget' -l log -x -a '(__fish_complete_directories)' -d 'directory of the decision logs'
complete -c tpc-coord -n '__fish_seen_subcommand_from forget' -l help -d 'show this help'
complete -c tpc-coord -n '__fish_seen_subcommand_from forget' -l version -d 'show the version'
complete -c tpc-coord -n '__fish_seen_subcommand_from orphans' -l older -x -d 'report transactions that are unfinished after this time (default: 5m)'
complete -c tpc-coord -n '__fish_seen_subcommand_from orphans' -l list -d 'print each orphaned branch and its participant instead of a summary'
complete -c tpc-coord -n '__fish_seen_subcommand_from orphans' -s t -l timeout -x -d 'timeout for each participant (default: 5s)'
complete -c tpc-coord -n '__fish_seen_subcommand_from orphans' -l log -x -a '(__fish_complete_directories)' -d 'directory of the decision logs'
complete -c tpc-coord -n '__fish_seen_subcommand_from orphans' -l help -d 'show this help'
complete -c tpc-coord -n '__fish_seen_subcommand_from orphans' -l version -d 'show the version'
complete -c tpc-coord -n '__fish_seen_subcommand_from check' -l log -x -a '(__fish_complete_directories)' -d 'directory of the decision logs'
complete -c tpc-coord -n '__fish_seen_subcommand_from check' -s j -l json -d 'print one JSON object per line'
complete -c tpc-coord -n '__fish_seen_subcommand_from check' -l help -d 'show this help'
complete -c tpc-coord -n '__fish_seen_subcommand_from check' -l version -d 'show the version'
complete -c tpc-coord -n '__fish_seen_subcommand_from dump' -l log -x -a '(__fish_complete_directories)' -d 'directory of the decision logs'
complete -c tpc-coord -n '__fish_seen_subcommand_from dump' -s j -l json -d 'print one JSON object per line'
complete -c tpc-coord -n '__fish_seen_subcommand_from dump' -l help -d 'show this help'
complete -c tpc-coord -n '__fish_seen_subcommand_from dump' -l version -d 'show the version'

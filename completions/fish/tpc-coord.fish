# Generated from the option table of tpc-coord by dev/gen-completions --write; do not edit.
complete -c tpc-coord -f
function __tpc_coord_types
	set -l words (commandline -opc)
	set -l verb none
	set -l count 0
	set -e words[1]
	if contains -- "$words[1]" run serve begin exec commit abort recover list resolve forget orphans check dump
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
complete -c tpc-coord -n __fish_use_subcommand -a run -d 'Runs a transaction: all of its plan is done, or nothing.'
complete -c tpc-coord -n __fish_use_subcommand -a serve -d 'Coordinates transactions that scripts run step by step.'
complete -c tpc-coord -n __fish_use_subcommand -a begin -d 'Begins a transaction in tpc-coord serve, and writes its name.'
complete -c tpc-coord -n __fish_use_subcommand -a exec -d 'Gives work to a participant of such a transaction.'
complete -c tpc-coord -n __fish_use_subcommand -a commit -d 'Commits such a transaction.'
complete -c tpc-coord -n __fish_use_subcommand -a abort -d 'Aborts such a transaction.'
complete -c tpc-coord -n __fish_use_subcommand -a recover -d 'Finishes transactions that a crash has interrupted.'
complete -c tpc-coord -n __fish_use_subcommand -a list -d 'Writes the transactions that have not ended.'
complete -c tpc-coord -n __fish_use_subcommand -a resolve -d 'Decides a transaction that nothing else can decide.'
complete -c tpc-coord -n __fish_use_subcommand -a forget -d 'Forgets a transaction that has ended otherwise than was decided.'
complete -c tpc-coord -n __fish_use_subcommand -a orphans -d 'Says whether transactions need somebody, as a plugin of Nagios.'
complete -c tpc-coord -n __fish_use_subcommand -a check -d 'Checks the logs, and says what is damaged.'
complete -c tpc-coord -n __fish_use_subcommand -a dump -d 'Writes all records of the logs.'
complete -c tpc-coord -n __fish_use_subcommand -l help -d 'show the verbs'
complete -c tpc-coord -n __fish_use_subcommand -l version -d 'show the version'
complete -c tpc-coord -n '__tpc_coord_types run -ge 0 --timeout -t --gid --log --store -s --retain' -F
complete -c tpc-coord -n '__fish_seen_subcommand_from run' -s t -l timeout -x -d 'abort when it is not decided by then (default: 30s)'
complete -c tpc-coord -n '__fish_seen_subcommand_from run' -l gid -x -d 'name of the transaction: it runs once, whatever happens'
complete -c tpc-coord -n '__fish_seen_subcommand_from run' -l log -x -a '(__fish_complete_directories)' -d 'folder of the decision log'
complete -c tpc-coord -n '__fish_seen_subcommand_from run' -s s -l store -x -d 'keep decisions in paxosd or etcd, so that any host can finish'
complete -c tpc-coord -n '__fish_seen_subcommand_from run' -l pass-credentials -d 'let hooks inherit the store password in HOLDFAST_USER'
complete -c tpc-coord -n '__fish_seen_subcommand_from run' -l retain -x -d 'keep names and commit decisions for this long (default: 30d)'
complete -c tpc-coord -n '__fish_seen_subcommand_from run' -s j -l json -d 'write one JSON object a line'
complete -c tpc-coord -n '__fish_seen_subcommand_from run' -l help -d 'show this help'
complete -c tpc-coord -n '__fish_seen_subcommand_from run' -l version -d 'show the version'
complete -c tpc-coord -n '__fish_seen_subcommand_from serve' -s t -l timeout -x -d 'how long a participant may take to answer after a crash (default: 30s)'
complete -c tpc-coord -n '__fish_seen_subcommand_from serve' -l every -x -d 'look for reappeared branches at this interval (default: 10s)'
complete -c tpc-coord -n '__fish_seen_subcommand_from serve' -l ready-fd -x -d 'write a newline to this descriptor when scripts can connect, and close it'
complete -c tpc-coord -n '__fish_seen_subcommand_from serve' -l log -x -a '(__fish_complete_directories)' -d 'folder of the decision log'
complete -c tpc-coord -n '__fish_seen_subcommand_from serve' -s s -l store -x -d 'keep decisions in paxosd or etcd, so that any host can finish'
complete -c tpc-coord -n '__fish_seen_subcommand_from serve' -l pass-credentials -d 'let hooks inherit the store password in HOLDFAST_USER'
complete -c tpc-coord -n '__fish_seen_subcommand_from serve' -l retain -x -d 'keep names and commit decisions for this long (default: 30d)'
complete -c tpc-coord -n '__fish_seen_subcommand_from serve' -l help -d 'show this help'
complete -c tpc-coord -n '__fish_seen_subcommand_from serve' -l version -d 'show the version'
complete -c tpc-coord -n '__tpc_coord_types begin -ge 0 --timeout -t --gid --log' -F
complete -c tpc-coord -n '__fish_seen_subcommand_from begin' -s t -l timeout -x -d 'abort when it is not decided by then (default: 30s)'
complete -c tpc-coord -n '__fish_seen_subcommand_from begin' -l gid -x -d 'name of the transaction, which was never used before'
complete -c tpc-coord -n '__fish_seen_subcommand_from begin' -l log -x -a '(__fish_complete_directories)' -d 'folder of the decision log'
complete -c tpc-coord -n '__fish_seen_subcommand_from begin' -l help -d 'show this help'
complete -c tpc-coord -n '__fish_seen_subcommand_from begin' -l version -d 'show the version'
complete -c tpc-coord -n '__tpc_coord_types exec -eq 0 --log' -a '(tpc-coord list -t 1 2>/dev/null | cut -f 1)'
complete -c tpc-coord -n '__fish_seen_subcommand_from exec' -l log -x -a '(__fish_complete_directories)' -d 'folder of the decision log'
complete -c tpc-coord -n '__fish_seen_subcommand_from exec' -l help -d 'show this help'
complete -c tpc-coord -n '__fish_seen_subcommand_from exec' -l version -d 'show the version'
complete -c tpc-coord -n '__tpc_coord_types commit -eq 0 --log' -a '(tpc-coord list -t 1 2>/dev/null | cut -f 1)'
complete -c tpc-coord -n '__fish_seen_subcommand_from commit' -l log -x -a '(__fish_complete_directories)' -d 'folder of the decision log'
complete -c tpc-coord -n '__fish_seen_subcommand_from commit' -s j -l json -d 'write one JSON object a line'
complete -c tpc-coord -n '__fish_seen_subcommand_from commit' -l help -d 'show this help'
complete -c tpc-coord -n '__fish_seen_subcommand_from commit' -l version -d 'show the version'
complete -c tpc-coord -n '__tpc_coord_types abort -eq 0 --log' -a '(tpc-coord list -t 1 2>/dev/null | cut -f 1)'
complete -c tpc-coord -n '__fish_seen_subcommand_from abort' -l log -x -a '(__fish_complete_directories)' -d 'folder of the decision log'
complete -c tpc-coord -n '__fish_seen_subcommand_from abort' -s j -l json -d 'write one JSON object a line'
complete -c tpc-coord -n '__fish_seen_subcommand_from abort' -l help -d 'show this help'
complete -c tpc-coord -n '__fish_seen_subcommand_from abort' -l version -d 'show the version'
complete -c tpc-coord -n '__fish_seen_subcommand_from recover' -l every -x -d 'go on for ever, with such pauses'
complete -c tpc-coord -n '__fish_seen_subcommand_from recover' -s t -l timeout -x -d 'how long a participant may take to answer (default: 30s)'
complete -c tpc-coord -n '__fish_seen_subcommand_from recover' -l log -x -a '(__fish_complete_directories)' -d 'folder of the decision log'
complete -c tpc-coord -n '__fish_seen_subcommand_from recover' -s s -l store -x -d 'keep decisions in paxosd or etcd, so that any host can finish'
complete -c tpc-coord -n '__fish_seen_subcommand_from recover' -l pass-credentials -d 'let hooks inherit the store password in HOLDFAST_USER'
complete -c tpc-coord -n '__fish_seen_subcommand_from recover' -s j -l json -d 'write one JSON object a line'
complete -c tpc-coord -n '__fish_seen_subcommand_from recover' -l help -d 'show this help'
complete -c tpc-coord -n '__fish_seen_subcommand_from recover' -l version -d 'show the version'
complete -c tpc-coord -n '__fish_seen_subcommand_from list' -l all -d 'those too that have ended and whose names are kept'
complete -c tpc-coord -n '__fish_seen_subcommand_from list' -s t -l timeout -x -d 'how long a participant may take to answer; 0 asks none (default: 2s)'
complete -c tpc-coord -n '__fish_seen_subcommand_from list' -l log -x -a '(__fish_complete_directories)' -d 'folder of the decision log'
complete -c tpc-coord -n '__fish_seen_subcommand_from list' -s j -l json -d 'write one JSON object a line'
complete -c tpc-coord -n '__fish_seen_subcommand_from list' -l help -d 'show this help'
complete -c tpc-coord -n '__fish_seen_subcommand_from list' -l version -d 'show the version'
complete -c tpc-coord -n '__tpc_coord_types resolve -eq 0 --reason --at --timeout -t --log' -a '(tpc-coord list -t 1 2>/dev/null | cut -f 1)'
complete -c tpc-coord -n '__fish_seen_subcommand_from resolve' -l reason -x -d 'why; it is kept in the log (needed)'
complete -c tpc-coord -n '__fish_seen_subcommand_from resolve' -l at -x -d 'GID is a branch of this participant that no log knows'
complete -c tpc-coord -n '__fish_seen_subcommand_from resolve' -s t -l timeout -x -d 'how long to wait for the log and for participants (default: 30s)'
complete -c tpc-coord -n '__fish_seen_subcommand_from resolve' -l log -x -a '(__fish_complete_directories)' -d 'folder of the decision log'
complete -c tpc-coord -n '__fish_seen_subcommand_from resolve' -s j -l json -d 'write one JSON object a line'
complete -c tpc-coord -n '__fish_seen_subcommand_from resolve' -l help -d 'show this help'
complete -c tpc-coord -n '__fish_seen_subcommand_from resolve' -l version -d 'show the version'
complete -c tpc-coord -n '__tpc_coord_types forget -eq 0 --timeout -t --log' -a '(tpc-coord list -t 1 2>/dev/null | cut -f 1)'
complete -c tpc-coord -n '__fish_seen_subcommand_from forget' -l unfinished -d 'also one whose participants were not all told'
complete -c tpc-coord -n '__fish_seen_subcommand_from forget' -l participant -d 'GID is the address of a participant that is gone for ever'
complete -c tpc-coord -n '__fish_seen_subcommand_from forget' -s t -l timeout -x -d 'how long to wait for the log and for participants (default: 30s)'
complete -c tpc-coord -n '__fish_seen_subcommand_from forget' -l log -x -a '(__fish_complete_directories)' -d 'folder of the decision log'
complete -c tpc-coord -n '__fish_seen_subcommand_from forget' -l help -d 'show this help'
complete -c tpc-coord -n '__fish_seen_subcommand_from forget' -l version -d 'show the version'
complete -c tpc-coord -n '__fish_seen_subcommand_from orphans' -l older -x -d 'transactions may take this time (default: 5m)'
complete -c tpc-coord -n '__fish_seen_subcommand_from orphans' -l list -d 'write the branches that no log knows and their participants instead'
complete -c tpc-coord -n '__fish_seen_subcommand_from orphans' -s t -l timeout -x -d 'how long a participant may take to answer (default: 5s)'
complete -c tpc-coord -n '__fish_seen_subcommand_from orphans' -l log -x -a '(__fish_complete_directories)' -d 'folder of the decision log'
complete -c tpc-coord -n '__fish_seen_subcommand_from orphans' -l help -d 'show this help'
complete -c tpc-coord -n '__fish_seen_subcommand_from orphans' -l version -d 'show the version'
complete -c tpc-coord -n '__fish_seen_subcommand_from check' -l log -x -a '(__fish_complete_directories)' -d 'folder of the decision log'
complete -c tpc-coord -n '__fish_seen_subcommand_from check' -s j -l json -d 'write one JSON object a line'
complete -c tpc-coord -n '__fish_seen_subcommand_from check' -l help -d 'show this help'
complete -c tpc-coord -n '__fish_seen_subcommand_from check' -l version -d 'show the version'
complete -c tpc-coord -n '__fish_seen_subcommand_from dump' -l log -x -a '(__fish_complete_directories)' -d 'folder of the decision log'
complete -c tpc-coord -n '__fish_seen_subcommand_from dump' -s j -l json -d 'write one JSON object a line'
complete -c tpc-coord -n '__fish_seen_subcommand_from dump' -l help -d 'show this help'
complete -c tpc-coord -n '__fish_seen_subcommand_from dump' -l version -d 'show the version'

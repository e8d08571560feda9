# Generated from the option table of lincheck by dev/docs/gen-completions --write; do not edit.
complete -c lincheck -f
function __lincheck_types
	set --local words (commandline -opc)
	set --local verb check
	set --local operands
	set -e words[1]
	if contains -- "$words[1]" check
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
complete -c lincheck -n __fish_use_subcommand -a check -d 'Check whether a history of operations is linearizable.'
complete -c lincheck -n '__lincheck_types check -ge 0 "*" --model -m --init -i --format -f --timeout --mem -M --jobs -j --svg' -F
complete -c lincheck -n '__lincheck_types check -ge 0' -s m -l model -x -a 'register cas kv counter lock' -d 'object model: register (default), cas, kv, counter or lock'
complete -c lincheck -n '__lincheck_types check -ge 0' -s i -l init -x -d 'initial value of each key (default: nil, or 0 for a counter)'
complete -c lincheck -n '__lincheck_types check -ge 0' -s f -l format -x -a 'auto tsv json jepsen' -d 'format of the history: auto (default), tsv, json or jepsen'
complete -c lincheck -n '__lincheck_types check -ge 0' -l timeout -x -d 'give up after this time (default: never)'
complete -c lincheck -n '__lincheck_types check -ge 0' -s M -l mem -x -d 'memory limit for the search (default: 1G)'
complete -c lincheck -n '__lincheck_types check -ge 0' -s j -l jobs -x -d 'number of keys to check in parallel (default: one per processor)'
complete -c lincheck -n '__lincheck_types check -ge 0' -l svg -r -F -d 'draw the first failing key, or else the first key, as SVG in FILE'
complete -c lincheck -n '__lincheck_types check -ge 0' -l json -d 'write one JSON object per line'
complete -c lincheck -n '__lincheck_types check -ge 0' -l help -d 'show this help'
complete -c lincheck -n '__lincheck_types check -ge 0' -l version -d 'show the version'

# Generated from the option table of lincheck by dev/gen-completions --write; do not edit.
complete -c lincheck -f
complete -c lincheck -n __fish_use_subcommand -a check -d 'Check whether a history of operations is linearizable.'
complete -c lincheck -F
complete -c lincheck -s m -l model -x -a 'register cas kv counter lock' -d 'object model: register (default), cas, kv, counter or lock'
complete -c lincheck -s i -l init -x -d 'initial value of each key (default: nil, or 0 for a counter)'
complete -c lincheck -s f -l format -x -a 'auto tsv json jepsen' -d 'format of the history: auto (default), tsv, json or jepsen'
complete -c lincheck -l timeout -x -d 'give up after this time (default: never)'
complete -c lincheck -s M -l mem -x -d 'memory limit for the search (default: 1G)'
complete -c lincheck -s j -l jobs -x -d 'number of keys to check in parallel (default: one per processor)'
complete -c lincheck -l svg -r -F -d 'draw the first failing key, or else the first key, as SVG in FILE'
complete -c lincheck -l json -d 'write one JSON object per line'
complete -c lincheck -l help -d 'show this help'
complete -c lincheck -l version -d 'show the version'

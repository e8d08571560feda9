# Prints why the shell functions in the arguments cannot run, or nothing; see can_run in
# common.bash. Standard input is the output of `declare -f`.

BEGIN {
	for (count = 1; count < ARGC; count++)
		queue[count] = ARGV[count]
	ARGC = 1
	is_static = ENVIRON["HOLDFAST_IS_STATIC"] != ""
	split(ENVIRON["HOLDFAST_MISSING"], programs, "\n")
	for (i in programs)
		is_missing[programs[i]] = 1
}

/^[^ ]+ \(\) $/ { name = $1 }
name !~ /^(can_run|bats_.*)$/ { body[name] = body[name] " " $0 }

# Search the functions breadth first. Every word may be a call.
END {
	for (next_name = 1; next_name < count; next_name++) {
		text = body[queue[next_name]]
		gsub(/\.py([^A-Za-z0-9_]|$)/, " python3 ", text)
		gsub(/\.pl([^A-Za-z0-9_]|$)/, " perl ", text)
		for (i = split(text, words, /[^A-Za-z0-9_-]+/); i > 0; i--) {
			word = words[i]
			sub(/^[0-9-]+/, "", word)
			if (is_static && word ~ /^(LD_[A-Z_]+|compile_preload)$/) {
				print "needs dynamically linked tools"
				exit
			}
			if (word in is_missing) {
				print word " is not installed"
				exit
			}
			if (word in body && !is_queued[word]++)
				queue[count++] = word
		}
	}
}

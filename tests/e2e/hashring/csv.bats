# hashring places a record of CSV by the text of its key, however the record is quoted.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common

setup() {
	setup_directory
	seq -f 'n%g' 20 >ring
}

@test "hashring: the records that Python's csv module writes are placed by their text" {
	cat >check.py <<-'END'
		import csv, io, random, subprocess
		def hashring(*args, text):
		    command = ['hashring', *args, '--ring', 'ring']
		    return subprocess.check_output(command, input=text.encode()).decode()
		def field():
		    parts = [*'abc ",;é\n', '\r\n']
		    weights = [9, 9, 9, 1, 1, 1, 1, 1, .1, .1]
		    return ''.join(random.choices(parts, weights, k=random.randrange(12)))
		def record(row, **style):
		    text = io.StringIO()
		    csv.writer(text, **style).writerow(row)
		    return text.getvalue()[:-2]
		random.seed(1)
		rows = [[field(), field(), field()] for _ in range(9000)]
		for separator, quoting, key in (',', csv.QUOTE_ALL, 1), \
		        (';', csv.QUOTE_MINIMAL, 2), (',', csv.QUOTE_MINIMAL, 3):
		    records = [record(row, delimiter=separator, quoting=quoting) for row in rows]
		    keys = ''.join(row[key - 1] + '\0' for row in rows)
		    nodes = hashring('map', '-n0', text=keys).split('\0')
		    options = '-t', separator, '-k', str(key)
		    text = '\n'.join(records)
		    placed = list(zip(records, nodes))
		    wanted = ''.join(f'{r}\t{n}\n' for r, n in placed)
		    assert hashring('map', *options, text=text) == wanted
		    share = ''.join(f'{r}\n' for r, n in placed if n == 'n7')
		    assert hashring('grep', *options, 'n7', text=text) == share
		    hashring('split', *options, '-o', '%n.csv', text=text)
		    assert open('n7.csv', 'rb').read().decode() == share
	END
	python3 check.py
}

@test "hashring: a quote that never closes is refused with its line, and replaces no file" {
	echo kept >n1.csv
	for rest in '' '3,c' '3,"c"' "$(seq 3000)"; do
		printf '"0\n0",z\n2,"b\n%s\n' "$rest" >in.csv
		run -65 hashring split --ring ring -t , -k 1 -o %n.csv in.csv
		assert_output_has 'input line 3: a quoted field is never closed'
	done
	assert_equal "$(cat n1.csv)" kept
	run -65 hashring map --ring ring -t , -k 2 <<<$'1,a\n"2"x,b'
	assert_output_has 'input line 2: field 2 is unclear'
	run -65 hashring map --ring ring -0 -t , -k 1 < <(printf '"a,\0b"\0')
}

@test "hashring: a quote is an ordinary character inside a field, and with other separators" {
	nodes() { hashring map -n --ring ring "$@"; }
	assert_equal "$(seq -f '1,%g" disk,x' 50 | nodes -t , -k 2)" \
		"$(seq -f '%g" disk' 50 | nodes)"
	assert_equal "$(seq -f '"%g|x' 50 | nodes -t '|' -k 1)" "$(seq -f '"%g' 50 | nodes)"
	assert_equal "$(seq -f '%g,"a \"b\" c"' 50 | nodes -t , -k 1)" "$(seq 50 | nodes)"
}

@test "hashring: -k refuses a first record that lacks the separator" {
	local verb row

	for verb in map 'grep n1' 'split -o %n'; do
		for row in anna,17 'anna|17' 'anna:17' 'anna 17' anna; do
			# shellcheck disable=SC2086 # a verb with its operands
			run -65 hashring $verb --ring ring -k 1 <<<$'\n'"$row"$'\nanna\t18'
			assert_output_has 'input line 2: it has no tab'
			assert_output_has 'with -t'
		done
	done
	run -65 hashring map --ring ring -k 1 <<<$'  \n\t\nanna,17'
	assert_output_has 'input line 3: it has no tab'
	run -65 hashring map --ring ring -t : -k 1 <<<'anna;17'
	run -65 hashring map --ring ring -t ';' -k 2 <<<$'anna\t17'
	assert_output_has "it has no ';'"
	# Other separators are data beside the right one, and a later record may have one field.
	assert_equal "$(hashring map -n --ring ring -k 1 <<<$'Smith, Anna\t17\nSmith, Anna')" \
		"$(hashring map -n --ring ring <<<$'Smith, Anna\nSmith, Anna')"
}

@test "hashring: an empty line is skipped only if it lacks the key field" {
	printf '1,a\n2,"b\n\nc"\n3,d\n' >clean
	printf '\n1,a\n\r\n\n2,"b\n\nc"\n3,d\n\n' >spaced
	hashring map --ring ring -t , -k 2 spaced |
		cmp - <(hashring map --ring ring -t , -k 2 clean)
	assert_equal "$(hashring map -n -N only -k 1 <<<$'a\t\n\nb')" $'only\nonly\nonly'
	run -65 hashring map --ring ring -t , -k 2 <<<$'\n1,a\n\n2'
	assert_output_has 'input line 4: field 2 is missing'
}

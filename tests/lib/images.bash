# shellcheck shell=bash
# Runs commands through the tools in the directory `image`, which stands for a minimal container.

# add_libraries FILE: copy the libraries of a program, if it has any, and their loader.
add_libraries()
{
	"$HOLDFAST_SOURCE/tests/lib/libraries-of" "$1" | xargs -r cp -L --parents -t image
}

# add_programs NAME...
add_programs()
{
	local name path

	for name; do
		path=$(command -v "$name")
		# An unpacked package has only a wrapper in PATH.
		[[ $path != */build/unpacked/* ]] ||
			path=$(find "${path%/bin/*}/root" -type f -path "*/bin/$name")
		install -D "$path" "image/bin/$name"
		add_libraries "image/bin/$name"
	done
}

# in_image TOOL ARG...: run a tool with /dev and /proc, which every container runtime provides.
in_image()
{
	mkdir -p image/{dev,proc,tmp}
	# shellcheck disable=SC2016 # the inner shell expands it
	unshare --map-root-user --mount sh -ec 'mount --rbind /dev image/dev
		mount --rbind /proc image/proc
		exec env -i PATH=/bin HOLDFAST_STORE=local:/store "$(command -v unshare)" \
			--root image "$@"' sh "$@"
}

check_empty_image()
{
	local call

	for call in 'dlock job' 'dlock guard fence 1' 'paxosctl elect name value' 'once job' \
		'once runbook -- once step name' 'once try --retries 1' 'hbmon until' \
		'hbmon send -n name 127.0.0.1:1' \
		'hbmon run -n job --to 127.0.0.1:1 --spool spool --retry-for 0'; do
		# shellcheck disable=SC2086 # several words
		run in_image $call -- dlock --version
		assert_status 0
		assert_output_has "$(dlock --version)"
	done
}

check_busybox_image()
{
	needs_program busybox
	add_programs busybox
	ln -s busybox image/bin/sh
	in_image dlock job -c 'echo dlock >>ran'
	in_image hbmon until -c 'echo until >>ran'
	in_image hbmon wait --check-timeout 1m --probe 'exec:echo {} >>ran' probe
	in_image paxosctl put key value
	in_image paxosctl watch --now --count 1 --exec 'echo watch >>ran' key
	run -120 in_image once crash -- sh -c 'kill -9 $$'
	in_image once --on-crash 'ask:echo ask >>ran' crash -- sh -c 'kill -9 $$' >&2
	assert_file_is image/ran "$(printf '%s\n' dlock until probe watch ask)"
	run -64 in_image hbmon until -c 'false &>/dev/null'
	run -127 in_image once text -c true # only once requires bash
}

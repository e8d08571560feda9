# shellcheck shell=sh
# Lets a command that a test has started wait for that test. It is included in the command's script.

# wait_until COMMAND...: retry COMMAND until it succeeds, or the test has removed the script.
wait_until()
{
	until "$@" || [ ! -e command ]; do
		sleep 0.02
	done
}

hold()
{
	wait_until test -e go
}

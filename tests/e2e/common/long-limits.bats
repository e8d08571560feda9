# Time limits of more than 24 days, which exceed the longest timeout of poll(2).

bats_require_minimum_version 1.5.0
load ../../lib/common

setup() {
	setup_directory
}

@test "limits: --time-limit 30d sends SIGTERM" {
	compile_preload long_sleep
	mkfifo idle
	run -124 env LD_PRELOAD="$PWD/long_sleep.so" LONG_SLEEP_AFTER="$PWD/started" \
		LONG_SLEEP_MS=$((30 * 86400000)) once try --time-limit 30d -- bash -c '
		trap ": >terminated; exit" TERM
		read -rt 0.3 <>idle # lets the supervisor fall asleep, which only the fault needs
		: >started
		for _ in {1..600}; do read -rt 0.1 <>idle; done'
	[ -e terminated ]
}

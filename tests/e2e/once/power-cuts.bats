#!/usr/bin/env bats
# Work whose result is stored survives a power cut. The store is on another file system.
# shellcheck disable=SC2016 # the variables of commands are expanded by their own shell
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/power_cut

setup()
{
	setup_directory
	export HOLDFAST_STORE=local:$PWD/store.db
	mount_disk disk
	seq 50000 >orders
	cp orders expected
}

teardown()
{
	unmount_disks
}

# The call is killed after its first step, so that the run's own flush cannot save the copy.
@test "a resumed runbook finds the copy of a step that it skips" {
	cat >move <<-END
		once step copy -- cp orders disk
		[ -e resumed ] || { kill -KILL $ONCE_PID; exit 1; }
		once step remove -- rm orders
	END
	run -137 once r -- sh -e move
	cut_power disk
	touch resumed
	once --wait 1m r -- sh -e move
	[ ! -e orders ]
	cmp expected disk/orders
}

@test "the backup of a slot survives" {
	once --slot day backup -- cp orders disk
	cut_power disk
	cmp expected disk/orders
}

@test "every item of a list survives, even one whose failure is stored" {
	printf '%s\n' 0 3 | xargs -I {} once --keep always item/{} -- \
		sh -c 'cp orders disk/$0; exit $0' {} || :
	cut_power disk
	cmp expected disk/0
	cmp expected disk/3
}

@test "work that a probe has found survives" {
	run -120 once copy -- sh -c 'cp orders disk; exit 120'
	once --on-crash 'ask:cmp orders disk/orders' copy -- sh -c 'cp orders disk; exit 120'
	cut_power disk
	cmp expected disk/orders
}

@test "an operator's work survives once it is marked" {
	run -1 once r -- once step copy -- false
	cp orders disk
	once mark r copy --note 'copied by hand'
	cut_power disk
	cmp expected disk/orders
}

@test "a store on that disk keeps its results, also after gc has shrunk it" {
	export HOLDFAST_STORE=local:$PWD/disk/store.db
	seq 50 | once each -q --no-sync old -- printf %040000d >/dev/null
	seq 50 | once each -q --no-sync new -- true
	cut_power disk
	assert_equal "$(once gc --older 0 old/ | wc -l)" 50
	cut_power disk
	assert_equal "$(once list | cut -d / -f 1 | uniq -c | xargs)" '50 new'
	assert_compare "$(stat -c %s disk/store.db)" -lt 200000
}

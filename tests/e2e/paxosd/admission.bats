#!/usr/bin/env bats
# What a client without rights can cost or guess, and the key that signs tokens.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run, in the same shell

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/member

teardown()
{
	kill_all
	end_jobs
}

# post TOKEN PATH BODY [OPTION...]
post()
{
	curl -sS -m 60 -H "Authorization: $1" "$HOLDFAST_STORE/v3/$2" -d "$3" "${@:4}"
}

# SplitMix64 is a bijection, so an ID that it produces reveals all later ones.
@test "paxosd leases: an ID does not reveal the next one" {
	start --data d
	for _ in 1 2; do
		post '' lease/grant '{"TTL":60}' -f | jq -r .ID
	done >ids
	python3 - <<-'END'
		M, A, B = 1 << 64, 0xBF58476D1CE4E5B9, 0x94D049BB133111EB
		def unshift(x, n):
		    return x ^ x >> n ^ x >> 2 * n
		def state(x):
		    x = unshift(x, 31) * pow(B, -1, M) % M
		    return unshift(unshift(x, 27) * pow(A, -1, M) % M, 30)
		first, second = ([state(int(n) | top) for top in (0, M // 2)] for n in open("ids"))
		assert 0x9E3779B97F4A7C15 not in {(b - a) % M for a in first for b in second}
	END
}

# shellcheck shell=bash
# Gives the tests of a file one real API server, and each of them its own store `kubernetes:`.
# Load it after common. apiserver.sh has further functions.
#
#	kubernetes_setup_file        start the server, if dev/deps/fetch-kubernetes can provide it
#	kubernetes_use_store [NAME]  create a store, set kubernetes_store to its name, and export
#	                             HOLDFAST_STORE; without a server, skip the test

# shellcheck source=/dev/null
. "${BASH_SOURCE[0]%/*}/apiserver.sh"

kubernetes_setup_file()
{
	local directory code=0

	directory=$("$HOLDFAST_SOURCE/dev/deps/fetch-kubernetes") || code=$?
	[ "$code" != 69 ] || return 0
	[ "$code" = 0 ] || return 1
	PATH=$directory:$PATH
	command -v etcd >/dev/null || return 0
	apiserver_start "$BATS_FILE_TMPDIR/apiserver"
}

needs_kubernetes()
{
	needs_program etcd
	[ -n "${APISERVER_URL:-}" ] || skip 'set KUBERNETES_BIN or install micromamba'
}

kubernetes_use_store()
{
	needs_kubernetes
	kubernetes_store=${1:-test$BATS_TEST_NUMBER}
	apiserver_create_store "$kubernetes_store"
	HOLDFAST_STORE=$(apiserver_store "$kubernetes_store")
	export HOLDFAST_STORE
}

# Print the keys and values of the current store, in base64. Renewals do not change them.
kubernetes_state()
{
	apiserver_request GET "$APISERVER_LEASES/$kubernetes_store" |
		jq -r '.metadata.annotations["holdfast/state"]'
}

kubernetes_state_differs()
{
	assert_compare "$(kubernetes_state)" != "$1"
}

# kubernetes_revoke ID: end a lease of the current store.
kubernetes_revoke()
{
	wait_until 60 apiserver_expire "$kubernetes_store" "$1"
}

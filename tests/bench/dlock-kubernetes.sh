# An uncontended lock in the store `kubernetes:`, against a Lease that kubectl creates and deletes.
# Sourced by dev/bench/bench. The smoke run downloads nothing, and therefore needs KUBERNETES_BIN.
# shellcheck shell=sh disable=SC2154

# shellcheck source=/dev/null
. ./tests/bench/store/tally.sh
# shellcheck source=/dev/null
. ./tests/lib/apiserver.sh

# wait_until SECONDS COMMAND...
wait_until() (
	seconds=$1
	shift
	until "$@" >/dev/null 2>&1; do
		[ "$((seconds -= 1))" -gt 0 ] || exit 1
		sleep 1
	done
)

# kubectl is at its fastest: it has cached its discovery, and neither validates nor waits.
lease_row() {
	kubectl="kubectl --kubeconfig /dev/null --cache-dir $APISERVER_DIR/cache --token admin"
	kubectl="$kubectl --server $APISERVER_URL --certificate-authority $HOLDFAST_TLS_CA"
	echo '{"apiVersion": "coordination.k8s.io/v1", "kind": "Lease",
		"metadata": {"name": "peer"}}' >"$APISERVER_DIR/lease.json"
	row wall 1 "$1 commands under dlock, in Kubernetes" \
		"$(repeated "$1" "dlock --store '$(apiserver_store bench)' bench -- $our_job")" \
		'kubectl create and delete of a Lease' \
		"$(repeated "$1" "$kubectl create --validate=false -f $APISERVER_DIR/lease.json &&
			$peer_job && $kubectl delete --wait=false lease peer")"
	expect_jobs "$((row_runs * $1))"
}

for_tool dlock
lease_calls=10
[ "$mode" = --write ] || lease_calls=2
if [ "$mode" != --write ] && [ -z "${KUBERNETES_BIN:-}" ]; then
	unavailable 'KUBERNETES_BIN is not set' || :
elif ! kubernetes_bin=$(dev/deps/fetch-kubernetes); then
	failed 'cannot get Kubernetes'
elif uses_etcd && uses "$kubernetes_bin/kube-apiserver"; then
	ln -s "$kubernetes_bin/kube-apiserver" "$kubernetes_bin/kubectl" "$bench_dir/bin"
	trap 'apiserver_stop; rm -rf "$bench_dir"' EXIT
	if apiserver_start "$bench_dir/apiserver" && apiserver_create_store bench; then
		lease_row "$lease_calls"
	else
		failed 'the API server does not respond'
	fi
	apiserver_stop
	unset HOLDFAST_TLS_CA
	trap 'rm -rf "$bench_dir"' EXIT
fi

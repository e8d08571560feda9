#!/usr/bin/env bats
# The parts of docs/guide/howto/move-kubernetes.md that need no control plane.
# shellcheck disable=SC2016 # the guide's shell expands the variables
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/console

@test "move-kubernetes: a write after the snapshot fails the comparison" {
	needs_program etcd etcdctl
	run_edited_guide move-kubernetes \
		'/^\$ paxosctl restore/i $ etcdctl --endpoints $old put /registry/late 1 >/dev/null'
	assert_status 1
	assert_output_has 'objects $new | cmp'
}

@test "move-kubernetes: neither store accepts a change after its last listing" {
	local key=/registry/configmaps/default/before
	local late="! etcdctl --endpoints \$store del $key 2>/dev/null"

	needs_program etcd etcdctl
	run_edited_guide move-kubernetes "/^\$ kill .etcd; wait/i $ store=\$old; $late
		/^\$ kill ..{pids/i $ store=\$new; $late"
	assert_status 0
}

@test "move-kubernetes: the guide's line unlocks etcd for another attempt" {
	local unlock

	needs_program etcd etcdctl
	unlock=$(doc_block move-kubernetes 'auth disable')
	run_edited_guide move-kubernetes "/^\$ etcdctl .* save etcd.snapshot/i \\
$ { freeze \$old && $unlock; } >/dev/null"
	assert_status 0
}

@test "move-kubernetes: the API server starts again only with the new servers" {
	mkdir -p node/manifests
	touch node/manifests/{etcd,kube-controller-manager,kube-scheduler}.yaml
	echo '    - --etcd-servers=https://127.0.0.1:2379' >node/manifests/kube-apiserver.yaml
	doc_block move-kubernetes 'mkdir -p /etc/kubernetes/stopped' >stop
	doc_block move-kubernetes '--etcd-servers=' >start
	sed -i "s|/etc/kubernetes|node|g; s/pgrep/& -P $$/" stop start
	bash stop
	[ "$(ls node/manifests)" = etcd.yaml ]
	run ! env -u new bash start
	[ "$(ls node/manifests)" = etcd.yaml ]
	new=https://a:2379,https://b:2379 bash start
	[ "$(ls node/stopped)" = "" ]
	assert_file_is node/manifests/kube-apiserver.yaml \
		'    - --etcd-servers=https://a:2379,https://b:2379'
}

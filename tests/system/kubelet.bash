# A Kubernetes cluster of one node, with a real kubelet and containerd, for tests/system/pods.
# Its files and logs are in the current directory.
#
# There is no kube-proxy: the API server listens on the address of its own Service, and dnsmasq
# serves the names of headless Services.

NODE=10.96.0.1

# The kubelet sets these kernel parameters, which belong to no namespace.
KUBELET_SYSCTLS=(vm/overcommit_memory vm/panic_on_oom kernel/panic kernel/panic_on_oops
	kernel/keys/root_maxkeys kernel/keys/root_maxbytes)

wait_until()
{
	local deadline=$((SECONDS + 300))

	until "$@"; do
		((SECONDS < deadline)) || return 1
		sleep 0.5
	done
}

# --- Isolation from the host.

# Print the directory in which to create the node's cgroup, for each hierarchy. In version 2, the
# caller's own cgroup cannot delegate controllers, because it contains processes.
cgroup_parents()
{
	local controllers path

	if [ -e /sys/fs/cgroup/cgroup.controllers ]; then
		echo /sys/fs/cgroup
		return
	fi
	while IFS=: read -r _ controllers path; do
		controllers=${controllers#name=}
		path=/sys/fs/cgroup/${controllers:-unified}${path%/}
		[ ! -d "$path" ] || echo "$path"
	done </proc/self/cgroup
}

# Print the settings that a kubelet, containerd or a network plugin would change.
host_settings()
{
	local parent

	(cd /proc/sys && grep . "${KUBELET_SYSCTLS[@]}" net/ipv4/ip_forward)
	cat /proc/self/mountinfo /proc/sys/kernel/hostname
	for parent in $({ cgroup_parents && findmnt -nlt cgroup,cgroup2 -o TARGET; } | sort -u); do
		find "$parent" -maxdepth 1 -name 'kube*' -o -name 'k8s*' -o -name 'holdfast-pods*'
		grep -sH '' "$parent/cgroup.subtree_control" || :
	done
	ip -brief address
	nft --stateless list ruleset 2>&1 || :
	ls -d /var/lib/{kubelet,cni,containerd} /var/log/{pods,containers} /{run,opt}/containerd \
		/etc/cni /usr/libexec/kubernetes 2>/dev/null || :
}

# enter_namespaces COMMAND...: replace this shell by the command, in new cgroups and namespaces.
# The kernel kills all servers and pods when the command exits.
enter_namespaces()
{
	local group file

	cgroup_parents | sed "s|\$|/${PWD##*/}|" >cgroups
	while read -r group; do
		mkdir "$group"
		for file in cpuset.cpus cpuset.mems; do
			[ ! -e "$group/../$file" ] || cat "$group/../$file" >"$group/$file"
		done
		echo "$BASHPID" >"$group/cgroup.procs"
	done <cgroups
	# A cgroup of version 2 must be free of processes before the kubelet can divide it.
	# shellcheck disable=SC2016 # the inner shell expands it
	exec unshare --cgroup sh -ec '
		if [ -e /sys/fs/cgroup/cgroup.controllers ]; then
			mkdir "$(cat cgroups)/init"
			echo $$ >"$(cat cgroups)/init/cgroup.procs"
		fi
		exec setpriv --pdeathsig KILL \
			unshare --net --pid --uts --ipc --kill-child --mount-proc "$@"' sh "$@"
}

remove_cgroups()
{
	local group

	while read -r group; do
		[ ! -d "$group" ] || find "$group" -depth -type d -delete 2>/dev/null || return 1
	done <cgroups
}

# Replace /sys by a read-only one that shows only the node's cgroups and network devices.
isolate_cgroups()
{
	local group name

	mkdir sys
	mount -t sysfs -o ro sysfs sys
	if [ -e /sys/fs/cgroup/cgroup.controllers ]; then
		group=$(<cgroups)
		mount --bind "$group" sys/fs/cgroup
	else
		mount -t tmpfs tmpfs sys/fs/cgroup
		find /sys/fs/cgroup -maxdepth 1 -type l -exec cp -P -t sys/fs/cgroup {} +
		while read -r group; do
			name=sys/fs/cgroup/$(cut -d / -f 5 <<<"$group")
			mkdir "$name"
			mount --bind "$group" "$name"
		done <cgroups
	fi
	umount --lazy /sys
	mount --move sys /sys
}

isolate_node()
{
	local name

	[ $$ -eq 1 ]
	mount -t tmpfs -o mode=755 tmpfs /run
	isolate_cgroups
	mount --bind /proc/sys/net /proc/sys/net
	mount --rbind /proc/sys /proc/sys
	mount -o remount,bind,ro /proc/sys
	for name in "${KUBELET_SYSCTLS[@]}"; do
		cat "/proc/sys/$name" >"/run/${name##*/}"
		mount --bind "/run/${name##*/}" "/proc/sys/$name"
	done
	mkdir log
	mount --bind log /var/log
	mount -t tmpfs -o mode=755 tmpfs /var/lib
	mount --make-rshared / # unshare has already detached these mounts from the host's
	hostname node
	ip link set lo up
	ip link add pods address 02:00:00:00:00:01 type bridge
	ip address add 10.244.0.1/24 dev pods
	ip address add "$NODE/32" dev lo
	ip link set pods up
}

# --- The servers.

# daemon PROGRAM ARG...: start a server with its own log.
daemon()
{
	"$@" &>"log/$1.log" &
}

# api PATH: read from the API server, at a fraction of the cost of kubectl.
api()
{
	curl -fs --cacert ca.pem -H 'Authorization: Bearer admin' "https://$NODE$1"
}

start_control_plane()
{
	local client=(--kubeconfig kubeconfig --leader-elect=false --secure-port 0)
	local controllers=deployment,replicaset,statefulset,job,cronjob,endpointslice,disruption

	controllers+=,serviceaccount,root-ca-cert-publisher,garbagecollector
	controllers+=,persistentvolume-binder,pvc-protection
	make_ca ca
	make_certificate ca server server "IP:$NODE"
	openssl genrsa -out accounts.key 2048
	echo admin,admin,1,system:masters >tokens
	cat >kubeconfig <<-END
		{apiVersion: v1, kind: Config, current-context: test,
		 clusters: [{name: test,
		             cluster: {server: "https://$NODE", certificate-authority: ca.pem}}],
		 users: [{name: admin, user: {token: admin}}],
		 contexts: [{name: test, context: {cluster: test, user: admin}}]}
	END
	daemon etcd --data-dir /var/lib/etcd
	daemon kube-apiserver --etcd-servers http://127.0.0.1:2379 --secure-port 443 \
		--tls-cert-file server.pem --tls-private-key-file server.key \
		--advertise-address 10.244.0.1 --service-cluster-ip-range 10.96.0.0/24 \
		--token-auth-file tokens --authorization-mode RBAC --service-account-issuer test \
		--service-account-key-file accounts.key \
		--service-account-signing-key-file accounts.key \
		--kubelet-preferred-address-types InternalIP
	wait_until api /readyz >/dev/null
	daemon kube-scheduler "${client[@]}"
	daemon kube-controller-manager "${client[@]}" --controllers "$controllers" \
		--root-ca-file ca.pem --flex-volume-plugin-dir /var/lib/volume-plugins
}

start_containerd()
{
	mkdir cni
	cat >cni/pods.conflist <<-END
		{"cniVersion": "0.4.0", "name": "pods", "plugins": [{"type": "bridge",
		 "bridge": "pods", "ipam": {"type": "host-local", "subnet": "10.244.0.0/24",
		                            "routes": [{"dst": "0.0.0.0/0", "gw": "10.244.0.1"}]}}]}
	END
	cat >containerd.toml <<-END
		version = 2
		disabled_plugins = ["io.containerd.internal.v1.opt",
		                    "io.containerd.snapshotter.v1.aufs"]
		[plugins."io.containerd.grpc.v1.cri"]
		sandbox_image = "registry.example.com/pause:1"
		restrict_oom_score_adj = true
		disable_apparmor = true # it would load a profile into the host's kernel
		cni = {bin_dir = "/usr/lib/cni", conf_dir = "$PWD/cni"}
	END
	daemon containerd --config containerd.toml
	wait_until test -S /run/containerd/containerd.sock
}

start_kubelet()
{
	cat >kubelet.yaml <<-END
		apiVersion: kubelet.config.k8s.io/v1beta1
		kind: KubeletConfiguration
		authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
		authorization: {mode: AlwaysAllow}
		clusterDNS: [$NODE]
		clusterDomain: cluster.local
		resolvConf: ""
		failSwapOn: false
		oomScoreAdj: 0
		makeIPTablesUtilChains: false
		evictionHard: {memory.available: 1Mi}
		volumePluginDir: /var/lib/volume-plugins
	END
	daemon kubelet --config kubelet.yaml --kubeconfig kubeconfig --node-ip 10.244.0.1
	wait_until api /api/v1/nodes/node >/dev/null
	kubectl wait --for condition=Ready --timeout 5m node/node
	kubectl taint node node node.kubernetes.io/not-ready-
}

# Write the ready endpoints of each Service to hosts.new, and test whether they have changed.
endpoints_changed()
{
	api /apis/discovery.k8s.io/v1/namespaces/default/endpointslices | jq -r '.items[] |
		(.metadata.labels."kubernetes.io/service-name" +
			".default.svc.cluster.local") as $name |
		.endpoints[]? | select(.conditions.ready and .hostname) |
		"\(.addresses[0]) \(.hostname).\($name) \($name)"' >hosts.new &&
		! cmp -s hosts.new hosts
}

# publish_endpoints PID: keep that dnsmasq up to date, like a cluster's DNS server.
publish_endpoints()
{
	while :; do
		wait_until endpoints_changed || continue
		mv hosts.new hosts
		kill -HUP "$1"
	done
}

start_dns()
{
	touch hosts
	daemon dnsmasq --no-daemon --conf-file=/dev/null --no-resolv --no-hosts --local=/#/ \
		--addn-hosts="$PWD/hosts" --host-record="db.example.com,$NODE"
	publish_endpoints $! &
}

# add_volume NAME: offer an empty local volume, to which the kubelet applies fsGroup.
add_volume()
{
	mkdir -p "/var/lib/volumes/$1"
	kubectl create -f - <<-END
		apiVersion: v1
		kind: PersistentVolume
		metadata: {name: $1}
		spec:
		  capacity: {storage: 100Gi}
		  accessModes: [ReadWriteOnce]
		  local: {path: /var/lib/volumes/$1}
		  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions:
		    [{key: kubernetes.io/hostname, operator: Exists}]}]}}
	END
}

# --- The images.

# create_root DIRECTORY PROGRAM...: create a tree with busybox, the programs and their libraries.
create_root()
{
	local root=$1 busybox=$HOLDFAST_SOURCE/build/unpacked/busybox/root name

	shift
	busybox=$(PATH=$busybox/bin:$busybox/usr/bin:$PATH command -v busybox)
	mkdir -p "$root"/{bin,app}
	cp "$busybox" "$@" "$root/bin"
	"$HOLDFAST_SOURCE/tests/lib/libraries-of" "$busybox" "$@" | xargs cp -L --parents -t "$root"
	for name in $("$busybox" --list | grep -vx busybox); do
		ln -s busybox "$root/bin/$name"
	done
}

# import_image DIRECTORY: make the tree available as registry.example.com/DIRECTORY:1.
import_image()
{
	tar -cf layer.tar -C "$1" .
	cat >config.json <<-END
		{"os": "linux", "architecture": "$(dpkg --print-architecture)",
		 "config": {"Env": ["PATH=/bin"], "WorkingDir": "/app", "Cmd": ["sleep", "86400"]},
		 "rootfs": {"type": "layers",
		            "diff_ids": ["sha256:$(sha256sum <layer.tar | cut -c -64)"]}}
	END
	cat >manifest.json <<-END
		[{"Config": "config.json", "Layers": ["layer.tar"],
		  "RepoTags": ["registry.example.com/$1:1"]}]
	END
	tar -c --remove-files manifest.json config.json layer.tar | ctr -n k8s.io images import -
}

start_node()
{
	start_containerd
	create_root pause
	import_image pause
	start_control_plane
	start_kubelet
	start_dns
}

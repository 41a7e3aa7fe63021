#!/usr/bin/env bash
# Runs node number $1: containerd, the kubelet and kube-proxy, in namespaces and cgroups of their own.
set -euo pipefail
# shellcheck source=await.sh
. scripts/await.sh
n=$1 home=$PWD/node$1

# Each line has the controllers of one cgroup v1 hierarchy, and this process's cgroup in it.
hierarchies() { awk -F: '$1 != 0 { print $2, $3 }' /proc/self/cgroup; }

if [ "$$" != 1 ]; then
	# The node's cgroups are below the caller's, so the caller's limits also apply to the pods.
	while read -r controllers path; do
		parent=/sys/fs/cgroup/${controllers#name=}${path%/}
		cgroup=$parent/${PWD##*/}-node$n
		echo "$cgroup" >>cgroups
		mkdir "$cgroup"
		[ ! -e "$cgroup/cpuset.cpus" ] || for file in cpuset.cpus cpuset.mems; do cat "$parent/$file" >"$cgroup/$file"; done
		# Each busy thread beside a node has a weight of 1024, and six deployments run Terraform at once. A node must outweigh them all.
		# Otherwise its databases get no time for a TLS handshake, and workers end themselves as in an outage.
		[ ! -e "$cgroup/cpu.shares" ] || echo 32768 >"$cgroup/cpu.shares"
		echo $$ >"$cgroup/cgroup.procs"
	done <<<"$(hierarchies)"
	exec nsenter --net="/run/netns/node$n" unshare --mount --uts --ipc --cgroup --pid --fork --kill-child --mount-proc bash "$0" "$n"
fi

# From here on, this is the first process of the node.
echo "node$n" >/proc/sys/kernel/hostname
ip link set lo up
ip address add "10.77.0.1$n/24" dev eth0
ip link set eth0 up
for peer in $(seq "$NODES"); do
	[ "$peer" = "$n" ] || ip route add "10.78.$peer.0/24" via "10.77.0.1$peer"
done
ip route add 10.79.0.0/24 dev eth0 # lets containerd reach the Service of the registry
echo 1 >/proc/sys/net/ipv4/ip_forward # belongs to the node's network namespace

mounts=$(hierarchies)
umount --recursive /sys
mount -t sysfs sysfs /sys
mount -t tmpfs cgroup /sys/fs/cgroup
while read -r controllers _; do
	mkdir "/sys/fs/cgroup/${controllers#name=}"
	mount -t cgroup -o "${controllers/#name=/none,name=}" cgroup "/sys/fs/cgroup/${controllers#name=}"
done <<<"$mounts"

mkdir -p "$home"/{run,lib,log,cni,settings}
mount --bind "$home/run" /run
mount --bind "$home/lib" /var/lib
mount --bind "$home/log" /var/log
# The kubelet writes these settings, which belong to the whole machine. It gets copies to write to instead.
for setting in vm/{overcommit_memory,panic_on_oom} kernel/{panic,panic_on_oops} kernel/keys/root_max{keys,bytes}; do
	cat "/proc/sys/$setting" >"$home/settings/${setting##*/}"
	mount --bind "$home/settings/${setting##*/}" "/proc/sys/$setting"
done
mount --make-rshared /

cat >"$home/cni/pods.conflist" <<END
{"cniVersion": "0.4.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "pods", "isGateway": true,
  "ipam": {"type": "host-local", "subnet": "10.78.$n.0/24", "routes": [{"dst": "10.76.0.0/14"}]}}]}
END
cat >"$home/containerd.toml" <<END
version = 2
# These would create /opt/containerd, load a kernel module, or export traces.
disabled_plugins = [
  "io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs",
  "io.containerd.internal.v1.tracing", "io.containerd.tracing.processor.v1.otlp",
]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "$SANDBOX_IMAGE"
disable_apparmor = true # it would load a profile into the machine's kernel
restrict_oom_score_adj = true # works without CAP_SYS_RESOURCE
cni = { bin_dir = "$CNI_PLUGINS", conf_dir = "$home/cni" }
registry = { mirrors = { "10.79.0.5:5000" = { endpoint = ["http://10.79.0.5:5000"] } } } # see furnish.sh
END
cat >"$home/kubelet.yaml" <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
address: 10.77.0.1$n
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
cgroupDriver: cgroupfs
failSwapOn: false
oomScoreAdj: 0
resolvConf: ""
volumePluginDir: /var/lib/kubelet/flex
# A nearly full disk must not evict pods or delete images, which could not be pulled again.
evictionHard: {memory.available: 100Mi}
imageGCHighThresholdPercent: 100
END

containerd --config "$home/containerd.toml" >"log/node$n-containerd.log" 2>&1 &
await 'containerd answers' ctr version
ctr --namespace k8s.io images import sandbox.tar
kubelet --config "$home/kubelet.yaml" --kubeconfig kubeconfig --node-ip "10.77.0.1$n" \
	--node-labels "topology.kubernetes.io/zone=zone$n" >"log/node$n-kubelet.log" 2>&1 &
# The size of the connection table belongs to the whole machine, and 0 leaves it alone. Masquerading makes Services work between the
# pods of one node even without the kernel module br_netfilter.
kube-proxy --kubeconfig kubeconfig --cluster-cidr 10.78.0.0/16 --masquerade-all --conntrack-max-per-core 0 --oom-score-adj 0 \
	>"log/node$n-proxy.log" 2>&1 &
wait -n

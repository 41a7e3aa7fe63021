#!/usr/bin/env bash
# The first process in the cluster's namespaces. It builds the network, and runs the control plane and the nodes.
#
#   10.77.0.1        the control plane, on a bridge named switch
#   10.77.0.1N       node N, behind a veth pair whose end on the bridge is named nodeN
#   10.78.N.0/24     the pods of node N
#   10.79.0.0/24     Services
#
# No interface leads to the machine's network, and there is no default route.
set -euo pipefail
# shellcheck source=await.sh
. scripts/await.sh

# Named network namespaces live in /run, so a private /run keeps them out of the machine's list.
mount -t tmpfs run /run
ip link set lo up
ip link add switch type bridge
ip address add 10.77.0.1/24 dev switch
ip link set switch up
for n in $(seq "$NODES"); do
	ip netns add "node$n"
	ip link add "node$n" type veth peer name eth0 netns "node$n"
	ip link set "node$n" master switch up
	ip route add "10.78.$n.0/24" via "10.77.0.1$n"
done
ip route add 10.79.0.0/24 via 10.77.0.11

# One key serves as authority, server key and signing key, and one token as every client's login. Only root can reach this cluster.
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30 -subj /CN=kesita-test \
	-addext subjectAltName=IP:10.77.0.1,IP:10.79.0.1 -keyout key.pem -out certificate.pem
token=$(openssl rand -hex 16)
echo "$token,admin,admin,system:masters" >tokens.csv
cat >kubeconfig <<END
apiVersion: v1
kind: Config
current-context: kesita-test
contexts: [{name: kesita-test, context: {cluster: kesita-test, user: admin}}]
clusters: [{name: kesita-test, cluster: {server: "https://10.77.0.1:6443", certificate-authority: "$PWD/certificate.pem"}}]
users: [{name: admin, user: {token: "$token"}}]
END

etcd --data-dir etcd --unsafe-no-fsync --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379 \
	--listen-peer-urls http://127.0.0.1:2380 >log/etcd.log 2>&1 &
# The options for the proxy and its headers let it pass requests on to another API server, such as that of KEDA's metrics.
kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address 10.77.0.1 --advertise-address 10.77.0.1 \
	--tls-cert-file certificate.pem --tls-private-key-file key.pem --token-auth-file tokens.csv --authorization-mode RBAC \
	--service-account-issuer kesita-test --service-account-key-file certificate.pem --service-account-signing-key-file key.pem \
	--proxy-client-cert-file certificate.pem --proxy-client-key-file key.pem --requestheader-client-ca-file certificate.pem \
	--requestheader-allowed-names kesita-test --requestheader-username-headers X-Remote-User --requestheader-group-headers X-Remote-Group \
	--requestheader-extra-headers-prefix X-Remote-Extra- \
	--service-cluster-ip-range 10.79.0.0/24 --kubelet-preferred-address-types InternalIP --allow-privileged >log/apiserver.log 2>&1 &
kubectl=(kubectl --kubeconfig kubeconfig --cache-dir cache --request-timeout 20s)
await 'the API server is ready' "${kubectl[@]}" get --raw /readyz

# Without leader election, a pause of a busy machine does not make these two exit.
kube-controller-manager --kubeconfig kubeconfig --leader-elect=false --secure-port 0 --flex-volume-plugin-dir "$PWD/flex" \
	--service-account-private-key-file key.pem --root-ca-file certificate.pem >log/controller-manager.log 2>&1 &
kube-scheduler --kubeconfig kubeconfig --leader-elect=false --secure-port 0 >log/scheduler.log 2>&1 &
for n in $(seq "$NODES"); do
	bash scripts/node.sh "$n" >"log/node$n.log" 2>&1 &
done

usable() {
	[ "$("${kubectl[@]}" get nodes -o 'jsonpath={range .items[*]}{.spec.taints}{.status.conditions[?(@.type=="Ready")].status}{"\n"}{end}' |
		grep -cx True)" = "$NODES" ] && "${kubectl[@]}" get serviceaccount default
}
await 'the nodes accept pods' usable
touch ready
wait -n
echo 'a part of the cluster has exited'

#!/usr/bin/env bash
# Adds what docs/kubernetes.md expects besides a cluster: a registry and a PostgreSQL server, both from the fixtures' image $1. It then
# writes the script "shell", which has the guide's variables. $2 is Terraform's configuration file, and $3 the checkout.
set -euo pipefail
# shellcheck source=await.sh
. scripts/await.sh
registry=10.79.0.5 database=10.79.0.6 # node.sh knows the first
password=$(openssl rand -hex 16)

openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30 -subj /CN=database \
	-addext "subjectAltName=IP:$database" -keyout database-key.pem -out database.pem 2>/dev/null
./kubectl create namespace fixtures
await 'the namespace accepts pods' ./kubectl --namespace fixtures get serviceaccount default
./kubectl --namespace fixtures create secret generic database --from-file=tls.crt=database.pem --from-file=tls.key=database-key.pem \
	--from-literal=password="$password"
while read -r name address port target; do
	./kubectl --namespace fixtures create --filename - <<END
apiVersion: v1
kind: Service
metadata: {name: $name}
spec: {clusterIP: $address, selector: {fixture: $name}, ports: [{port: $port, targetPort: $target}]}
---
apiVersion: v1
kind: Pod
metadata: {name: $name, labels: {fixture: $name}}
spec:
  nodeName: node1
  containers:
    - name: $name
      image: $1
      args: [$name]
      startupProbe: {tcpSocket: {port: $target}, periodSeconds: 1, failureThreshold: 300}
      volumeMounts: [{name: tmp, mountPath: /tmp}, {name: secrets, mountPath: /secrets}]
  volumes: [{name: tmp, emptyDir: {}}, {name: secrets, secret: {secretName: database}}]
END
done <<<"registry $registry 5000 8080
database $database 5432 5432"
./kubectl --namespace fixtures wait --for=condition=Ready --timeout=5m pods --all

mkdir guide
ln -s "$PWD/bin/kubectl" guide/kubectl
{
	echo '#!/usr/bin/env bash'
	# shellcheck disable=SC2016 # the script expands these when it runs
	printf 'export PATH=%q:"$PATH"\n[ $# -gt 0 ] || set -- "${SHELL:-bash}"\n' "$PWD/guide"
	printf 'export %q\n' "KUBECONFIG=$PWD/kubeconfig" "KUBE_CONFIG_PATH=$PWD/kubeconfig" "TF_CLI_CONFIG_FILE=$2" 'NO_PROXY=*' \
		"KESITA=file://$3" CONTEXT=kesita-test "REGISTRY=$registry:5000/guide" "DATABASE_HOST=$database" "DATABASE_PASSWORD=$password" "DATABASE_CA=$PWD/database.pem"
	printf 'exec %q --net --target %d "$@"\n' "$PWD/bin/nsenter" "$(cat pid)"
} >shell
chmod +x shell

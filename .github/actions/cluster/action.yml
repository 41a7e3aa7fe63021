name: cluster
description: A Kubernetes cluster with two untainted nodes, for make infrastructure
runs:
  using: composite
  steps:
    # GitHub's machines have cgroup v2, on which make kubernetes cannot start its own cluster.
    - shell: bash
      run: |
        echo '{kind: Cluster, apiVersion: kind.x-k8s.io/v1alpha4, nodes: [{role: control-plane}, {role: worker}, {role: worker}]}' |
          kind create cluster --config - --kubeconfig "$RUNNER_TEMP/kind.yaml" --wait 5m
        echo "CHECK_KUBECONFIG=$RUNNER_TEMP/kind.yaml" >>"$GITHUB_ENV"
        echo 'CHECK_LOAD=kind load image-archive' >>"$GITHUB_ENV"

# KEDA's own manifests, with the suite's image.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [config/default]
labels: [{pairs: {{json .Values.Labels}}}]
patches:
  - target: {kind: Deployment}
    patch: |
      - {op: replace, path: /spec/template/spec/containers/0/image, value: {{json .Values.Image}}}
      - {op: replace, path: /spec/template/spec/containers/0/imagePullPolicy, value: IfNotPresent}
      - {op: remove, path: /spec/template/spec/containers/0/resources/limits}

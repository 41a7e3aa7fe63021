# The Secrets that docs/kubernetes.md asks for. Those with the label "provided" must not appear in Terraform's state.
{{template "passwords" .}}
apiVersion: v1
kind: Secret
metadata: {name: {{.Namespace}}-database-administrator, labels: {provided: "true"}}
stringData: {password: {{json random}}}
---
apiVersion: v1
kind: Secret
metadata: {name: endpoints, labels: {provided: "true"}}
stringData: {provider: {{json .Values.ProviderURL}}, recorder: {{json .Values.RecorderURL}}}
---
apiVersion: v1
kind: Secret
metadata: {name: database-tls}
stringData: {tls.crt: {{json .Values.Certificate}}, tls.key: {{json .Values.Key}}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: authority}
data: {ca.crt: {{json .Values.Certificate}}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: documents}
data: {lamp.txt: The keeper lit the lamp.}
---
apiVersion: v1
kind: Pod
metadata: {name: database, labels: {fixture: database}}
spec:
  {{template "pod" .}}
  containers:
    - name: database
      {{template "container" .}}
      resources: {requests: {cpu: 40m}}
      args: [database]
      env: [{name: FIXTURE_TOKEN, value: {{json .Token}}}]
      startupProbe: {tcpSocket: {port: 5432}, periodSeconds: 1, failureThreshold: 300}
      volumeMounts: [{name: tmp, mountPath: /tmp}, {name: secrets, mountPath: /secrets}]
  volumes:
    - {name: tmp, emptyDir: {}}
    - name: secrets
      projected: {sources: [{secret: {name: database-tls}}, {secret: {name: {{.Namespace}}-database-administrator}}]}
---
apiVersion: v1
kind: Pod
metadata: {name: provider, labels: {fixture: provider}}
spec:
  {{template "pod" .}}
  containers:
    - name: provider
      {{template "container" .}}
      resources: {requests: {cpu: 10m}}
      # The delay is a real provider's, and lets the shared scenarios find a task that is running.
      command: [/bin/provider, --address, ":8080", --journal, /tmp/journal.jsonl, --documents, /documents, --delay, 1s, --concurrent, "100"]
      startupProbe: {tcpSocket: {port: 8080}, periodSeconds: 1, failureThreshold: 300}
      volumeMounts: [{name: tmp, mountPath: /tmp}, {name: documents, mountPath: /documents}]
  volumes: [{name: tmp, emptyDir: {}}, {name: documents, configMap: {name: documents}}]
---
apiVersion: v1
kind: Pod
metadata: {name: recorder, labels: {fixture: recorder}}
spec:
  {{template "pod" .}}
  containers:
    - name: recorder
      {{template "container" .}}
      resources: {requests: {cpu: 10m}}
      args: [recorder]
      env: [{name: FIXTURE_TOKEN, value: {{json .Token}}}]
      startupProbe: {tcpSocket: {port: 8080}, periodSeconds: 1, failureThreshold: 300}

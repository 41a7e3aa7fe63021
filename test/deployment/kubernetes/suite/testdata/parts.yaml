# What the pods and containers of all fixtures have in common. They meet the restricted Pod Security Standard.
# Each container names its own CPU request, which is also its share of a busy node. The requests are small because a node of two cores must
# hold the fixtures of six deployments and most of their workers. The database requests the most, because the workers' deadlines depend on it.
{{define "pod"}}
  nodeName: {{.Home}}
  {{template "unplaced pod"}}
{{end}}
{{define "unplaced pod"}}
  terminationGracePeriodSeconds: 1
  enableServiceLinks: false
  automountServiceAccountToken: false
  securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
{{end}}
{{define "container"}}
      image: {{.Image}}
      imagePullPolicy: IfNotPresent
      securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
{{end}}
# The passwords of an installation's logins, and its console's token.
{{define "passwords"}}
{{range .Values.Services}}
apiVersion: v1
kind: Secret
metadata: {name: {{$.Namespace}}-{{.}}-database, labels: {provided: "true"}}
stringData: {owner: {{json random}}, worker: {{json random}}, api: {{json random}}, reader: {{json random}}}
---
{{end}}
apiVersion: v1
kind: Secret
metadata: {name: {{.Namespace}}-console, labels: {provided: "true"}}
stringData: {token: {{json random}}}
---
{{end}}

apiVersion: v1
kind: ConfigMap
metadata: {name: monitoring}
data:
  prometheus.yml: |
    global: {scrape_interval: 5s, evaluation_interval: 5s}
    rule_files: [/rules/*.yml]
    alerting: {alertmanagers: [{static_configs: [{targets: ["127.0.0.1:9093"]}]}]}
    # Debian's Prometheus is built without Kubernetes discovery, so the suite lists the pods, with the labels that a PodMonitor gives.
    scrape_configs:
      - job_name: kesita-workers
        static_configs: {{json .Values.Workers}}
      - job_name: kesita-console
        authorization: {credentials_file: /console/token}
        static_configs: {{json .Values.Console}}
  alertmanager.yml: |
    route: {receiver: recorder, group_by: [alertname], group_wait: 1s, group_interval: 5s}
    receivers: [{name: recorder, webhook_configs: [{url: "{{.Values.RecorderURL}}/alerts"}]}]
---
apiVersion: v1
kind: Pod
metadata: {name: monitoring, labels: {fixture: monitoring}}
spec:
  # It runs where the site's workers may. The fixtures' node is nearly full, and would reject a pod that names it instead of letting it wait.
  nodeSelector: {{json .Values.NodeSelector}}
  {{template "unplaced pod"}}
  containers:
    - name: prometheus
      {{template "container" .}}
      resources: {requests: {cpu: 20m}}
      command: [/bin/prometheus, --config.file=/config/prometheus.yml, --storage.tsdb.path=/tmp/prometheus, "--web.listen-address=:8080"]
      startupProbe: {httpGet: {port: 8080, path: /-/ready}, periodSeconds: 1, timeoutSeconds: 10, failureThreshold: 300}
      volumeMounts:
        - {name: tmp, mountPath: /tmp}
        - {name: config, mountPath: /config}
        - {name: rules, mountPath: /rules}
        - {name: console, mountPath: /console}
    - name: alertmanager
      {{template "container" .}}
      resources: {requests: {cpu: 20m}}
      command: [/bin/alertmanager, --config.file=/config/alertmanager.yml, --storage.path=/tmp/alertmanager, --cluster.listen-address=]
      startupProbe: {httpGet: {port: 9093, path: /-/ready}, periodSeconds: 1, timeoutSeconds: 10, failureThreshold: 300}
      volumeMounts: [{name: tmp, mountPath: /tmp}, {name: config, mountPath: /config}]
  volumes:
    - {name: tmp, emptyDir: {}}
    - {name: config, configMap: {name: monitoring}}
    - {name: rules, configMap: {name: {{.Namespace}}-alerts}}
    - {name: console, secret: {secretName: {{.Namespace}}-console}}

# What Prometheus must scrape where no PodMonitor says so. Each console has its own token, so each installation has its own jobs.
locals {
  scrape_prefix = "kesita-${var.foundation.namespace.name}-${var.foundation.name}"
  pod_label     = "__meta_kubernetes_pod_label_app_kubernetes_io"

  # `pods` matches the component and the instance. The instance of an earlier version ends in a hash.
  scrape_jobs = {
    console = { pods = "console;${local.console_name}", settings = { authorization = { credentials_file = "${local.scrape_prefix}.token" } } }
    workers = { pods = "worker;${replace("${var.foundation.name}-(${join("|", keys(local.apps))})", "_", "-")}(-[0-9a-f]{6})?", settings = {} }
  }

  scrape_configs = [
    for name, job in local.scrape_jobs : merge(job.settings, {
      job_name              = "${local.scrape_prefix}-${name}"
      scrape_interval       = "30s"
      kubernetes_sd_configs = [{ role = "pod", namespaces = { names = [var.foundation.namespace.name] } }]

      relabel_configs = [
        { action = "keep", source_labels = ["${local.pod_label}_component", "${local.pod_label}_instance"], regex = job.pods },
        { action = "keep", source_labels = ["__meta_kubernetes_pod_container_port_name"], regex = "http" }, # a sidecar would be a target too
        { action = "drop", source_labels = ["__meta_kubernetes_pod_phase"], regex = "Failed|Succeeded" },
        { target_label = "__metrics_path__", source_labels = ["__meta_kubernetes_pod_annotation_prometheus_io_path"], regex = "(.+)" },
        { target_label = "namespace", source_labels = ["__meta_kubernetes_namespace"] },
        { target_label = "pod", source_labels = ["__meta_kubernetes_pod_name"] },
        { target_label = "job", replacement = "kesita-${name}" }, # the alert rules select this job
      ]
    }) if name == "workers" || var.console.enabled
  ]
}

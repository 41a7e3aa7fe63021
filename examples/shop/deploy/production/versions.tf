terraform {
  required_version = ">= 1.11"

  required_providers {
    kubernetes = { source = "hashicorp/kubernetes", version = "~> 3.1, != 3.2.0, < 3.3" } # Kesita has not run with 3.3, which rewrote namespaces
  }

  # The state is a Secret in a namespace that exists already. Any other backend works too.
  backend "kubernetes" {
    config_context = "example"
    namespace      = "default"
    secret_suffix  = "shop-production"
  }
}

# KUBE_CONFIG_PATH names the kubeconfig.
provider "kubernetes" {
  config_context = "example"

  # What the cluster and other tools add stays. Terraform still manages the keys that it has set.
  ignore_annotations = [".*"]
  ignore_labels      = [".*"]
}

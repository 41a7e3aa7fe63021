terraform {
  required_version = ">= 1.11"

  required_providers {
    kubernetes = { source = "hashicorp/kubernetes", version = "~> 3.1, != 3.2.0" }
  }

  # The state is a Secret in a namespace that exists already. Any other backend works too.
  backend "kubernetes" {
    config_context = "example"
    namespace      = "default"
    secret_suffix  = "shop-staging"
  }
}

# KUBE_CONFIG_PATH names the kubeconfig.
provider "kubernetes" {
  config_context = "example"
}

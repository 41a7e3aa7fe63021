terraform {
  required_version = ">= 1.9"

  required_providers {
    kubernetes = {
      source  = "hashicorp/kubernetes"
      version = "~> 3.1, != 3.2.0"
    }
  }

  # The state is a Secret in the namespace that backend.hcl names: terraform init -backend-config=backend.hcl
  backend "kubernetes" {
    secret_suffix = "shop"
  }
}

# The cluster and the credentials come from KUBE_CONFIG_PATH and KUBE_CTX.
provider "kubernetes" {}

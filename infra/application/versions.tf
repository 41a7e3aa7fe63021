terraform {
  # 1.11 has write-only arguments: a secret goes to the cluster and into no plan and no state.
  required_version = ">= 1.11"

  required_providers {
    kubernetes = {
      source  = "hashicorp/kubernetes"
      version = "~> 3.1, != 3.2.0"
    }
  }
}

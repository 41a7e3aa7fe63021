terraform {
  # 1.11 has write-only arguments: a secret goes to the cluster and into no plan and no state.
  required_version = ">= 1.11"

  required_providers {
    # A caller can pass only a provider that is declared here.
    # tflint-ignore: terraform_unused_required_providers
    kubernetes = {
      source  = "hashicorp/kubernetes"
      version = "~> 3.1, != 3.2.0"
    }
  }
}

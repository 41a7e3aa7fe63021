# Rules for the language, all of them; `make style` runs them. Those for azurerm are a plugin that is downloaded: where GitHub
# answers, add `plugin "azurerm"` with its source and version, and run `tflint --init`. The provider's own schema is checked by
# `terraform validate`.
config {
  call_module_type = "local"
}

plugin "terraform" {
  enabled = true
  preset  = "all"
}

# An example is one file.
rule "terraform_standard_module_structure" {
  enabled = false
}

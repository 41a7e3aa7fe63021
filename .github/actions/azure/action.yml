name: azure
description: Signs az, Terraform and the tests in as the identity of the job's environment
inputs:
  variables:
    description: The variables of the environment, as JSON
    required: true
runs:
  using: composite
  steps:
    - uses: azure/login@a457da9ea143d694b1b9c7c869ebb04ebe844ef5 # v2.3.0
      with:
        client-id: ${{ fromJSON(inputs.variables).ARM_CLIENT_ID }}
        tenant-id: ${{ fromJSON(inputs.variables).ARM_TENANT_ID }}
        subscription-id: ${{ fromJSON(inputs.variables).ARM_SUBSCRIPTION_ID }}
    # az gets new tokens only in the first minutes after the login, so the one for vaults is fetched now. With ARM_USE_OIDC, Terraform
    # and the modules' scripts renew their own.
    - shell: bash
      env:
        VARIABLES: ${{ inputs.variables }}
      run: |
        jq --raw-output 'to_entries[] | select(.key | startswith("ARM_")) | "\(.key)=\(.value)"' <<<"$VARIABLES" >>"$GITHUB_ENV"
        printf 'ARM_USE_OIDC=true\nAZURE_TOKEN_CREDENTIALS=AzureCLICredential\n' >>"$GITHUB_ENV"
        az account get-access-token --resource https://vault.azure.net --output none

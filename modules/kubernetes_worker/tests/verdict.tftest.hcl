mock_provider "kubernetes" {}

variables {
  replay_check = true
}

run "a_check_that_passes_lets_the_release_through" {
  command = apply

  # The migration has passed at its second try.
  override_data {
    target = data.kubernetes_resources.migration
    values = {
      objects = [
        { status = { phase = "Failed" } },
        { metadata = { annotations = { "batch.kubernetes.io/job-index-failure-count" = "1" } }, status = { phase = "Succeeded" } },
      ]
    }
  }

  override_data {
    target = data.kubernetes_resources.replay_check
    values = { objects = [{ status = { phase = "Succeeded", containerStatuses = [{ name = "check", state = { terminated = { message = "passed\n3 workflows fit" } } }] } }] }
  }

  assert {
    condition     = length(kubernetes_config_map_v1.rollout.data) == 1
    error_message = "the rollout is recorded"
  }
}

run "the_verdict_outlives_its_pod" {
  command = plan

  override_data {
    target = data.kubernetes_resources.replay_check
    values = { objects = [] }
  }

  assert {
    condition     = startswith(terraform_data.replay_verdict[0].output, "passed")
    error_message = "a removed node does not fail the next plan"
  }
}

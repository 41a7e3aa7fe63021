# How each image starts. What the caller has written takes precedence over what the release says, and null leaves it to the image.
locals {
  worker_start = {
    for name, service in var.services : name => {
      command = try(coalesce(service.command, var.release.images[local.worker_image[name]].command), null)
      args    = try(coalesce(service.args, var.release.images[local.worker_image[name]].args), null)
      user    = try(coalesce(service.security_context.run_as_user), var.release.images[local.worker_image[name]].user, null)
    }
  }

  migration_start = {
    for name, image in local.migration_image : name => {
      command = image == local.worker_image[name] ? local.worker_start[name].command : try(var.release.images[image].command, null)
      user    = try(coalesce(var.services[name].security_context.run_as_user), var.release.images[image].user, null)
    }
  }

  starts_like_console = [for name, start in local.worker_start : start if local.worker_image[name] == local.console_image]

  console_start = {
    command = try(coalesce(var.console.command), local.starts_like_console[0].command, var.release.images[local.console_image].command, null)
    user    = try(coalesce(var.console.run_as_user), local.starts_like_console[0].user, var.release.images[local.console_image].user, null)
  }
}

# kesita init does not write this file. It is for a state in which this root has two modules.
moved {
  from = module.foundation
  to   = module.application.module.foundation
}

moved {
  from = module.workers
  to   = module.application.module.workers
}

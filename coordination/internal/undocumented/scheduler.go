package undocumented

// LoadsSchedules tells a tracer of the SDK's pool whether its caller is the goroutine that loads the
// schedules from the database. A process fires only the schedules that this goroutine has loaded.
//
// It relies on the name of one function. If that changed, a kept worker would fire schedules too.
// The SDK gives every tick to the latest version and submits it once, so little harm would follow.
func LoadsSchedules() bool { return calledFrom("dbos.(*dbosContext).reconcileSchedules") }

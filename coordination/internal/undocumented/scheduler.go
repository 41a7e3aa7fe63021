package undocumented

// LoadsSchedules tells a tracer of the SDK's pool whether its caller is the goroutine that loads the
// schedules from the database. A process fires only the schedules that this goroutine has loaded.
//
// It relies on the name of one function. If that changed, a kept worker would fire schedules too.
// The SDK gives every tick to the latest version and submits it once, so little harm would follow.
func LoadsSchedules() bool { return calledFrom("dbos.(*dbosContext).reconcileSchedules") }

// WritesSchedule reports whether a statement of the SDK creates, changes or deletes a schedule. It relies on their spelling.
// If that changed, a kept worker would restore its old schedules when it starts.
func WritesSchedule(sql string) bool {
	table := registration.FindStringSubmatch(sql)
	return table != nil && table[1] == "workflow_schedules"
}

// AppliesSchedules tells a tracer of the SDK's pool whether its caller is dbos.ApplySchedules. It relies on the name of one method.
func AppliesSchedules() bool { return calledFrom("dbos.(*dbosContext).ApplySchedules") }

// ServesRequest reports whether the caller runs in an HTTP handler.
func ServesRequest() bool { return calledFrom(".ServeHTTP") }

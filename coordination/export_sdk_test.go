package coordination

import "github.com/dbos-inc/dbos-transact-golang/dbos"

// SDK returns the SDK's root context.
func (r *Runtime) SDK() dbos.Context { return r.sdk }

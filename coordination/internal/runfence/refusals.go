package runfence

import (
	"sync"

	"github.com/kesita/platform/coordination/internal/goroutine"
)

// refusalObservers maps the ID of a goroutine to its argument of OnRefusal.
var refusalObservers sync.Map //nolint:gochecknoglobals // the pools of a process that only checks know no Fence

// OnRefusal calls observe whenever a statement or a request of the calling goroutine is refused, until stop is called.
func OnRefusal(observe func()) (stop func()) {
	id := goroutine.ID()
	refusalObservers.Store(id, observe)
	return func() { refusalObservers.Delete(id) }
}

// NoteRefusal tells the observer of the calling goroutine, if it has one.
func NoteRefusal() {
	stored, _ := refusalObservers.Load(goroutine.ID())
	if observe, found := stored.(func()); found {
		observe()
	}
}

package undocumented

import (
	"runtime"
	"sync"
)

// stackDepth is the most frames that a stackMemo looks at.
const stackDepth = 64

// stackMemo remembers an answer for each call stack. Finding the names of a stack's functions takes longer than reading
// the stack, and the SDK's statements come from few places. The zero value is ready for use.
type stackMemo[T any] struct {
	mu    sync.RWMutex
	known map[[stackDepth]uintptr]T
}

// ofCaller returns examine's answer for the stack of the function that calls it.
func (m *stackMemo[T]) ofCaller(examine func(*runtime.Frames) T) T {
	const most = 10_000 // a recursive workflow can have any number of stacks
	var callers [stackDepth]uintptr
	depth := runtime.Callers(3, callers[:])
	m.mu.RLock()
	answer, found := m.known[callers]
	m.mu.RUnlock()
	if found {
		return answer
	}
	answer = examine(runtime.CallersFrames(append([]uintptr{}, callers[:depth]...)))
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.known == nil || len(m.known) >= most {
		m.known = map[[stackDepth]uintptr]T{}
	}
	m.known[callers] = answer
	return answer
}

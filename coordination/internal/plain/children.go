package plain

// A child that is started without a queue inherits its parent's context, and the SDK cancels it for
// good when that context ends. An aborted parent returns, and its deferred calls may end that
// context. A crash would not have cancelled the child, so such a cancellation is refused, and the
// child's run is aborted instead.

// starts records that parent is starting a workflow in this process. parent may be nil.
func (r *Runs) starts(parent *run, workflowID string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	// From DBOS 1.6 on, Has reads the whole list of runs, so it is not asked about a new workflow.
	_, handedOver := r.handedOver[workflowID]
	known := handedOver || r.parents[workflowID] != nil || r.config.Fence.Latest(workflowID) != nil
	if known && r.sdk.Load().Has(workflowID) {
		return // the SDK will only return a handle
	}
	delete(r.handedOver, workflowID)
	r.forgetParent(workflowID)
	if parent == nil {
		return
	}
	if parent.children == nil {
		parent.children = map[string]bool{}
	}
	r.parents[workflowID], parent.children[workflowID] = parent, true
}

// forgetParent removes a workflow from parents. The caller holds mu.
func (r *Runs) forgetParent(workflowID string) {
	if parent := r.parents[workflowID]; parent != nil {
		delete(parent.children, workflowID)
		delete(r.parents, workflowID)
	}
}

// spares reports whether the cancellation of these workflows by own must be refused.
func (r *Runs) spares(own *run, workflowIDs []string) bool {
	if own == nil || !r.followsAbort(own) {
		return false
	}
	for _, id := range workflowIDs {
		r.mu.Lock()
		isChild := own.children[id]
		r.mu.Unlock()
		if isChild {
			r.abortChild(id)
		}
	}
	return true
}

// followsAbort reports whether the run was aborted, or its context has ended together with those
// of all its ancestors below an aborted one. The SDK cancels all levels of a tree at once, in no
// particular order.
func (r *Runs) followsAbort(own *run) bool {
	for ; own != nil; own = own.parent {
		if own.fence.Ended() {
			return true
		}
		if !r.sdk.Load().IsCancelled(own.anchor.Value()) {
			return false
		}
	}
	return false
}

// abortChild aborts the run of a child whose context has ended.
func (r *Runs) abortChild(workflowID string) {
	if known := r.config.Fence.Latest(workflowID); known != nil && !known.Ended() {
		known.End()
		return
	}
	// It has not used the database yet, so a record stands in for it until it does.
	r.mu.Lock()
	unreturned := len(r.unreturned[workflowID]) > 0
	r.mu.Unlock()
	if !unreturned {
		r.Surrender(workflowID)
		unseen := &run{workflowID: workflowID, standsIn: true}
		unseen.fence = r.config.Fence.Begin(workflowID, nil)
		unseen.fence.End()
		r.onFenceEnded(unseen)
	}
}

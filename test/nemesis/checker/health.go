package checker

import (
	"fmt"
	"net/http"
)

// checkHealth: a process that answers is live; it is ready only once it is launched, and at most a renewal interval longer
// than it holds a lease. A process that is stopped from outside answers nobody.
func (h *history) checkHealth() {
	launched, ended := map[string]Event{}, map[string]int64{}
	for _, x := range h.life {
		switch x.Kind {
		case Ready:
			launched[x.Process] = x
		case Exited:
			ended[x.Process] = x.At
		}
	}
	for process, visits := range h.visits {
		for i, v := range visits {
			h.checked(RuleHealth)
			switch {
			case v.Name == Live && v.Status != 0 && v.Status != http.StatusOK:
				h.violate(RuleHealth, process, fmt.Sprintf("was called dead by its own liveness, %d", v.Status), v.At)
			case v.Name == Ready && v.Status == http.StatusOK:
				until, over := ended[process]
				if !over {
					until = h.end
				}
				for _, next := range visits[i+1:] {
					if next.Name == Ready {
						until = min(until, next.At)
						break
					}
				}
				h.ready(process, span{v.At, until}, launched[process])
			}
		}
	}
}

// ready checks one span in which a process called itself ready.
func (h *history) ready(process string, is span, launch Event) {
	if launch.At == 0 && is.until-is.from > h.header.Slack || launch.At > is.from+h.header.Slack {
		h.violate(RuleHealth, process, "was ready before it was launched", is.from)
		return
	}
	renewals := h.renewed[launch.Executor]
	if len(renewals) == 0 {
		return // a promotion lost the executor; what it did then is another rule's
	}
	valid := renewals[len(renewals)-1].New.Expires
	if end, over := h.ended[launch.Executor]; over {
		valid = min(valid, end.Commit)
	}
	lapses := []span{{valid, is.until}}
	for i, next := range renewals[1:] {
		if expired := renewals[i].New.Expires; next.New.Patient && expired < next.At {
			lapses = append(lapses, span{expired, next.At})
		}
	}
	for _, lapse := range lapses {
		since, until := max(lapse.from+h.header.Renew, is.from), min(lapse.until, is.until)
		if late := until - since - h.frozen(process, span{since, until}); late > h.header.Slack {
			h.violate(RuleHealth, process, fmt.Sprintf("was ready %s longer than its lease allows", milliseconds(late)), until)
		}
	}
}

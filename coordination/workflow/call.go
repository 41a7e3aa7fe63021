package workflow

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/internal/errortext"
	"github.com/kesita/platform/coordination/pgerr"
)

type callsKey struct{}

// calls tracks a step's requests to other systems and its database sessions. It is used to decide
// on retries, and to report what a slow step is waiting for.
type calls struct {
	mu sync.Mutex
	// host is the destination of the last request.
	host string
	// status is the HTTP status of the last response, or 0 before there is one.
	status int
	// notBefore is the latest time that a Retry-After header has asked for in this try.
	notBefore time.Time
	// askedToWait is set if the last response had a valid Retry-After header.
	askedToWait bool
	// open holds the unanswered requests. sessions holds the process IDs of the database sessions
	// whose most recent user was this step.
	open     map[*openCall]bool
	sessions map[uint32]bool
	// tries counts the tries that have begun. pausing is set between a failed try and the next one,
	// and fault describes the error of the last failed try.
	tries   int
	pausing bool
	fault   string
	// errorText is the text of that error, which must not be logged. nextTry is when the pause ends.
	errorText string
	nextTry   time.Time
	tryBegan  time.Time
	// usual is how long a try of this step takes to fail, or 0 if that is not known.
	usual time.Duration
}

type openCall struct {
	host  string
	since time.Time
}

// Calling is how coordination.Runtime.Transport records that the step of ctx is sending a request to host, and applications do not
// need it unless they use another transport. Call answered with the HTTP status of the response, or with 0 if there was none. The
// status decides whether [RunStep] retries a failed step, and the host appears in the logs. Outside a step, Calling does nothing.
func Calling(ctx context.Context, host string) (answered func(status int)) {
	c, ok := ctx.Value(callsKey{}).(*calls)
	if !ok {
		return func(int) {}
	}
	const longestHost = 300 // a DNS name and a port; it may come from a user's URL, and is logged and stored
	host = strings.ReplaceAll(strings.ToValidUTF8(shorten(host, longestHost), "?"), "\x00", "?")
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open == nil {
		c.open = map[*openCall]bool{}
	}
	open := &openCall{host, time.Now()}
	c.host, c.status, c.askedToWait, c.open[open] = host, 0, false, true
	return func(status int) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.status = status
		delete(c.open, open)
	}
}

// ObeyRetryAfter is how coordination.Runtime.Transport passes a response's Retry-After header to the step of ctx, and applications do
// not need it unless they use another transport. If the step is retried, it pauses for at least that long. ObeyRetryAfter ignores a
// status below 400 and a malformed header, and does nothing outside a step.
func ObeyRetryAfter(ctx context.Context, response *http.Response) {
	if response.StatusCode < http.StatusBadRequest {
		return
	}
	c, inStep := ctx.Value(callsKey{}).(*calls)
	if !inStep {
		return
	}
	now := time.Now()
	if r := runOf(ctx); r.rehearsal != nil {
		now = r.now()
	}
	wait, valid := retryAfter(response.Header, now)
	asked := time.Now().Add(wait)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.askedToWait = valid
	if asked.After(c.notBefore) {
		c.notBefore = asked
	}
}

// retryAfter returns the pause that a response asks for, if it does. A date is compared with the sender's own clock, if that is known.
func retryAfter(header http.Header, now time.Time) (wait time.Duration, valid bool) {
	value := header.Get("Retry-After")
	if seconds, err := strconv.ParseUint(value, 10, 32); err == nil || errors.Is(err, strconv.ErrRange) {
		return time.Duration(seconds) * time.Second, true
	}
	date, err := http.ParseTime(value)
	if err != nil {
		return 0, false
	}
	if sent, err := http.ParseTime(header.Get("Date")); err == nil {
		now = sent
	}
	seconds := min(max(date.Unix()-now.Unix(), 0), math.MaxUint32)
	return time.Duration(seconds) * time.Second, true
}

// askedPause returns what is left of the pause that the try's responses have asked for, rounded up to seconds.
func (c *calls) askedPause() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return (max(time.Until(c.notBefore), 0) + time.Second - 1).Truncate(time.Second)
}

// begin starts a new try, and forgets the last request of the previous one.
func (c *calls) begin(usual time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.host, c.status, c.pausing, c.notBefore = "", 0, false, time.Time{}
	c.askedToWait, c.tryBegan, c.usual = false, time.Now(), usual
	c.tries++
}

// last returns the host and the response status of the try's last request.
func (c *calls) last() (host string, status int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.host, c.status
}

// throttled reports whether the other system has asked this try to come back later.
func (c *calls) throttled() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.status == http.StatusTooManyRequests || c.askedToWait
}

// retryable reports whether a step that failed with err may succeed if it runs again.
func (c *calls) retryable(err error) bool {
	if m, found := errors.AsType[*marked](err); found {
		return !m.final
	}
	if errors.Is(err, context.Canceled) {
		return false // the service cancelled something; the caller has checked the step's own context
	}
	if _, tooSlow := errors.AsType[*timeLimitError](err); tooSlow {
		return true // it may have waited for a lock
	}
	host, status := c.last()
	switch status {
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return true
	}
	return isNetworkError(err) || host != "" && errors.Is(err, io.ErrUnexpectedEOF) // a truncated response
}

// isNetworkError reports whether err is a timeout, a failed DNS lookup or a failed connection.
func isNetworkError(err error) bool {
	var network net.Error
	var operation *net.OpError
	var name *net.DNSError
	var request *url.Error
	return errors.As(err, &network) && network.Timeout() || errors.As(err, &operation) || errors.As(err, &name) ||
		errors.As(err, &request) && errors.Is(err, io.EOF)
}

// describe returns the text to log for a step's error. The text of a service's own error may
// contain anything, such as a URL with a customer number, so it is stored in the journal but never
// logged.
func (c *calls) describe(err error) string {
	host, status := c.last()
	switch {
	case pgerr.Of(err) != pgerr.Unknown || errors.Is(err, ErrStepBudget):
		return event.Fault(err).Value.String()
	case host != "":
		return lastCall(host, status)
	case isNetworkError(err):
		return "another system did not answer"
	}
	return ownError
}

const ownError = errortext.Withheld

func lastCall(host string, status int) string {
	if status == 0 {
		return host + " did not answer"
	}
	return fmt.Sprintf("%s answered %d", host, status)
}

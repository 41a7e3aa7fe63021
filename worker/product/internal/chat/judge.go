package chat

import (
	"context"
	"math/bits"
	"slices"
	"strings"
	"time"

	"github.com/kesita/platform/worker/product/internal/parts"
	"github.com/kesita/platform/worker/product/internal/wire"
	"github.com/kesita/platform/worker/product/summarise"
)

// The errors below set MayHaveActed only when the outcome is unknown. An answer that arrived and is useless may have been charged for too,
// but its outcome is known, so the task can be run again.

func useless(reason summarise.Reason) *summarise.Error {
	return &summarise.Error{Kind: summarise.ErrProviderNonsense, Reason: reason}
}

func refused(reason summarise.Reason) *summarise.Error {
	return &summarise.Error{Kind: summarise.ErrProviderRefused, Reason: reason}
}

func unavailable(reason summarise.Reason, pause time.Duration) *summarise.Error {
	return &summarise.Error{Kind: summarise.ErrProviderUnavailable, Reason: reason, Pause: pause}
}

// orSmaller lets the task go on within these limits, unless they are zero.
func orSmaller(failed *summarise.Error, limits summarise.Limits) *summarise.Error {
	failed.Smaller = limits
	return failed
}

// lost is the error of a request that got no complete answer.
func lost(ctx context.Context, sent bool) *summarise.Error {
	switch {
	case !sent:
		return unavailable(summarise.Unreachable, 0)
	case context.Cause(ctx) == context.DeadlineExceeded: //nolint:errorlint // the context's own value, never wrapped
		return &summarise.Error{Kind: summarise.ErrOutcomeUnknown, Reason: summarise.TimedOut, MayHaveActed: true}
	}
	return &summarise.Error{Kind: summarise.ErrOutcomeUnknown, Reason: summarise.ConnectionLost, MayHaveActed: true}
}

// judgeCompletion returns the summary in an answer, provided that the model has read the whole text and finished its answer.
func (c *Client) judgeCompletion(answer completion, request summarise.Request) (summarise.Receipt, error) {
	if !answer.hasChoice {
		return summarise.Receipt{}, useless(summarise.Incomplete)
	}
	sent, read := c.settings.measure(request), answer.promptTokens
	summary := withoutReasoning(answer.content, request.Text)
	switch {
	case answer.refusal != "":
		return summarise.Receipt{}, refused(summarise.ModelRefused)
	case answer.finishReason == "content_filter":
		return summarise.Receipt{}, refused(summarise.ContentFiltered)
	case shortened(answer, request.Text):
		return summarise.Receipt{}, orSmaller(useless(summarise.Shortened), sent.textWithin(read))
	case answer.finishReason == "length" && read >= minCounted && answer.completionTokens < sent.answer:
		// The answer ended before its limit, so the text has left too little of the server's context.
		return summarise.Receipt{}, orSmaller(useless(summarise.Truncated), sent.lessText())
	case answer.finishReason == "length":
		return summarise.Receipt{}, useless(summarise.Truncated)
	case answer.finishReason != "stop", summary == "", strings.ContainsRune(summary, 0):
		return summarise.Receipt{}, useless(summarise.Incomplete)
	}
	return summarise.Receipt{ID: label(answer.id), Model: label(answer.model, c.settings.Model), Summary: strings.ToValidUTF8(summary, "\uFFFD")}, nil
}

// minCounted is the least number of tokens that is taken for the count of a whole request. No server has so small a context, so a lower
// number means that it does not count, or leaves out what it had cached.
const minCounted = 128

// shortened reports whether the server has read less than it was sent. Ollama cuts a request down to its context, or to half of it, and
// only the number of tokens that it reports shows that.
func shortened(answer completion, text string) bool {
	read := answer.promptTokens
	if read < minCounted {
		return false
	}
	if read < parts.LeastTokens(text) {
		return true
	}
	// A smaller loss is within the error of that estimate. But contexts are powers of two, and a cut leaves such a number of tokens, give
	// or take the few that Ollama keeps apart. Other servers refuse instead of cutting, so they are exempt if they say who they are.
	const smallestContext = 1024
	size := 1 << (bits.Len(uint(read+1)) - 1)
	return size >= smallestContext && read <= size+2 && read < parts.Tokens(text) && (answer.fingerprint == "fp_ollama" || answer.fingerprint == "")
}

// label returns the first value that can be stored. A summary that was paid for is not discarded for want of an identifier.
func label(values ...string) string {
	if i := slices.IndexFunc(values, wire.IsLabel); i >= 0 {
		return strings.ToValidUTF8(values[i], "?")
	}
	return "unknown"
}

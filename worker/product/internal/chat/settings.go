package chat

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/kesita/platform/worker/product/contract"
	"github.com/kesita/platform/worker/product/summarise"
)

// leastRoom is the least number of tokens that a request must have left for the document.
const leastRoom = 256

// Settings configure a Client. The worker's settings hold their defaults.
type Settings struct {
	// URL is the API's base URL, such as https://api.openai.com/v1, or the whole URL of its chat completions. With Azure OpenAI it may also
	// be the endpoint of the resource.
	URL string
	// Key is sent as a bearer token, or to Azure OpenAI as the header api-key. It may be empty.
	Key string
	// Model names the model, or Azure's deployment.
	Model string
	// APIVersion is Azure OpenAI's api-version, and empty for other providers.
	APIVersion string
	// Prompt replaces DefaultPrompt. The number of sentences is appended to it.
	Prompt string
	// ContextTokens is the size of the model's context, for request and answer together.
	ContextTokens int
	// AcceptSecondCharge allows one more request after one whose outcome is unknown.
	AcceptSecondCharge bool
	// Concurrency bounds the requests that one client has open.
	Concurrency int
	// Timeout bounds one request. Grace is how long a request may go on after its caller was cancelled.
	Timeout, Grace time.Duration
	// The pause between two attempts grows from FirstPause to LongestPause. No attempt begins later than Patience after the first.
	FirstPause, LongestPause, Patience time.Duration
}

// Validate returns an error with one line for each fault. The lines name the worker's variables.
func (s Settings) Validate() error {
	var faults []error
	if s.Model == "" {
		faults = append(faults, errors.New("PROVIDER_MODEL is not set; PROVIDER_API=openai needs the name of a model, or of an Azure deployment"))
	}
	if strings.ContainsFunc(s.Key, func(r rune) bool { return r <= ' ' || r > '~' }) {
		faults = append(faults, errors.New("PROVIDER_KEY contains a space or a character that cannot be sent in a header"))
	}
	if room := s.room(summarise.Request{MaxSentences: contract.MaxSentences}); room < leastRoom {
		faults = append(faults, fmt.Errorf("PROVIDER_PROMPT leaves fewer than %d tokens of PROVIDER_CONTEXT_TOKENS for the document", leastRoom))
	}
	return errors.Join(faults...)
}

package chat

import (
	"bytes"
	"context"
	"encoding/json"
	"mime"
	"net/http"
	"net/url"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/kesita/platform/worker/product/summarise"
)

// This file holds the format of the one call that the client makes. OpenAI's own library takes longer to compile than the standard
// library and all of Kesita together.

// parameters are the body of a request. Not every compatible server knows the API's optional ones.
type parameters struct {
	Model               string    `json:"model"`
	Messages            []message `json:"messages"`
	MaxTokens           int       `json:"max_tokens,omitempty"`
	MaxCompletionTokens int       `json:"max_completion_tokens,omitempty"`
}

type message struct {
	Role    string `json:"role"`
	Content string `json:"content"`
}

// newRequest returns the authorised HTTP request for a summary.
func (s Settings) newRequest(ctx context.Context, request summarise.Request, renamedLimit bool) (*http.Request, error) {
	params := parameters{Model: s.Model, Messages: []message{{"system", s.instruction(request)}, {"user", request.Text}}}
	if limit := s.measure(request).answer; renamedLimit {
		params.MaxCompletionTokens = limit
	} else {
		params.MaxTokens = limit
	}
	var body bytes.Buffer
	encoder := json.NewEncoder(&body)
	encoder.SetEscapeHTML(false) // a text with markup would grow towards a proxy's limit
	if err := encoder.Encode(params); err != nil {
		return nil, err
	}
	endpoint, err := s.endpoint()
	if err != nil {
		return nil, err
	}
	post, err := http.NewRequestWithContext(ctx, http.MethodPost, endpoint, &body)
	if err != nil {
		return nil, err
	}
	post.Header.Set("Content-Type", "application/json")
	post.Header.Set("Accept", "application/json")
	post.Header.Set("User-Agent", "kesita-product") // some gateways block Go's default
	switch {
	case s.APIVersion != "":
		post.Header.Set("Api-Key", s.Key)
	case s.Key != "":
		post.Header.Set("Authorization", "Bearer "+s.Key)
	}
	return post, nil
}

// endpoint returns the URL of the chat completions.
func (s Settings) endpoint() (string, error) {
	const completions = "/chat/completions"
	address, err := url.Parse(s.URL)
	if err != nil {
		return "", err
	}
	path := strings.TrimSuffix(strings.TrimRight(address.Path, "/"), completions)
	switch {
	case s.APIVersion != "" && (path == "" || path == "/openai"):
		path = "/openai/deployments/" + s.Model
	case path == "":
		path = "/v1"
	}
	base := &url.URL{Scheme: address.Scheme, User: address.User, Host: address.Host}
	endpoint := base.ResolveReference(&url.URL{Path: path + completions})
	if s.APIVersion != "" {
		endpoint.RawQuery = url.Values{"api-version": {s.APIVersion}}.Encode()
	}
	return endpoint.String(), nil
}

// completion is what the client uses of a successful answer.
type completion struct {
	id, model string
	// fingerprint is deprecated by OpenAI, but it is how Ollama names itself.
	fingerprint                    string
	promptTokens, completionTokens int
	// hasChoice is false if the answer has no choices. The fields below are those of the first.
	hasChoice                      bool
	content, refusal, finishReason string
}

// readCompletion reports false unless the body is a JSON object. It converts a field of another type than OpenAI's, such as a numeric
// ID, because the answer may have been paid for.
func readCompletion(header http.Header, body []byte) (completion, bool) {
	mediaType, _, _ := mime.ParseMediaType(header.Get("Content-Type")) // a faulty parameter does not matter
	if !strings.Contains(mediaType, "application/json") && !strings.HasSuffix(mediaType, "+json") {
		return completion{}, false
	}
	var value json.RawMessage
	if json.NewDecoder(bytes.NewReader(body)).Decode(&value) != nil {
		return completion{}, false
	}
	answer := gjson.ParseBytes(value)
	choice := answer.Get("choices.0")
	return completion{
		id:               answer.Get("id").String(),
		model:            answer.Get("model").String(),
		fingerprint:      answer.Get("system_fingerprint").String(),
		promptTokens:     int(answer.Get("usage.prompt_tokens").Int()),
		completionTokens: int(answer.Get("usage.completion_tokens").Int()),
		hasChoice:        choice.Exists(),
		content:          choice.Get("message.content").String(),
		refusal:          choice.Get("message.refusal").String(),
		finishReason:     choice.Get("finish_reason").String(),
	}, answer.IsObject()
}

package chat_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/worker/product/internal/chat"
	"github.com/kesita/platform/worker/product/internal/chat/chattest"
	"github.com/kesita/platform/worker/product/summarise"
)

// longRequest has about 2,000 tokens, which are estimated as 2,800.
func longRequest() summarise.Request {
	r := request()
	r.Text = strings.Repeat("The pilot boards each tanker at the outer buoy. ", 168)
	return r
}

func saying(status int, message string, headers ...string) http.HandlerFunc {
	return chattest.Raw(status, fmt.Sprintf(`{"error":{"message":%q,"type":"error","code":null}}`, message), headers...)
}

func TestTooLongAndBusyAreKnownOutcomesOnEveryServer(t *testing.T) {
	t.Parallel()
	const azureRate = "Requests to the ChatCompletions_Create Operation have exceeded token rate limit of your current OpenAI S0 pricing tier."
	for name, c := range map[string]struct {
		answer         http.HandlerFunc
		reason         summarise.Reason
		smaller, later bool
	}{
		"OpenAIContext":      {chattest.Error(400, "context_length_exceeded"), summarise.ContextExceeded, true, false},
		"OpenAIWindow":       {saying(400, "Your input exceeds the context window of this model."), summarise.ContextExceeded, true, false},
		"OpenAIAnswerLimit":  {saying(400, "max_tokens is too large: 1100. This model supports at most 512 completion tokens"), summarise.ContextExceeded, true, false},
		"OpenAITokensPerMin": {saying(429, "Request too large for m on tokens per min (TPM): Limit 2000, Requested 2100."), summarise.OverRateLimit, true, false},
		"OpenAIRateLimit":    {saying(429, "Rate limit reached for m on tokens per min (TPM): Limit 9000, Used 8000, Requested 2100."), summarise.Busy, false, true},
		"AzureRateLimit":     {saying(429, azureRate, "Retry-After: 6"), summarise.Busy, false, true},
		"AzureNamesItsLimit": {saying(429, azureRate, "Retry-After: 60", "X-Ratelimit-Limit-Tokens: 2000"), summarise.OverRateLimit, true, false},
		"AzureSaysADay":      {saying(429, azureRate, "Retry-After: 86400"), summarise.Busy, true, false},
		"LlamaOneRequest":    {saying(400, "request (2100 tokens) exceeds the available context size (2048 tokens)"), summarise.ContextExceeded, true, false},
		"LlamaOlder":         {saying(500, "input is larger than the max context size. skipping"), summarise.ContextExceeded, true, false},
		"LlamaSharedContext": {saying(500, "Context size has been exceeded."), summarise.ContextFull, true, true},
		"LlamaLoading":       {saying(503, "Loading model"), summarise.Busy, false, true},
		"LlamaAnswerCutOff":  {chattest.Counted("b9222", 2040, "length", "The pil"), summarise.Truncated, true, false},
		"OllamaContext":      {saying(500, "the input length exceeds the context length"), summarise.ContextExceeded, true, false},
		"OllamaQueue":        {chattest.Raw(503, `{"error":"server busy, please try again.  maximum pending requests exceeded"}`), summarise.Busy, false, true},
		"OllamaReadsAPart":   {chattest.Counted("", 700, "stop", "A buoy."), summarise.Shortened, true, false},
		"OllamaLosesALittle": {chattest.Counted("fp_ollama", 2048, "stop", "A buoy."), summarise.Shortened, true, false},
		"VLLMContext":        {chattest.Raw(400, `{"object":"error","message":"This model's maximum context length is 2048 tokens."}`), summarise.ContextExceeded, true, false},
		"VLLMPrompt":         {saying(500, "The decoder prompt (length 2100) is longer than the maximum model length of 2048."), summarise.ContextExceeded, true, false},
		"VLLMUnavailable":    {chattest.Raw(503, `{"object":"error","message":"The request queue is full."}`), summarise.Busy, false, true},
		"ProxyBodyLimit":     {chattest.Raw(413, "<html>Request Entity Too Large</html>"), summarise.TooLarge, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			failed := failure(t, settings(chattest.Start(t, chattest.InTurn(c.answer)).URL), longRequest())
			require.Equal(t, c.reason, failed.Reason)
			require.NotEmpty(t, failed.Reason.Advice())
			require.False(t, failed.MayHaveActed)
			require.Equal(t, c.smaller, failed.Smaller != summarise.Limits{}, "smaller")
			require.Equal(t, c.later, failed.Pause > 0, "later")
		})
	}
}

func TestARequestThatAzureKeepsRefusingBecomesSmaller(t *testing.T) {
	t.Parallel()
	server := chattest.Start(t, chattest.InTurn(saying(429, "Your requests have exceeded token rate limit of your tier.", "Retry-After: 60")))
	r := longRequest()
	r.Waited = 2 * time.Minute
	failed := failure(t, settings(server.URL), r)
	require.Positive(t, failed.Smaller.Text)
	require.Equal(t, time.Minute, failed.Pause)
}

func TestASmallRequestOnlyWaitsForASharedContext(t *testing.T) {
	t.Parallel()
	failed := failure(t, settings(chattest.Start(t, chattest.InTurn(saying(500, "Context size has been exceeded."))).URL), request())
	require.Zero(t, failed.Smaller)
	require.Positive(t, failed.Pause)
}

func TestLearnedLimitsHoldUntilTheOperatorChangesTheContext(t *testing.T) {
	t.Parallel()
	s, r := settings("http://127.0.0.1"), request()
	r.Limits = summarise.Limits{Context: s.ContextTokens, Text: 500}
	require.Equal(t, 500, chat.New(&http.Client{}, s).Room(r))
	s.ContextTokens *= 2
	require.Greater(t, chat.New(&http.Client{}, s).Room(r), 5000)
}

func TestAnAnswerToTheWholeTextIsNotTakenForAShortenedOne(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		text, fingerprint string
		read              int
	}{
		"Prose":        {longRequest().Text, "fp_ollama", 1750},
		"ExactlyRound": {longRequest().Text, "fp_3aa7262c27", 2048},
		"NotCounted":   {longRequest().Text, "", 0},
		"Rules":        {strings.Repeat("Total"+strings.Repeat("-", 60)+"\n", 40), "", 200},
		"Chinese":      {strings.Repeat("引航员在外锚地登船。", 100), "", 600},
	} {
		r := request()
		r.Text = c.text
		_, err := ask(t, settings(chattest.Start(t, chattest.InTurn(chattest.Counted(c.fingerprint, c.read, "stop", "Pilots board."))).URL), r)
		require.NoError(t, err, name)
	}
}

func TestTheAnswerHasALimitThatFitsTheContext(t *testing.T) {
	t.Parallel()
	for _, context := range []int{4096, 128_000, 10_000_000} {
		server := chattest.Start(t, chattest.InTurn(chattest.Summary("Pilots board.")))
		s := settings(server.URL)
		s.ContextTokens = context
		_, err := ask(t, s, longRequest())
		require.NoError(t, err)
		sent := server.Requests()[0]
		require.GreaterOrEqual(t, sent.MaxTokens, 1024, context)
		require.LessOrEqual(t, sent.MaxTokens, min(context-sent.Tokens(), 32768), context)
		require.Zero(t, sent.MaxCompletionTokens, "OpenAI refuses both together")
	}
}

func TestAModelThatRefusesMaxTokensGetsTheLimitUnderItsNewerName(t *testing.T) {
	t.Parallel()
	server := chattest.Start(t, func(r chattest.Request) http.HandlerFunc {
		if r.MaxTokens > 0 {
			return saying(400, "Unsupported parameter: 'max_tokens' is not supported with this model. Use 'max_completion_tokens' instead.")
		}
		return chattest.Summary("Pilots board.")
	})
	client := chat.New(server.Client(), settings(server.URL))
	for range 2 {
		_, err := client.Summarise(t.Context(), request())
		require.NoError(t, err)
	}
	require.Len(t, server.Requests(), 3, "the refusal is remembered")
	require.Positive(t, server.Requests()[2].MaxCompletionTokens)
}

func TestReasoningIsNoPartOfTheSummary(t *testing.T) {
	t.Parallel()
	const want = "Pilots board."
	for _, answer := range []string{
		"They ask for one line.\n</think>\n\n" + want,
		"Hm.</think>" + want,
		"<think>Hm.</think><think>Again.</think>" + want,
		want + "\n<thinking>Was that right?</thinking>",
		"[THINK]Hm.[/THINK]" + want,
		"◁think▷Hm.◁/think▷" + want,
		"<think>Hm.</think>\n<answer>" + want + "</answer>",
		"<|channel|>analysis<|message|>Hm.<|end|><|start|>assistant<|channel|>final<|message|>" + want,
		"analysisHm.assistantfinal" + want,
	} {
		receipt, err := ask(t, settings(chattest.Start(t, chattest.InTurn(chattest.Summary(answer))).URL), request())
		require.NoError(t, err, answer)
		require.Equal(t, want, receipt.Summary, answer)
	}

	for _, answer := range []string{"Hm.</think>", "[THINK]Hm.", "Well. <think>Hm."} {
		failed := failure(t, settings(chattest.Start(t, chattest.InTurn(chattest.Summary(answer))).URL), request())
		require.Contains(t, failed.Reason.Advice(), "PROVIDER_MODEL", answer)
	}
}

func TestASummaryMayQuoteTheMarksOfReasoningFromItsText(t *testing.T) {
	t.Parallel()
	const want = "Models write <think> and </think> around their notes."
	r := request()
	r.Text = "A model's notes begin with <think> and end with </think>."
	for _, answer := range []string{want, "Hm.\n</think>\n" + want, "<think>Hm.</think>" + want} {
		receipt, err := ask(t, settings(chattest.Start(t, chattest.InTurn(chattest.Summary(answer))).URL), r)
		require.NoError(t, err, answer)
		require.Equal(t, want, receipt.Summary, answer)
	}
}

// An answer may have been paid for, so a field of another type than OpenAI's does not discard it.
func TestAnswer_MayHaveFieldsOfOtherTypes(t *testing.T) {
	t.Parallel()
	const choices = `"choices":[{"message":{"content":"Pilots board.","refusal":null},"finish_reason":"stop"}]`
	answer := func(fields string) chat.Settings {
		return settings(chattest.Start(t, chattest.InTurn(chattest.Raw(200, "{"+fields+","+choices+"}"))).URL)
	}
	receipt, err := ask(t, answer(`"id":17,"model":null,"created":"today","usage":[]`), longRequest())
	require.NoError(t, err)
	require.Equal(t, summarise.Receipt{ID: "17", Model: chattest.Model, Summary: "Pilots board."}, receipt)

	for _, read := range []string{`700.0`, `"700"`} {
		failed := failure(t, answer(`"usage":{"prompt_tokens":`+read+`}`), longRequest())
		require.Equal(t, summarise.Shortened, failed.Reason, read)
	}
}

func TestAnswer_NeedsAMediaTypeOfJSON(t *testing.T) {
	t.Parallel()
	const body = `{"choices":[{"message":{"content":"Pilots board."},"finish_reason":"stop"}]}`
	answer := func(mediaType string) chat.Settings {
		return settings(chattest.Start(t, chattest.InTurn(chattest.Raw(200, body, "Content-Type: "+mediaType))).URL)
	}
	for _, mediaType := range []string{"application/json; charset=utf-8", "Application/JSON", "application/vnd.gateway+json"} {
		_, err := ask(t, answer(mediaType), request())
		require.NoError(t, err, mediaType)
	}
	require.Equal(t, summarise.Unreadable, failure(t, answer("text/html"), request()).Reason)
}

package chat_test

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/worker/product/internal/chat"
	"github.com/kesita/platform/worker/product/internal/chat/chattest"
	"github.com/kesita/platform/worker/product/summarise"
)

func settings(url string) chat.Settings {
	return chat.Settings{
		URL: url, Key: chattest.Key, Model: chattest.Model, ContextTokens: 4096, Concurrency: 2,
		Timeout: time.Minute, Grace: time.Minute, FirstPause: time.Second, LongestPause: 10 * time.Second, Patience: 15 * time.Minute,
	}
}

func request() summarise.Request {
	return summarise.Request{Text: "Ships wait outside.", MaxSentences: 2, BeforeSend: func(context.Context) error { return nil }}
}

func ask(t *testing.T, s chat.Settings, r summarise.Request) (summarise.Receipt, error) {
	t.Helper()
	require.NoError(t, s.Validate())
	return chat.New(&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}, s).Summarise(t.Context(), r)
}

func failure(t *testing.T, s chat.Settings, r summarise.Request) *summarise.Error {
	t.Helper()
	_, err := ask(t, s, r)
	var failed *summarise.Error
	require.ErrorAs(t, err, &failed)
	require.NotContains(t, err.Error(), chattest.Key)
	return failed
}

func TestTheURLMayBeWrittenAsEachProviderShowsIt(t *testing.T) {
	t.Parallel()
	server := chattest.Start(t, chattest.InTurn(chattest.Summary("Ships wait.")))
	for path, version := range map[string]string{
		"": "", "/v1": "", "/v1/": "", "/v1/chat/completions": "",
		"/": chattest.APIVersion, "/openai/deployments/summariser": chattest.APIVersion,
		"/openai/deployments/summariser/chat/completions": chattest.APIVersion,
	} {
		s := settings(server.URL + path)
		s.APIVersion = version
		receipt, err := ask(t, s, request())
		require.NoError(t, err, path)
		require.Equal(t, summarise.Receipt{ID: "chatcmpl-1", Model: "summariser-2026", Summary: "Ships wait."}, receipt, path)
	}
}

func TestARequestHoldsThePromptAndTheText(t *testing.T) {
	t.Parallel()
	server := chattest.Start(t, chattest.InTurn(chattest.Summary("<think>Hm.</think>\n\nShips wait.")))
	s := settings(server.URL)
	s.Prompt = "Write for pilots."
	receipt, err := ask(t, s, request())
	require.NoError(t, err)
	require.Equal(t, "Ships wait.", receipt.Summary, "a model's reasoning is no part of the summary")
	sent := server.Requests()[0]
	require.Equal(t, "Write for pilots.\n\nThe largest number of sentences in the summary is 2.", sent.System)
	require.Equal(t, "Ships wait outside.", sent.User)
	require.Empty(t, sent.Header.Get("Idempotency-Key"), "with this header a worker could be taken over in the middle of the request")
}

func TestEachAnswerIsJudgedAfterOneRequest(t *testing.T) {
	t.Parallel()
	refused, useless, unknown, busy := summarise.ErrProviderRefused, summarise.ErrProviderNonsense, summarise.ErrOutcomeUnknown, summarise.ErrProviderUnavailable
	for name, c := range map[string]struct {
		answer http.HandlerFunc
		kind   error
		reason summarise.Reason
	}{
		"RateLimit":          {chattest.Error(429, "rate_limit_exceeded"), busy, summarise.Busy},
		"Overloaded":         {chattest.Error(503, "overloaded"), busy, summarise.Busy},
		"NoCredit":           {chattest.Error(429, "insufficient_quota"), refused, summarise.QuotaExceeded},
		"WrongKey":           {chattest.Error(401, "invalid_api_key"), refused, summarise.Unauthorised},
		"UnknownModel":       {chattest.Error(404, "model_not_found"), refused, summarise.NotFound},
		"BadRequest":         {chattest.Raw(400, `{"error":"a string, not an object"}`), refused, summarise.BadRequest},
		"ContextExceeded":    {chattest.Error(400, "context_length_exceeded"), refused, summarise.ContextExceeded},
		"NumericCode":        {chattest.Raw(400, `{"error":{"code":400,"type":"exceed_context_size_error"}}`), refused, summarise.ContextExceeded},
		"FilteredRequest":    {chattest.Error(400, "content_filter"), refused, summarise.ContentFiltered},
		"FilteredAnswer":     {chattest.Choice("content_filter", `"content":"Ships"`), refused, summarise.ContentFiltered},
		"ModelRefuses":       {chattest.Choice("stop", `"content":null,"refusal":"I cannot."`), refused, summarise.ModelRefused},
		"Redirect":           {chattest.Raw(307, "", "Location: /v1/chat/completions"), refused, summarise.UnexpectedStatus},
		"Truncated":          {chattest.Choice("length", `"content":"Ships wa"`), useless, summarise.Truncated},
		"Aborted":            {chattest.Choice("abort", `"content":"Ships wa"`), useless, summarise.Incomplete},
		"ToolCall":           {chattest.Choice("tool_calls", `"content":null`), useless, summarise.Incomplete},
		"Empty":              {chattest.Summary(" "), useless, summarise.Incomplete},
		"OnlyReasoning":      {chattest.Summary("<think>Hm."), useless, summarise.Incomplete},
		"NUL":                {chattest.Choice("stop", `"content":"a\u0000b"`), useless, summarise.Incomplete},
		"NoChoices":          {chattest.Raw(200, `{"choices":[]}`), useless, summarise.Incomplete},
		"WebPage":            {chattest.Raw(200, "<html>Sign in</html>"), useless, summarise.Unreadable},
		"BrokenJSON":         {chattest.Raw(200, `{"choices":[`), useless, summarise.Unreadable},
		"Huge":               {chattest.Summary(strings.Repeat("a", 5<<20)), useless, summarise.TooLong},
		"ServerError":        {chattest.Error(500, "server_error"), unknown, summarise.ServerError},
		"GatewayTimeout":     {chattest.Raw(504, "timeout"), unknown, summarise.ServerError},
		"GatewayUnavailable": {chattest.Raw(503, "upstream reset"), unknown, summarise.ServerError},
		"RequestTimeout":     {chattest.Error(408, "timeout"), unknown, summarise.InProgress},
		"CutOff":             {chattest.Cut, unknown, summarise.ConnectionLost},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := chattest.Start(t, chattest.InTurn(c.answer))
			failed := failure(t, settings(server.URL), request())
			require.ErrorIs(t, failed, c.kind)
			require.Equal(t, c.reason, failed.Reason)
			require.NotEmpty(t, failed.Reason.Advice())
			require.Equal(t, c.kind == unknown, failed.MayHaveActed) //nolint:errorlint // the table's own value
			require.Equal(t, c.kind == busy, failed.Pause > 0)       //nolint:errorlint // the table's own value
			require.Len(t, server.Requests(), 1, "only the caller sends again")
		})
	}
}

func TestAPauseIsAtLeastWhatTheProviderAsksFor(t *testing.T) {
	t.Parallel()
	for header, pause := range map[string]time.Duration{"Retry-After: 90": 90 * time.Second, "Retry-After-Ms: 62500": 62500 * time.Millisecond, "Retry-After: 86400": 0} {
		server := chattest.Start(t, chattest.InTurn(chattest.Error(429, "rate_limit_exceeded", header)))
		require.Equal(t, pause, failure(t, settings(server.URL), request()).Pause, header)
	}
}

func TestAProviderThatCannotBeReachedIsTriedUntilThePatienceEnds(t *testing.T) {
	t.Parallel()
	server := chattest.Start(t, nil)
	server.Close()
	r := request()
	failed := failure(t, settings(server.URL), r)
	require.False(t, failed.MayHaveActed)
	require.Positive(t, failed.Pause)
	r.Waited = 15 * time.Minute
	require.Zero(t, failure(t, settings(server.URL), r).Pause)
}

func TestAnUnknownOutcomeIsRepeatedOnlyOnceAndOnlyWithPermission(t *testing.T) {
	t.Parallel()
	server := chattest.Start(t, chattest.InTurn(chattest.Cut))
	s, second := settings(server.URL), request()
	second.Unresolved = true
	require.Equal(t, summarise.NoAnswer, failure(t, s, second).Reason)
	require.Empty(t, server.Requests())

	s.AcceptSecondCharge = true
	require.Positive(t, failure(t, s, request()).Pause, "the first request may be repeated")
	require.Zero(t, failure(t, s, second).Pause, "the second may not")
	require.Len(t, server.Requests(), 2)
}

func TestSilenceIsAnUnknownOutcome(t *testing.T) {
	t.Parallel()
	s := settings(chattest.Start(t, chattest.InTurn(chattest.Silence)).URL)
	s.Timeout = 2 * time.Second
	failed := failure(t, s, request())
	require.ErrorIs(t, failed, summarise.ErrOutcomeUnknown)
	require.Equal(t, summarise.TimedOut, failed.Reason)
}

func TestAnOpenRequestGetsItsAnswerWhileTheWorkerStops(t *testing.T) {
	t.Parallel()
	ctx, stop := context.WithCancel(t.Context())
	server := chattest.Start(t, func(chattest.Request) http.HandlerFunc { stop(); return chattest.Summary("Ships wait.") })
	receipt, err := chat.New(server.Client(), settings(server.URL)).Summarise(ctx, request())
	require.NoError(t, err)
	require.Equal(t, "Ships wait.", receipt.Summary)
}

func TestEachFaultOfTheSettingsNamesItsVariable(t *testing.T) {
	t.Parallel()
	s := settings("https://example.org/v1")
	s.Model, s.Key, s.Prompt = "", "my secret", strings.Repeat("Be brief. ", 1000)
	for _, variable := range []string{"PROVIDER_MODEL", "PROVIDER_KEY contains", "PROVIDER_PROMPT"} {
		require.ErrorContains(t, s.Validate(), variable)
	}
	require.NotContains(t, s.Validate().Error(), "secret")
}

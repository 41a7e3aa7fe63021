package server

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func call(t *testing.T, method, url string) string {
	t.Helper()
	text, err := send(t.Context(), method, url)
	require.NoError(t, err)
	return text
}

func send(ctx context.Context, method, url string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, method, url, nil)
	if err != nil {
		return "", err
	}
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		return "", errors.New(response.Status)
	}
	body, err := io.ReadAll(response.Body)
	return string(body), err
}

func TestAnswersAreKeptBackUntilTheHoldIsOff(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(folder, "a b.txt"), []byte("text"), 0o600))
	server := start(t, "-documents", folder, "-journal", filepath.Join(t.TempDir(), "journal"))
	call(t, http.MethodPost, server.url+PathHold)

	answers := make(chan string, 2)
	go func() { answers <- http.StatusText(server.ask(t.Context(), "k")) }()
	require.Eventually(t, func() bool { return call(t, http.MethodGet, server.url+PathJournal) != "" }, waitLimit, waitTick)
	go func() {
		text, err := send(t.Context(), http.MethodGet, server.url+PathDocuments+"a%20b.txt")
		if err != nil {
			text = err.Error()
		}
		answers <- text
	}()
	require.Never(t, func() bool { return len(answers) > 0 }, 20*waitTick, waitTick)

	call(t, http.MethodDelete, server.url+PathHold)
	require.ElementsMatch(t, []string{"OK", "text"}, []string{<-answers, <-answers})
}

func TestAProviderThatEndsKeepsNothingBack(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "journal")
	server := start(t, "-journal", file)
	call(t, http.MethodPost, server.url+PathHold)
	status := make(chan int)
	go func() { status <- server.ask(t.Context(), "k") }()
	require.Eventually(t, func() bool { line, err := os.ReadFile(file); return err == nil && len(line) > 0 }, waitLimit, waitTick)
	server.stop()
	require.Equal(t, http.StatusOK, <-status)
	require.Zero(t, <-server.code)
}

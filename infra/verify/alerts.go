package verify

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Alert identifies an alert of the installation that is being tested.
type Alert struct {
	// Name is that of the rule, such as KesitaExecutorWatchdog. On Azure it begins with the
	// installation's name, as in shop-staging-executor-watchdog.
	Name string
	// Namespace and Host are the values of the labels namespace and host. Host is the pod whose
	// worker the test has ended. Both are empty on Azure.
	Namespace, Host string
}

// AlertSource reports whether an alert is firing. It must not take an alert of another installation
// for this one. [Staging] calls it once at the start, where an error fails the test. After the loss
// of a worker, it calls it every five seconds until it returns true.
type AlertSource func(ctx context.Context, alert Alert) (firing bool, err error)

// Prometheus asks the query API of the Prometheus at a URL, which may have a path, and a user and
// password for basic authentication.
func Prometheus(address string) AlertSource {
	return func(ctx context.Context, alert Alert) (bool, error) {
		if alert.Namespace == "" {
			return false, errors.New("on Azure the alerts are in Azure Monitor: use verify.Command instead of verify.Prometheus")
		}
		// The parser's error would show the password.
		server, err := url.Parse(address)
		if err != nil || server.Host == "" {
			return false, errors.New("verify.Prometheus needs a URL such as http://prometheus.example.com:9090")
		}
		query := fmt.Sprintf(`ALERTS{alertstate="firing", alertname=%q, namespace=%q, host=%q}`, alert.Name, alert.Namespace, alert.Host)
		firing, err := hasSeries(ctx, server, query)
		if err != nil {
			return false, fmt.Errorf("ask Prometheus at %s: %w", server.Host, err)
		}
		return firing, nil
	}
}

// hasSeries reports whether an instant query has a result.
func hasSeries(ctx context.Context, server *url.URL, query string) (bool, error) {
	endpoint, parameters := server.JoinPath("api/v1/query"), server.Query()
	parameters.Set("query", query)
	endpoint.RawQuery = parameters.Encode()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, endpoint.String(), nil)
	if err != nil {
		return false, err
	}
	response, err := new(http.Client).Do(request)
	if err != nil {
		return false, err
	}
	defer func() { _ = response.Body.Close() }()
	var answer struct {
		Status string
		Data   struct{ Result []json.RawMessage }
	}
	if json.NewDecoder(response.Body).Decode(&answer) != nil || answer.Status != "success" {
		return false, fmt.Errorf("the answer (%s) is not the result of a query", response.Status)
	}
	return len(answer.Data.Result) > 0, nil
}

var word = regexp.MustCompile(`[\w-]+`)

// Command runs a program that prints the firing alerts, one on each line. The alert is firing if a
// line has its name and, on Kubernetes, its namespace and host. If the program asks your paging
// service, the test covers the alert's delivery too.
func Command(program string, args ...string) AlertSource {
	return func(ctx context.Context, alert Alert) (bool, error) {
		var problems strings.Builder
		command := exec.CommandContext(ctx, program, args...)
		command.Stderr, command.WaitDelay = &problems, time.Second
		out, err := command.Output()
		if err != nil {
			return false, fmt.Errorf("run %s: %w: %s", program, err, &problems)
		}
		for line := range strings.Lines(string(out)) {
			words := word.FindAllString(line, -1)
			has := func(value string) bool { return value == "" || slices.Contains(words, value) }
			if has(alert.Name) && has(alert.Namespace) && has(alert.Host) {
				return true, nil
			}
		}
		return false, nil
	}
}

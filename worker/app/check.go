package app

import (
	"errors"
	"io/fs"
	"net"
	"net/url"
	"os"
	"path"
	"strconv"
	"strings"

	"github.com/google/uuid"

	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/internal/dburl"
)

// The values that TIMING accepts. With a factor below leastFactor, a lease renewal would have less
// time than a busy machine may take to schedule it.
const (
	profileProduction = "production"
	profileDemo       = "demo"
	demoFactor        = 0.1
	leastFactor       = 0.05
	greatestFactor    = 20
)

var (
	errProfile = errors.New("unknown profile")
	errFactor  = errors.New("factor out of bounds")
)

func parseTiming(text string) (any, error) {
	production := timing.Production()
	switch text {
	case profileProduction:
		return production, nil
	case profileDemo:
		return production.Scale(demoFactor), nil
	}
	factor, err := strconv.ParseFloat(text, 64)
	if err != nil {
		return nil, errProfile
	}
	if !(factor >= leastFactor && factor <= greatestFactor) { // also refuses NaN
		return nil, errFactor
	}
	return production.Scale(factor), nil
}

// checkStep is the check tag of a duration that must be shorter than the budget of a step.
const checkStep = "step"

// format describes one value of the check tag for strings. check returns the problem, or "" if
// there is none. It never quotes the text, which may contain a password.
type format struct {
	accepts string
	check   func(text string) string
}

func formats() map[string]format {
	return map[string]format{
		"database": {"postgres://LOGIN:PASSWORD@HOST:5432/DATABASE?sslmode=verify-full", checkDatabase},
		"http":     {"http://HOST:PORT or https://HOST", checkHTTP},
		"location": {"an absolute path or a URL", checkLocation},
		"address":  {"host:port or :port", checkAddress},
		"identity": {"the client ID of a managed identity, a UUID", checkIdentity},
	}
}

const hasLineBreak = "contains a line break"

func checkLocation(text string) string {
	parsed, err := url.Parse(text)
	switch {
	case strings.ContainsAny(text, "\r\n"):
		return hasLineBreak
	case err != nil:
		return "is not a URL; in a password, percent-encode every character but letters and digits"
	case parsed.Scheme == "" && !path.IsAbs(parsed.Path):
		return "is neither an absolute path nor a URL"
	}
	return ""
}

func checkHTTP(text string) string {
	parsed, err := url.Parse(text)
	switch {
	case err != nil:
		return checkLocation(text)
	case parsed.Scheme != "http" && parsed.Scheme != "https" || parsed.Host == "":
		return "is not an http or https URL with a host"
	case parsed.RawQuery != "" || parsed.Fragment != "":
		return "has a query or a fragment"
	}
	return ""
}

// CheckDatabase returns nil if a worker would accept the connection string. It does not connect.
// The string must name a database. Unless the host is a loopback address or a Unix socket, it must
// use sslmode=verify-full, or verify-ca with a private authority.
//
// The error matches coordination.ErrConfiguration, and never quotes the string. If the only problem
// is that the server's certificate would not be verified, it also matches lease.ErrPlaintext.
func CheckDatabase(connection string) error {
	problem := checkDatabase(connection)
	faults := SettingFaults{faultOf("the database URL", problem, "")}
	switch problem {
	case "":
		return nil
	case unverified:
		return transportFault{faults}
	}
	return faults
}

const unverified = "would cross a network without verifying the server's certificate; use sslmode=verify-full"

type transportFault struct{ error }

func (f transportFault) Unwrap() []error { return []error{f.error, lease.ErrPlaintext} }

func checkDatabase(connection string) string {
	if scheme, rest, _ := strings.Cut(strings.TrimSpace(connection), "://"); scheme == "postgres" || scheme == "postgresql" {
		// The driver ends the password at the first @. It would look up the rest as a host, and
		// print it in its error.
		authority, _, _ := strings.Cut(rest, "/")
		if before, _, _ := strings.Cut(authority, "?"); strings.Count(before, "@") > 1 {
			return "has an @ in its login or password, which must be written as %40"
		}
		if dburl.Ambiguous(connection) {
			return "has an @ or a / in its login or password, which must be written as %40 or %2F"
		}
		if strings.ContainsAny(connection, "\r\n") {
			return hasLineBreak
		}
	}
	config, err := dburl.Parse(connection)
	var file *fs.PathError
	switch {
	case errors.As(err, &file):
		return unreadable(file.Path)
	case err != nil:
		return "is not a PostgreSQL connection string; in a password, percent-encode every character but letters and digits"
	case config.Database == "":
		return "names no database"
	case lease.CheckTransport(config) != nil:
		return unverified
	}
	return ""
}

// unreadableOf begins the problem of a connection string whose fault lies in another variable, whose name follows.
const unreadableOf = "cannot be used because of "

// unreadable returns the problem of a connection string for which the driver could not read a file.
func unreadable(path string) string {
	for _, name := range []string{"PGSSLROOTCERT", "PGSSLCERT", "PGSSLKEY", "PGPASSFILE", "PGSERVICEFILE"} {
		if os.Getenv(name) == path { // the driver reads the environment of the process
			return unreadableOf + name
		}
	}
	return "names a file that cannot be read (sslrootcert, sslcert, sslkey, passfile or servicefile)"
}

// faultOf returns the fault of a variable, or that of the other variable that caused its problem.
func faultOf(name, problem, instead string) SettingFault {
	if other, found := strings.CutPrefix(problem, unreadableOf); found {
		return SettingFault{Variable: other, Problem: "names a file that cannot be read; correct the path, or unset the variable"}
	}
	return SettingFault{Variable: name, Problem: problem, Instead: instead}
}

func checkIdentity(client string) string {
	if uuid.Validate(client) != nil {
		return "is no client ID"
	}
	return ""
}

func checkAddress(address string) string {
	_, port, err := net.SplitHostPort(address)
	if err != nil {
		return "is not an address to listen on"
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n > 65535 {
		return "has no port from 0 to 65535"
	}
	return ""
}

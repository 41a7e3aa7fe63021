package provision

import (
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/kesita/platform/internal/variables"
	"github.com/kesita/platform/worker/migrate"
)

// InstallationOf returns the installation that the variables name.
func InstallationOf(environ map[string]string) migrate.Installation {
	return migrate.Installation{Name: strings.TrimSpace(environ[variables.Installation]), Previous: strings.TrimSpace(environ[variables.PreviousInstallation])}
}

// nextURL begins a further URL of a list. A comma or a space alone may be part of one connection string.
var nextURL = regexp.MustCompile(`[\s,]+(postgres(?:ql)?://)`)

// SplitURLs returns the connection strings of a list, without the white space around it.
func SplitURLs(list string) []string {
	return strings.Split(nextURL.ReplaceAllString(strings.TrimSpace(list), "\x00$1"), "\x00")
}

// WithPasswords puts the value of each X_DATABASE_PASSWORD into every URL of X_DATABASE_URL, and returns environ. A platform hands
// a secret over as a whole variable, and PGPASSWORD serves only one login. A URL that is not valid is left for the caller to refuse.
func WithPasswords(environ map[string]string) map[string]string {
	for name, password := range environ {
		prefix, is := strings.CutSuffix(name, "_DATABASE_PASSWORD")
		if !is || password == "" {
			continue
		}
		variable := prefix + "_DATABASE_URL"
		urls := SplitURLs(environ[variable])
		for i := range urls {
			if parsed, err := url.Parse(urls[i]); err == nil && parsed.User != nil {
				parsed.User = url.UserPassword(parsed.User.Username(), password)
				urls[i] = parsed.String()
				environ[variable] = strings.Join(urls, " ")
			}
		}
	}
	return environ
}

// withPassword matches both forms of a connection string. The driver's parser would also find the password of the environment.
var withPassword = regexp.MustCompile(`://[^/]*:[^/]*@|password\s*=`)

// HasPassword reports whether a connection string contains a password, and so must not be a command-line argument.
func HasPassword(connection string) bool { return withPassword.MatchString(connection) }

// PasswordsWithLineBreak returns the names of the password variables whose value ends in a line break. They are not trimmed,
// because a login may have been created with that very password.
func PasswordsWithLineBreak(environ map[string]string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(environ)), func(name string) bool {
		return !databasePassword.MatchString(name) || strings.TrimRight(environ[name], "\r\n") == environ[name]
	})
}

var databasePassword = regexp.MustCompile(`^PGPASSWORD$|_(DATABASE|WORKER|API|READER)_PASSWORD$`)

// LineBreakProblem completes the sentence that starts with a name from PasswordsWithLineBreak.
const LineBreakProblem = "ends in a line break, which counts as part of the password"

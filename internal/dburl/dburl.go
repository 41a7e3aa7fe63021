// Package dburl parses the connection strings that users supply. Use it instead of pgx's own
// functions, which can take a part of a password for a host or a database, and then print it.
//
// Its errors are those of pgx, and may quote the string. Pass them through pgerr.WithoutURL.
package dburl

import (
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// ConnectTimeout is the timeout for opening a connection to one address. It is also Timing.Connect of the production profile.
const ConnectTimeout = 5 * time.Second

// ParsePool is pgxpool.ParseConfig, but refuses a string in which a password seems to have ended up
// outside its place. It applies LimitHosts and FollowAuthorities.
func ParsePool(url string) (*pgxpool.Config, error) {
	if Ambiguous(url) {
		return nil, pgconn.NewParseConfigError("", "an @ or a / in the login or the password must be written as %40 or %2F", nil)
	}
	config, err := pgxpool.ParseConfig(url)
	if err != nil {
		return nil, err
	}
	c := config.ConnConfig
	misread := strings.Contains(c.Database, "://") || strings.Contains(c.Host, "://")
	for name := range c.RuntimeParams {
		misread = misread || strings.ContainsAny(name, ":@")
	}
	if misread {
		return nil, pgconn.NewParseConfigError("", "a URL must begin with postgres:// or postgresql://", nil)
	}
	LimitHosts(c)
	FollowAuthorities(c)
	return config, nil
}

// LimitHosts gives a configuration with several hosts a connect timeout, unless it has one. Otherwise a
// lost host would keep a connection from the next one for minutes. It reports whether there are several.
func LimitHosts(config *pgx.ConnConfig) (several bool) {
	several = slices.ContainsFunc(config.Fallbacks, func(f *pgconn.FallbackConfig) bool { return f.Host != config.Host || f.Port != config.Port })
	if several && config.ConnectTimeout == 0 {
		config.ConnectTimeout = ConnectTimeout
	}
	return several
}

// Parse is ParsePool for a single connection. It ignores the parameters of a pool, such as
// pool_max_conns, which pgx.ParseConfig would send to the server.
func Parse(url string) (*pgx.ConnConfig, error) {
	config, err := ParsePool(url)
	if err != nil {
		return nil, err
	}
	DescribeStatements(config.ConnConfig)
	return config.ConnConfig, nil
}

// DescribeStatements replaces a query mode in which pgx does not learn the types of parameters, and so cannot encode the
// arguments of Kesita's statements. The new mode leaves no prepared statement on the server either.
func DescribeStatements(config *pgx.ConnConfig) {
	if mode := config.DefaultQueryExecMode; mode == pgx.QueryExecModeExec || mode == pgx.QueryExecModeSimpleProtocol {
		config.DefaultQueryExecMode = pgx.QueryExecModeCacheDescribe
		config.DescriptionCacheCapacity = max(config.DescriptionCacheCapacity, 512) // pgx's default
	}
}

// Address returns a URL with only the login, the first server and the database of a connection string, so
// that it can be logged. It returns "" if the string is not valid.
func Address(url string) string {
	c, err := Parse(url)
	if err != nil {
		return ""
	}
	return "postgres://" + c.User + "@" + net.JoinHostPort(c.Host, strconv.Itoa(int(c.Port))) + "/" + c.Database
}

// ParseForCommand is ParsePool for a command's short-lived pool. It ignores the sizes that url has
// for the application's own pool.
func ParseForCommand(url string) (*pgxpool.Config, error) {
	config, err := ParsePool(url)
	if err != nil {
		return nil, err
	}
	config.MaxConns, config.MinConns, config.MinIdleConns = commandConnections, 0, 0
	DescribeStatements(config.ConnConfig)
	return config, nil
}

// commandConnections is the smallest pool that pgx opens by default.
const commandConnections = 4

// address matches an @ that is followed by what looks like a server's address.
var address = regexp.MustCompile(`@(.*[./:]|localhost$)`)

// freeText matches the parameters whose values may well contain an address.
var freeText = regexp.MustCompile(`^(user|password|host|dbname|options|\w*application_name|ssl\w+|\w+file|krb\w+|role|\w+\.\w+)=`)

// Ambiguous reports whether url has an @ that pgx does not take for the end of the password,
// although it seems to be that. pgx ends the password at the first @, and sees no password at all if
// a / comes first.
func Ambiguous(url string) bool {
	rest, isURL := cutScheme(strings.TrimSpace(url))
	if !isURL {
		return false
	}
	login, rest := cutLogin(rest)
	user, _, _ := strings.Cut(login, ":")
	place, query, _ := strings.Cut(rest, "?")
	hosts, database, _ := strings.Cut(place, "/")
	if strings.Contains(user, "?") || strings.Contains(login, "password=") || strings.Contains(hosts, "@") || address.MatchString(database) {
		return true
	}
	for parameter := range strings.SplitSeq(query, "&") {
		if address.MatchString(parameter) && !freeText.MatchString(parameter) {
			return true
		}
	}
	return false
}

func cutScheme(url string) (rest string, isURL bool) {
	if rest, isURL = strings.CutPrefix(url, "postgresql://"); isURL {
		return rest, true
	}
	return strings.CutPrefix(url, "postgres://")
}

// cutLogin splits off the user and the password as pgx does.
func cutLogin(afterScheme string) (login, rest string) {
	if i := strings.IndexAny(afterScheme, "@/"); i >= 0 && afterScheme[i] == '@' {
		return afterScheme[:i], afterScheme[i+1:]
	}
	return "", afterScheme
}

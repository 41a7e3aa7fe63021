// Package startup sets the parameters with which a PostgreSQL session starts. Unlike a later SET, they are in force before the
// first statement, and RESET returns to them.
package startup

import (
	"strings"

	"github.com/jackc/pgx/v5"
)

// Set makes value the session's default for the setting name. It wins over the same setting in the connection string.
//
// The setting is sent twice: as a parameter of its own, and inside the parameter "options". Some proxies, such as Neon's, forward
// only "options" and "application_name", and drop all other parameters without an error.
func Set(config *pgx.ConnConfig, name, value string) {
	parameters := config.RuntimeParams
	parameters[name] = value
	if parameters["options"] != "" {
		parameters["options"] += " "
	}
	parameters["options"] += "-c " + escape(name+"="+value)
}

// Get returns the value that config gives the setting name, or "" if it leaves that to the server.
func Get(config *pgx.ConnConfig, name string) string { return takeSettings(config.Copy())[name] }

// separators are the characters at which the server splits "options".
const separators = " \t\n\v\f\r"

// escape protects the separators and the backslash. It works on bytes, as the server does.
func escape(option string) string {
	var escaped strings.Builder
	for _, b := range []byte(option) {
		if strings.IndexByte("\\"+separators, b) >= 0 {
			escaped.WriteByte('\\')
		}
		escaped.WriteByte(b)
	}
	return escaped.String()
}

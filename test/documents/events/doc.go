// Package events tests the table of ordinary events in docs/runbooks/README.md. Each event happens to two real workers of each API, with
// production's timing. The test scrapes them and a console, and promtool evaluates the shipped rules over that recording.
package events

// Package settings remains for programs of the first release, and new applications do not need it. It names the configuration that
// app.Service.CheckSettings and app.Worker.Settings hand to a service.
//
// Deprecated: use package [app].
package settings

import "github.com/kesita/platform/worker/app"

// Settings is [app.Settings].
type Settings = app.Settings

// Secret is [app.Secret].
type Secret = app.Secret

// Fault is [app.SettingFault].
type Fault = app.SettingFault

// Faults is [app.SettingFaults].
type Faults = app.SettingFaults

// Load calls [app.LoadSettings].
func Load(environ []string, needs ...string) (Settings, error) {
	return app.LoadSettings(environ, needs...) //nolint:staticcheck // one deprecated name forwards to another
}

// NewSecret calls [app.NewSecret].
func NewSecret(value string) Secret { return app.NewSecret(value) }

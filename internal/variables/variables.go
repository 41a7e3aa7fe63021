// Package variables lists and reads the environment variables that begin with KESITA_. The programs' --help and the table in
// docs/configuration.md are made from this list.
package variables

// The variables. All describes them.
const (
	Installation         = "KESITA_INSTALLATION"
	PreviousInstallation = "KESITA_PREVIOUS_INSTALLATION"
	DrainTime            = "KESITA_DRAIN_TIME"
	SilenceTime          = "KESITA_SILENCE_TIME"
	EarlierVersion       = "KESITA_EARLIER_VERSION"
	MoveWorkflows        = "KESITA_MOVE_WORKFLOWS"
	KeptVersions         = "KESITA_KEPT_VERSIONS"
	ReplayMode           = "KESITA_REPLAY"
	ReplayDoubtful       = "KESITA_REPLAY_DOUBTFUL"
	ReplaySummary        = "KESITA_REPLAY_SUMMARY"
	ReplayVerdict        = "KESITA_REPLAY_VERDICT"
	LogFormat            = "KESITA_LOG_FORMAT"
)

// Package variables lists and reads the environment variables that begin with KESITA_. A service's --help and the table in
// docs/configuration.md are made from this list.
package variables

import "slices"

// The variables. All describes them.
const (
	Installation         = "KESITA_INSTALLATION"
	PreviousInstallation = "KESITA_PREVIOUS_INSTALLATION"
	ImageDigest          = "KESITA_IMAGE_DIGEST"
	Command              = "KESITA_COMMAND"
	DrainTime            = "KESITA_DRAIN_TIME"
	SilenceTime          = "KESITA_SILENCE_TIME"
	EarlierVersion       = "KESITA_EARLIER_VERSION"
	MoveWorkflows        = "KESITA_MOVE_WORKFLOWS"
	KeptVersions         = "KESITA_KEPT_VERSIONS"
	ReplayMode           = "KESITA_REPLAY"
	ReplayDoubtful       = "KESITA_REPLAY_DOUBTFUL"
	ReplaySummary        = "KESITA_REPLAY_SUMMARY"
	ReplayVerdict        = "KESITA_REPLAY_VERDICT"
	FailurePercent       = "KESITA_FAILURE_PERCENT"
	FailureMinimum       = "KESITA_FAILURE_MINIMUM"
	FailureMinutes       = "KESITA_FAILURE_MINUTES"
	ShowErrors           = "KESITA_SHOW_ERRORS"
	LogFormat            = "KESITA_LOG_FORMAT"
	FailedMigrations     = "KESITA_FAILED_MIGRATIONS"
	Services             = "KESITA_SERVICES"
	TrustNetwork         = "KESITA_TRUST_NETWORK"
	SigningKey           = "KESITA_SIGNING_KEY"
	TrustedKeys          = "KESITA_TRUSTED_KEYS"
)

// Program is a kind of process that reads variables.
type Program string

// The programs. An adopted application is a worker too.
const (
	ByWorker    Program = "worker"
	ByAdopted   Program = "adopted application"
	ByReplay    Program = "replay check"
	ByMigration Program = "migration"
	ByOperator  Program = "operator's commands"
	ByRelease   Program = "kesita release"
)

// Variable describes a variable to users.
type Variable struct {
	Name, Default, Accepts, About string
	ReadBy                        []Program
}

// All returns every variable, in the order of the manual.
func All() []Variable { return slices.Concat(general(), ofImage(), ofFailures()) }

func general() []Variable {
	worker, replay := []Program{ByWorker}, []Program{ByWorker, ByReplay}
	return []Variable{
		{
			Name: Installation, Accepts: "at most 200 letters, digits and the characters . _ / -", ReadBy: []Program{ByWorker, ByMigration, ByOperator},
			About: "the name of this environment; the database and the logins of another one are refused",
		},
		{
			Name: PreviousInstallation, Accepts: "an installation's name", ReadBy: []Program{ByMigration, ByOperator},
			About: "the installation from which the database is handed over, as after a restore",
		},
		{
			Name: DrainTime, Default: "15s", Accepts: "a duration from 0s to 30m", ReadBy: worker,
			About: "how long a stopping worker lets its running steps finish; TIMING scales the default and the maximum",
		},
		{
			Name: SilenceTime, Default: "12s", Accepts: "a duration from 3s to 1h, or 0s to switch it off", ReadBy: worker,
			About: "how long this worker may send nothing to the database before its peers take it over",
		},
		{
			Name: EarlierVersion, Default: "false", Accepts: "true or false", ReadBy: worker,
			About: "marks a worker that is kept only to finish the work of an earlier version",
		},
		{
			Name: MoveWorkflows, Default: "false", Accepts: "true or false", ReadBy: replay,
			About: "whether workers move the work of versions that have no worker left; the gate counts on that",
		},
		{
			Name: KeptVersions, Accepts: "versions with commas between them", ReadBy: replay,
			About: "the versions that keep their own workers; their workflows are neither checked nor moved",
		},
		{
			Name: ReplayMode, Accepts: "check, gate or move", ReadBy: worker,
			About: "runs the replay check in this mode, instead of a worker",
		},
		{
			Name: ReplayDoubtful, Default: "refuse", Accepts: "refuse, accept, or kinds of doubt with commas between them", ReadBy: replay,
			About: "the doubts with which a workflow still counts as fitting: none, all but end, or some of " + doubtNames,
		},
		{
			Name: ReplaySummary, Accepts: "a path", ReadBy: replay,
			About: "where the replay check writes the refused workflows and the totals, in at most 4,000 bytes",
		},
		{
			Name: ReplayVerdict, Default: "status", Accepts: "status or summary", ReadBy: replay,
			About: "with summary, the summary file begins with the line passed or refused, and the exit status is 0 in both cases",
		},
		{
			Name: LogFormat, Accepts: "json", ReadBy: []Program{ByAdopted},
			About: "writes Kesita's own log lines as JSON to standard output, instead of to the application's logger",
		},
		{
			Name: Services, Accepts: "names with commas between them", ReadBy: []Program{ByOperator},
			About: "further services whose database variables are read",
		},
		{
			Name: TrustNetwork, Default: "false", Accepts: "true or false", ReadBy: []Program{ByOperator},
			About: "lets commands reach an adopted database without verifying the server's certificate",
		},
		{
			Name: SigningKey, Accepts: "an Ed25519 private key in PEM (secret)", ReadBy: []Program{ByRelease},
			About: "signs images and evidence",
		},
		{
			Name: TrustedKeys, Accepts: "Ed25519 public keys in PEM", ReadBy: []Program{ByRelease},
			About: "the keys whose signatures count, in place of production's trusted-keys.pub",
		},
	}
}

// Of returns the variables that a program reads.
func Of(program Program) []Variable {
	return slices.DeleteFunc(All(), func(v Variable) bool { return !slices.Contains(v.ReadBy, program) })
}

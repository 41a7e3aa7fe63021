package app

import (
	"errors"
	"log/slog"
	"reflect"
	"time"

	"github.com/caarlos0/env/v11"

	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/worker/hosts"
)

// Settings are the configuration of one worker process. Tags: env is the variable, envDefault its default, min and
// max its bounds, accepts what to write, services who uses it, about what it is for.
type Settings struct {
	DatabaseURL         Secret        `env:"DATABASE_URL" accepts:"postgres://LOGIN:PASSWORD@HOST:5432/DATABASE?sslmode=verify-full" services:"all" about:"the service's database, with the worker's login"`
	DatabaseIdentity    string        `env:"DATABASE_IDENTITY" accepts:"the client ID of a managed identity, a UUID" services:"all" about:"signs in with this identity's token instead of a password"`
	ControlDatabaseURL  Secret        `env:"CONTROL_DATABASE_URL" accepts:"postgres://LOGIN:PASSWORD@HOST:5432/DATABASE?sslmode=verify-full" services:"product" about:"the control ledger, which admits tenants; without it all are admitted"`
	HTTPAddress         string        `env:"HTTP_ADDRESS" envDefault:":8080" accepts:"host:port or :port" services:"all" about:"serves health and metrics"`
	QueueConcurrency    int           `env:"QUEUE_CONCURRENCY" envDefault:"4" min:"1" max:"1000" services:"all" about:"running workflows of one queue, on all workers together"`
	BusinessConnections int32         `env:"BUSINESS_CONNECTIONS" envDefault:"10" min:"2" max:"500" services:"all" about:"a worker's connections to the service's tables"`
	JournalConnections  int32         `env:"JOURNAL_CONNECTIONS" envDefault:"20" min:"5" max:"500" services:"all" about:"a worker's connections to the journal; at least 4 more than it has queues"`
	Retention           time.Duration `env:"RETENTION" envDefault:"2160h" min:"1h" max:"87600h" services:"all" about:"how long finished tasks and jobs are kept"`
	AnswerTimeout       time.Duration `env:"ANSWER_TIMEOUT" envDefault:"168h" min:"1s" max:"8760h" services:"product" about:"how long a task waits for a user's answer"`
	ProviderURL         Secret        `env:"PROVIDER_URL" accepts:"http://HOST:PORT or https://HOST" services:"product" about:"the summary provider; required"`
	ProviderTimeout     time.Duration `env:"PROVIDER_TIMEOUT" envDefault:"30s" min:"100ms" max:"30m" services:"product" about:"the longest wait for the provider; less than a step's budget"`
	ProviderConcurrency int           `env:"PROVIDER_CONCURRENCY" envDefault:"4" min:"1" max:"1000" services:"product" about:"a worker's open requests to the provider"`
	BlobURL             Secret        `env:"BLOB_URL" accepts:"an absolute path, a file:// URL or a bucket URL" services:"corpus" about:"where files may be read"`
	WebHosts            hosts.List    `env:"WEB_HOSTS" accepts:"hosts and networks with commas between them, such as docs.example.org,wiki.internal:8080,10.1.0.0/16" services:"corpus" about:"where web pages may be read"`
	MaxDocumentBytes    int64         `env:"MAX_DOCUMENT_BYTES" envDefault:"67108864" min:"1024" max:"1073741824" services:"corpus" about:"the largest document"`
	DocumentMemory      int64         `env:"DOCUMENT_MEMORY" envDefault:"536870912" min:"134217728" max:"68719476736" services:"corpus" about:"bytes for the parser; at most half of the container's memory"`
	DocumentTimeout     time.Duration `env:"DOCUMENT_TIMEOUT" envDefault:"2m" min:"1s" max:"30m" services:"corpus" about:"the longest time to parse one document"`
	HTTPTimeout         time.Duration `env:"HTTP_TIMEOUT" envDefault:"60s" min:"100ms" max:"30m" services:"all" about:"the longest outbound request; less than a step's budget"`
	Timing              timing.Timing `env:"TIMING" envDefault:"production" accepts:"production, demo, or a factor from 0.05 to 20 such as 0.5" services:"all" about:"scales the lease and all related durations; demo is 0.1"`
	EarlyTakeover       bool          `env:"EARLY_TAKEOVER" envDefault:"true" accepts:"true or false" services:"all" about:"whether peers may take this worker over before its lease expires"`
	LogLevel            slog.Level    `env:"LOG_LEVEL" envDefault:"info" accepts:"debug, info, warn or error" services:"all" about:"the lowest level that is logged"`
}

// LoadSettings reads and checks the environment (entries are NAME=value). DATABASE_URL is required, and so are the variables
// in needs. The error is a SettingFaults with everything that is wrong. The fields at fault are then zero in the returned
// Settings, so that a caller can check the rest and report all faults at once.
func LoadSettings(environ []string, needs ...string) (Settings, error) {
	var s Settings
	given := env.ToMap(environ)
	variables := variablesOf(&s)
	faults := parse(&s, given, variables)
	faults = append(faults, missing(given, variables, append([]string{"DATABASE_URL"}, needs...))...)
	for _, v := range variables {
		if faults.about(v.Name) {
			continue
		}
		if problem := v.check(); problem != "" {
			faults = append(faults, SettingFault{Variable: v.Name, Problem: problem, Instead: v.instead()})
		}
	}
	faults = append(faults, s.relations(faults)...)
	faults = append(faults, misspelled(given, variables)...)
	if len(faults) == 0 {
		return s, nil
	}
	for _, v := range variables {
		if faults.about(v.Name) {
			v.field.SetZero()
		}
	}
	return s, faults.sorted(variables)
}

// parse fills s. An empty variable counts as unset, as in a container description that lists it without a value.
func parse(s *Settings, given map[string]string, variables []variable) SettingFaults {
	present := map[string]string{}
	for name, value := range given {
		if value != "" {
			present[name] = value
		}
	}
	err := env.ParseWithOptions(s, env.Options{
		Environment: present,
		FuncMap:     map[reflect.Type]env.ParserFunc{reflect.TypeFor[timing.Timing](): parseTiming},
	})
	if err == nil {
		return nil
	}
	var faults SettingFaults
	var all env.AggregateError
	errors.As(err, &all)
	for _, one := range all.Errors {
		var parsing env.ParseError
		if !errors.As(one, &parsing) {
			faults = append(faults, SettingFault{Variable: "environment", Problem: "cannot be read", Instead: "report this"})
			continue
		}
		for _, v := range variables {
			if v.fieldName == parsing.Name {
				faults = append(faults, SettingFault{Variable: v.Name, Problem: v.unreadable(parsing.Err), Instead: v.instead()})
			}
		}
	}
	return faults
}

func missing(given map[string]string, variables []variable, needs []string) SettingFaults {
	var faults SettingFaults
	for _, v := range variables {
		for _, need := range needs {
			if v.Name == need && given[v.Name] == "" {
				faults = append(faults, SettingFault{Variable: v.Name, Problem: "is not set", Instead: v.instead()})
			}
		}
	}
	return faults
}

// relations checks variables against each other: a call to another system must end before the step that makes it.
func (s *Settings) relations(known SettingFaults) SettingFaults {
	var faults SettingFaults
	if known.about("TIMING") {
		return nil
	}
	for name, limit := range map[string]time.Duration{"PROVIDER_TIMEOUT": s.ProviderTimeout, "HTTP_TIMEOUT": s.HTTPTimeout} {
		if !known.about(name) && limit >= s.Timing.StepExecute {
			faults = append(faults, SettingFault{
				Variable: name, Problem: "is not less than the budget of a step, " + s.Timing.StepExecute.String(),
				Instead: "a shorter duration, or a larger TIMING",
			})
		}
	}
	return faults
}

package variables

import "strconv"

// Failures says when a service's workflows count as failing, and who may see their errors. A worker
// records it in the database, where the console and kesita doctor find it. The defaults of the fields
// that are zero are in the SQL function failure_settings.
type Failures struct {
	Percent    int  `json:"percent,omitempty"`
	Minimum    int  `json:"minimum,omitempty"`
	Minutes    int  `json:"minutes,omitempty"`
	ShowErrors bool `json:"show_errors,omitempty"`
}

func ofFailures() []Variable {
	worker := []Program{ByWorker}
	return []Variable{
		{
			Name: FailurePercent, Default: "25", Accepts: "a whole number from 1 to 100", ReadBy: worker,
			About: "the share of one name's recent workflows that must have failed or be retrying to raise the alert workflows_failing",
		},
		{
			Name: FailureMinimum, Default: "5", Accepts: "a whole number from 1 to 10000", ReadBy: worker,
			About: "the smallest number of failed and retrying workflows that raises that alert",
		},
		{
			Name: FailureMinutes, Default: "10", Accepts: "a whole number from 5 to 1440", ReadBy: worker,
			About: "for how many minutes after its end a workflow counts as recent for that alert",
		},
		{
			Name: ShowErrors, Default: "false", Accepts: "true or false", ReadBy: worker,
			About: "lets the console and the reader's login see the text of errors, which may contain user data; dev sets it",
		},
	}
}

func (r *reader) failures() Failures {
	return Failures{
		Percent:    r.number(FailurePercent, 1, 100),
		Minimum:    r.number(FailureMinimum, 1, 10_000),
		Minutes:    r.number(FailureMinutes, 5, 1440), // in a shorter window, a burst would be forgotten before the alert fires
		ShowErrors: r.flag(ShowErrors),
	}
}

// number returns 0 if the variable is not set.
func (r *reader) number(name string, least, most int) int {
	text := Lookup(r.environ, name)
	n, err := strconv.Atoi(text)
	if text != "" && (err != nil || n < least || n > most) {
		r.refuse("%s must be a whole number from %d to %d", name, least, most)
		return 0
	}
	return n
}

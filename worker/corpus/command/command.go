// Package command has the corpus service's commands for the kesita command line, and applications do not need it.
package command

import "github.com/kesita/platform/worker/operator"

type corpusCommands struct {
	Add    corpusAddCommand    `cmd:"" help:"Index files, folders or web pages, one job a source."`
	Status corpusStatusCommand `cmd:"" help:"Show a job and the documents that it refused or warns of."`
	Cancel corpusCancelCommand `cmd:"" help:"End a job. What it has indexed stays."`
	Retry  corpusRetryCommand  `cmd:"" help:"Start failed jobs again from their beginning. Needs the owner's login."`
	Search corpusSearchCommand `cmd:"" help:"Search the indexed text."`
	Remove corpusRemoveCommand `cmd:"" help:"Take a document, and all below it, out of the index. Needs the owner's login."`
}

// All returns the commands.
func All() []operator.Command {
	return []operator.Command{
		{Group: "The corpus service", Name: "corpus", Grammar: corpusCommands{}, Help: "Work of the corpus service.", Rewrite: withExclusions},
	}
}

package app

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/kesita/platform/internal/variables"
)

const usage = `usage: %[1]s	run the worker; its environment configures it
       %[1]s --health	exit 0 when the worker with this environment lives, else 1
       %[1]s --ready	exit 0 when the worker with this environment takes work, else 1
       %[1]s --version	print version, revision, Go, SDK and catalog
`

func writeUsage(w io.Writer, service Service) {
	columns := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	fmt.Fprintf(columns, usage, service.Application)
	for _, command := range service.commands() {
		fmt.Fprintf(columns, "       %s %s\t%s\n", service.Application, command.Name, command.Help)
	}
	_ = columns.Flush()
}

// writeHelp writes the usage, and the variables that a worker reads.
func writeHelp(w io.Writer, service Service) {
	writeUsage(w, service)
	fmt.Fprintln(w, "\nenvironment of the worker:")
	writeVariables(w, service.Variables())
	writeVariables(w, libraryVariables(variables.ByWorker))
}

// libraryVariables returns the KESITA_ variables that a program reads.
func libraryVariables(program variables.Program) (list []Variable) {
	for _, v := range variables.Of(program) {
		list = append(list, Variable{Name: v.Name, Default: v.Default, Accepts: v.Accepts, About: v.About})
	}
	return list
}

func writeVariables(w io.Writer, list []Variable) {
	for _, v := range list {
		note := ""
		switch {
		case v.Required:
			note = " (required)"
		case v.Default != "" && !v.Secret:
			note = " (default " + v.Default + ")"
		}
		fmt.Fprintf(w, "  %s%s\n      %s\n", v.Name, note, strings.TrimPrefix(v.About+": "+v.Accepts, ": "))
	}
}

// Table documents every variable of Settings as a Markdown table, in the order of the fields.
//
// Deprecated: the table includes the deprecated fields. Use [Service.Variables].
func (s Settings) Table() string {
	var out strings.Builder
	out.WriteString("| variable | default | used by | accepts | meaning |\n| --- | --- | --- | --- | --- |\n")
	for _, v := range variablesOf(&s) {
		standard := "none"
		if v.Default != "" {
			standard = "`" + v.Default + "`"
		}
		if v.needed(nil) {
			standard = "required"
		}
		accepts := v.Accepts
		if v.Min != "" {
			accepts = v.Min + " to " + v.Max
		}
		if v.Secret {
			accepts += " (secret)"
		}
		fmt.Fprintf(&out, "| `%s` | %s | %s | %s | %s |\n", v.Name, standard, v.tag.Get("services"), accepts, v.About)
	}
	return out.String()
}

// Package command has the product service's commands for the kesita command line, and applications do not need it.
package command

import "github.com/kesita/platform/worker/operator"

// Group is the heading of these commands in the help.
const Group = "The product service"

// All returns the commands.
func All() []operator.Command {
	return []operator.Command{
		{Group: Group, Name: "task", Grammar: taskCommands{}, Help: "Work of the product service."},
		{Group: Group, Name: "document", Grammar: documentCommands{}, Help: "Documents of the product service, with their revisions."},
		{Group: Group, Name: "tenant", Grammar: tenantCommands{}, Help: "Tenants of the product service, and who may act for them."},
		{Group: Group, Name: "epoch", Grammar: epochCommands{}, Help: "Recovery epochs: after a restore of the product's database or of the control ledger."},
	}
}

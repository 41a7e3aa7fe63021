package scaffold

import (
	"os"
	"path/filepath"
	"regexp"
)

// firstFolder holds the roots of a module's first application. The release commands look there by default.
const firstFolder = "deploy"

var deployedName = regexp.MustCompile(`(?s)/(?:infra/application|modules/kubernetes_foundation)[?"].*?\n\s*name\s*=\s*"([^"]+)"`)

// folderOf returns where an application's roots go: into firstFolder, or below it if another application is there.
func folderOf(root, name string) string {
	text, _ := os.ReadFile(filepath.Join(root, firstFolder, "staging/main.tf"))
	if found := deployedName.FindSubmatch(text); found != nil && string(found[1]) != name {
		return firstFolder + "/" + name
	}
	return firstFolder
}

// WorkflowName is that of the GitHub workflow, of which each application has one.
func (d deployment) WorkflowName() string {
	if d.Folder == firstFolder {
		return "kesita"
	}
	return "kesita-" + d.Name()
}

func (d deployment) workflowFile() string { return ".github/workflows/" + d.WorkflowName() + ".yml" }

package scaffold

import (
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"
)

const kesitaModule = "github.com/kesita/platform"

// pin is the release of Kesita that a go.mod names.
type pin struct {
	// repository is a module path, and ref a tag or a commit in it.
	repository, ref string
	// folder is set instead of ref if go.mod replaces Kesita by a clone. It is relative to the module's root.
	folder string
	// required is the version that go.mod requires, and used is what it replaces that by, or the same.
	required, used module.Version
}

func readPin(root string) (pin, error) {
	text, err := os.ReadFile(filepath.Join(root, "go.mod"))
	if err != nil {
		return pin{}, fmt.Errorf("run this command in the root of your Go module: %w", err)
	}
	file, err := modfile.Parse("go.mod", text, nil)
	if err != nil {
		return pin{}, err
	}
	required, used := versions(file)
	ref := used.Version
	switch {
	case used.Path == "":
		return pin{}, errors.New("go.mod does not require Kesita; run go get -tool " + kesitaModule + "/worker/operator/kesita")
	case used.Version == "":
		// Terraform copies a module that is named by an absolute path, and then cannot find its siblings.
		if filepath.IsAbs(used.Path) {
			used.Path, err = relativeTo(root, used.Path)
		}
		return pin{repository: kesitaModule, folder: filepath.ToSlash(used.Path), required: required}, err
	case module.IsPseudoVersion(used.Version):
		ref, err = module.PseudoVersionRev(used.Version)
	}
	return pin{repository: strings.TrimSuffix(used.Path, ".git"), ref: ref, required: required, used: used}, err
}

// versions returns the required version of Kesita, and the one that is used after replacements.
func versions(file *modfile.File) (required, used module.Version) {
	for _, one := range file.Require {
		if one.Mod.Path == kesitaModule {
			required, used = one.Mod, one.Mod
		}
	}
	for _, one := range file.Replace {
		if one.Old == required {
			return required, one.New
		}
		if one.Old == (module.Version{Path: required.Path}) {
			used = one.New
		}
	}
	return required, used
}

func relativeTo(root, target string) (string, error) {
	root, err := filepath.EvalSymlinks(root)
	if err == nil {
		root, err = filepath.Abs(root)
	}
	if err != nil {
		return "", err
	}
	return filepath.Rel(root, target)
}

// Source returns the source of one of Kesita's Terraform modules, for a root in a folder of the Go module.
func (p pin) Source(root, name string) string {
	if p.folder != "" {
		return path.Join(up(root), p.folder, name)
	}
	return "git::https://" + p.repository + ".git//" + name + "?ref=" + p.ref
}

// Directives returns the lines with which a go.mod in a folder of the Go module uses the same Kesita.
func (p pin) Directives(folder string) string {
	require := "require " + kesitaModule + " " + p.required.Version
	replace := "\n\nreplace " + kesitaModule + " => "
	switch {
	case p.folder != "":
		return require + replace + modfile.AutoQuote(p.Source(folder, ""))
	case p.used != p.required:
		return require + replace + p.used.Path + " " + p.used.Version
	}
	return require
}

// up returns the way from a folder back to the root of the Go module.
func up(folder string) string { return ".." + strings.Repeat("/..", strings.Count(folder, "/")) }

// Page returns the address at which a browser shows a file of Kesita's repository.
func (p pin) Page(name string) string {
	if p.ref == "" || !strings.HasPrefix(p.repository, "github.com/") {
		return "https://" + kesitaModule + "/blob/main/" + name
	}
	return "https://" + p.repository + "/blob/" + p.ref + "/" + name
}

var pinnedSource = regexp.MustCompile(`//(?:infra/\w+|modules/kubernetes_foundation)\?ref=([^"&]+)`)

// PinDiffers reports whether the main.tf or go.mod of a Terraform root pins Kesita to another ref than the go.mod of a module, and
// returns the ref of go.mod. It reports false where it cannot tell.
func PinDiffers(moduleRoot, terraformRoot string) (ref string, differs bool) {
	wanted, _ := readPin(moduleRoot)
	ofTest, _ := readPin(terraformRoot)
	differs = ofTest.ref != "" && ofTest.ref != wanted.ref
	text, _ := os.ReadFile(filepath.Join(terraformRoot, "main.tf"))
	for _, found := range pinnedSource.FindAllStringSubmatch(string(text), -1) {
		const fullHash = 40
		same := found[1] == wanted.ref || len(found[1]) == fullHash && strings.HasPrefix(found[1], wanted.ref)
		differs = differs || !same
	}
	return wanted.ref, differs && wanted.ref != ""
}

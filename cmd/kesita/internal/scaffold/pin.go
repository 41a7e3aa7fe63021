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
	used := usedVersion(file)
	switch {
	case used.Path == "":
		return pin{}, errors.New("go.mod does not require Kesita; run go get -tool " + kesitaModule + "/worker/operator/kesita")
	case used.Version == "":
		// Terraform copies a module that is named by an absolute path, and then cannot find its siblings.
		if filepath.IsAbs(used.Path) {
			used.Path, err = relativeTo(root, used.Path)
		}
		return pin{repository: kesitaModule, folder: filepath.ToSlash(used.Path)}, err
	case module.IsPseudoVersion(used.Version):
		used.Version, err = module.PseudoVersionRev(used.Version)
	}
	return pin{repository: strings.TrimSuffix(used.Path, ".git"), ref: used.Version}, err
}

// usedVersion returns the required version of Kesita, or what replaces it.
func usedVersion(file *modfile.File) (used module.Version) {
	var required module.Version
	for _, one := range file.Require {
		if one.Mod.Path == kesitaModule {
			required, used = one.Mod, one.Mod
		}
	}
	for _, one := range file.Replace {
		if one.Old == required {
			return one.New
		}
		if one.Old == (module.Version{Path: required.Path}) {
			used = one.New
		}
	}
	return used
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

// Source returns the source of one of Kesita's Terraform modules, for a root in deploy/ENVIRONMENT.
func (p pin) Source(name string) string {
	if p.folder != "" {
		return path.Join("../..", p.folder, name)
	}
	return "git::https://" + p.repository + ".git//" + name + "?ref=" + p.ref
}

// Page returns the address at which a browser shows a file of Kesita's repository.
func (p pin) Page(name string) string {
	if p.ref == "" || !strings.HasPrefix(p.repository, "github.com/") {
		return "https://" + kesitaModule + "/blob/main/" + name
	}
	return "https://" + p.repository + "/blob/" + p.ref + "/" + name
}

var pinnedSource = regexp.MustCompile(`//(?:infra/\w+|modules/kubernetes_foundation)\?ref=([^"&]+)`)

// PinDiffers reports whether the main.tf of a Terraform root pins Kesita's modules to another ref than the go.mod of a module, and
// returns the ref of go.mod. It reports false where it cannot tell.
func PinDiffers(moduleRoot, terraformRoot string) (ref string, differs bool) {
	wanted, _ := readPin(moduleRoot)
	text, _ := os.ReadFile(filepath.Join(terraformRoot, "main.tf"))
	for _, found := range pinnedSource.FindAllStringSubmatch(string(text), -1) {
		const fullHash = 40
		same := found[1] == wanted.ref || len(found[1]) == fullHash && strings.HasPrefix(found[1], wanted.ref)
		differs = differs || !same
	}
	return wanted.ref, differs && wanted.ref != ""
}

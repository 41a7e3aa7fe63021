// Package images builds the images of the Kubernetes suite without a container engine and without pulling any. Kesita's own images are
// those of kesita release build. PostgreSQL, Prometheus and Alertmanager are copied from this machine, with their shared libraries.
// It is not meant for services.
package images

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"github.com/kesita/platform/cmd/kesita/image"
	"github.com/kesita/platform/internal/postgres"
	"github.com/kesita/platform/test/deployment/kubernetes/tools"
)

// The roles of the images that no release has. The other roles are names of programs: product, corpus, kesita, invoices and shop.
const (
	// Poisoned is another release of the product, which works like the real one until a task contains PoisonWord.
	Poisoned = "poisoned"
	// Fixtures has the programs that surround a staging environment. They are all in /bin.
	Fixtures = "fixtures"
)

const fixturePackage = "./test/deployment/kubernetes/fixture"

// PoisonWord crashes a worker of the image Poisoned.
const PoisonWord = "Arsenic"

// Builder builds images from a checkout.
type Builder struct {
	// Root is the root of the checkout.
	Root string
	// Folder gets the files from which the images read.
	Folder string
	// Begin is told of each task, and returns a function that is called when the task has ended.
	Begin func(task string) (end func())
}

// All builds the images of make kubernetes. It also writes the program of the invoices image into the folder, under the name invoices.
func (b Builder) All(ctx context.Context) (Set, error) {
	set, err := b.bundled(ctx)
	if err != nil {
		return nil, err
	}
	if err := b.compile(ctx, "./test/deployment/infra/poisoned"); err != nil {
		return nil, err
	}
	poisoned, err := files{"/service": filepath.Join(b.Folder, "poisoned")}.image("/service")
	if err != nil {
		return nil, err
	}
	set[Poisoned] = Image{"product", poisoned}
	if err := b.addInvoices(ctx, set); err != nil {
		return nil, err
	}
	return set, b.addShop(ctx, set)
}

// bundled builds the fixtures and the images of a release of Kesita's own services.
func (b Builder) bundled(ctx context.Context) (Set, error) {
	set, err := b.Fixtures(ctx)
	if err != nil {
		return nil, err
	}
	for _, program := range []string{"product", "corpus", "kesita"} {
		if set[program], err = b.release(ctx, ".", program); err != nil {
			return nil, err
		}
	}
	return set, nil
}

// Fixtures builds only the image of that role.
func (b Builder) Fixtures(ctx context.Context) (Set, error) {
	if err := b.compile(ctx, fixturePackage, "./cmd/provider"); err != nil {
		return nil, err
	}
	defer b.Begin("copying PostgreSQL and Prometheus into an image")()
	content, err := fixtures(ctx, b.Folder)
	return Set{Fixtures: {Fixtures, content}}, err
}

// Agent builds an image of the role Fixtures that has only the fixture's own program, and so needs nothing else of this machine.
func (b Builder) Agent(ctx context.Context) (Set, error) {
	if err := b.compile(ctx, fixturePackage); err != nil {
		return nil, err
	}
	content, err := files{"/bin/fixture": filepath.Join(b.Folder, "fixture")}.image("/bin/fixture")
	return Set{Fixtures: {Fixtures, content}}, err
}

func (b Builder) addInvoices(ctx context.Context, set Set) (err error) {
	const module = "examples/invoices"
	if set["invoices"], err = b.release(ctx, module, "invoices"); err != nil {
		return err
	}
	return b.extract(module, set["invoices"])
}

// extract writes the program of an image that release has built into the folder, under the image's name.
func (b Builder) extract(module string, from Image) error {
	digest, err := from.Content.Digest()
	if err != nil {
		return err
	}
	program, err := image.Program(b.archives(module), from.Repository, digest.String())
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(b.Folder, from.Repository), program, 0o755)
}

// compile writes the programs of main packages into the folder.
func (b Builder) compile(ctx context.Context, packages ...string) error {
	defer b.Begin("compiling " + strings.Join(packages, " and "))()
	return goBuild(ctx, b.Root, append([]string{"-o", b.Folder}, packages...)...)
}

func goBuild(ctx context.Context, module string, args ...string) error {
	build := exec.CommandContext(ctx, "go", append([]string{"build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w"}, args...)...)
	build.Dir, build.Env = module, append(os.Environ(), "CGO_ENABLED=0", "GOOS=linux")
	if said, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("compile: %w: %s", err, said)
	}
	return nil
}

// archives is the folder for the archives of a module's images. Two modules may have programs of the same name.
func (b Builder) archives(module string) string { return filepath.Join(b.Folder, "archives", module) }

// release builds the image of a module's program, as kesita release build does.
func (b Builder) release(ctx context.Context, module, program string) (Image, error) {
	defer b.Begin("building the image " + filepath.Join(module, program))()
	source, err := image.ReadSource(ctx, filepath.Join(b.Root, module), "", "")
	if err != nil {
		return Image{}, err
	}
	options := image.Options{Source: source, Platform: "linux/" + runtime.GOARCH, Programs: []string{program}, Folder: b.archives(module)}
	if _, err := image.Build(ctx, options); err != nil {
		return Image{}, err
	}
	content, err := tarball.ImageFromPath(filepath.Join(options.Folder, program+".tar"), nil)
	if err != nil {
		return Image{}, fmt.Errorf("read the image of %s: %w", program, err)
	}
	return Image{program, content}, nil
}

func fixtures(ctx context.Context, folder string) (v1.Image, error) {
	content := files{"/bin/fixture": filepath.Join(folder, "fixture"), "/bin/provider": filepath.Join(folder, "provider")}
	for _, name := range []string{"sh", "prometheus", "alertmanager"} { // initdb needs a shell
		program, err := tools.Find(name)
		if err != nil {
			return nil, err
		}
		content.addProgram(ctx, "/bin/"+name, program)
	}
	// Debian's Alertmanager reads its templates from here, and Debian's PostgreSQL its time zones.
	content.addFolder("/usr/share/prometheus/alertmanager", filepath.Join(filepath.Dir(content["/bin/alertmanager"]), "../share/prometheus/alertmanager"))
	content.addFolder("/usr/share/zoneinfo", "/usr/share/zoneinfo")
	programs, err := addPostgres(ctx, content)
	if err != nil {
		return nil, err
	}
	for path, text := range map[string]string{"/etc/passwd": "postgres:x:" + user + "::/:/bin/sh\n", "/etc/postgres-programs": programs} {
		content[path] = filepath.Join(folder, filepath.Base(path))
		if err := os.WriteFile(content[path], []byte(text), 0o600); err != nil {
			return nil, err
		}
	}
	return content.image("/bin/fixture")
}

// addPostgres adds the server under the paths that it has on this machine, and returns the folder of its programs.
func addPostgres(ctx context.Context, content files) (programs string, err error) {
	if programs, err = postgres.Find(ctx, 0, func(string) {}); err != nil {
		return "", err
	}
	if programs, err = filepath.EvalSymlinks(programs); err != nil {
		return "", err
	}
	for _, name := range []string{"postgres", "initdb"} {
		content.addProgram(ctx, filepath.Join(programs, name), filepath.Join(programs, name))
	}
	// The first folder of each list is where Debian has these files, and the others are where other builds do.
	home := filepath.Dir(programs)
	for _, folder := range []string{filepath.Join(home, "../../../share/postgresql", filepath.Base(home)), home + "/share/postgresql", home + "/share"} {
		if _, err := os.Stat(filepath.Join(folder, "postgres.bki")); err == nil {
			content.addFolder(folder, folder)
		}
	}
	for _, folder := range []string{home + "/lib", home + "/lib/postgresql"} {
		modules, _ := filepath.Glob(filepath.Join(folder, "*.so"))
		if !slices.Contains(modules, filepath.Join(folder, "plpgsql.so")) {
			continue
		}
		for _, module := range modules {
			if !strings.Contains(module, "llvmjit") { // the server runs with jit=off
				content[module] = module
			}
		}
	}
	return programs, nil
}

// WriteSandbox writes an archive of the image that holds a pod's namespaces open, and returns the image's name.
func WriteSandbox(ctx context.Context, file string) (reference string, err error) {
	sleep, err := tools.Find("sleep")
	if err != nil {
		return "", err
	}
	content := files{}
	content.addProgram(ctx, "/bin/sleep", sleep)
	sandbox, err := content.image("/bin/sleep", "infinity")
	if err != nil {
		return "", err
	}
	reference = LocalRegistry + "/sandbox:1"
	return reference, writeArchive(file, map[string]v1.Image{reference: sandbox})
}

package image

import (
	"archive/tar"
	"bytes"
	"context"
	_ "embed" // the default recipe
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/kesita/platform/cmd/kesita/internal/workspace"
)

//go:embed default.Dockerfile
var defaultRecipe []byte

// instruction is a line of a Dockerfile that adds to the image.
type instruction struct{ name, rest string }

// readRecipe reads the Dockerfile of a source tree, or the default one if it has none. It refuses a line that follow would leave out.
//
// This reader is frozen. A team whose Dockerfile it refuses builds its own image.
func (o Options) readRecipe() ([]instruction, error) {
	text, err := os.ReadFile(filepath.Join(o.Source.Folder, "Dockerfile"))
	if o.IgnoreDockerfile || errors.Is(err, fs.ErrNotExist) {
		text = defaultRecipe
	} else if err != nil {
		return nil, fmt.Errorf("read recipe: %w", err)
	}
	// These lines move files between the stages of an engine.
	frame := []string{"FROM ${BUILDER} AS build", "WORKDIR /src", "COPY . .", "FROM scratch", "COPY --from=build /image /"}
	arguments := []string{"BUILDER", "PROGRAM", "PACKAGE", "VERSION", "REVISION", "IMAGE"}
	var recipe []instruction
	for line := range strings.SplitSeq(strings.ReplaceAll(string(text), "\\\n", ""), "\n") {
		name, rest, _ := strings.Cut(line, " ")
		key, value, _ := strings.Cut(rest, "=")
		switch {
		case line == "", line[0] == '#', slices.Contains(frame, line), name == "ARG" && slices.Contains(arguments, key):
		case name == "RUN", name == "USER", name == "ENTRYPOINT",
			name == "LABEL" && !strings.Contains(value, "="), name == "ENV" && !strings.ContainsAny(rest, ` "$`):
			recipe = append(recipe, instruction{name, rest})
		default:
			return nil, fmt.Errorf("only an engine can follow this line of the Dockerfile: %s; build and push the image yourself, and use "+
				"kesita release stage, or add --ignore-dockerfile for an image that holds only the static program", line)
		}
	}
	return recipe, nil
}

// follow does what a recipe says, with this machine's Go in the place of the builder: the files of the image go to the folder that
// the argument IMAGE names. It returns what a container is started with.
func (o Options) follow(ctx context.Context, recipe []instruction, arguments map[string]string) (v1.Config, error) {
	config := v1.Config{Labels: map[string]string{}}
	for _, line := range recipe {
		var err error
		switch line.name {
		case "RUN":
			err = o.run(ctx, line.rest, arguments)
		case "LABEL":
			key, value, _ := strings.Cut(line.rest, "=")
			config.Labels[key] = os.Expand(strings.Trim(value, `"`), func(name string) string { return arguments[name] })
		case "ENV":
			config.Env = append(config.Env, line.rest)
		case "USER":
			config.User = line.rest
		case "ENTRYPOINT":
			err = json.Unmarshal([]byte(line.rest), &config.Entrypoint)
		}
		if err != nil {
			return config, fmt.Errorf("follow %s of the Dockerfile: %w", line.name, err)
		}
	}
	return config, nil
}

func (o Options) run(ctx context.Context, script string, arguments map[string]string) error {
	around, err := workspace.Of(o.Source.Folder)
	if err != nil {
		return err
	}
	system, architecture, _ := strings.Cut(o.Platform, "/")
	command := exec.CommandContext(ctx, "sh", "-c", script)
	command.Dir = o.Source.Folder
	// Settings of this machine must not change what is compiled.
	command.Env = append(command.Environ(), "GOOS="+system, "GOARCH="+architecture,
		"GOFLAGS=", "GOEXPERIMENT=", "GOAMD64=", "GOARM64=", "GOFIPS140=", around.Setting())
	for name, value := range arguments {
		command.Env = append(command.Env, name+"="+value)
	}
	if said, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, bytes.TrimSpace(said))
	}
	return nil
}

// pack archives the files of an image. Nothing of this machine goes with them: they belong to root, and have the time of the revision.
func (o Options) pack(root fs.FS) ([]byte, error) {
	var packed bytes.Buffer
	archive := tar.NewWriter(&packed)
	err := fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		var content []byte
		header := &tar.Header{Name: name, Mode: int64(info.Mode().Perm()), ModTime: o.Source.Time}
		if info.Mode()&fs.ModeSticky != 0 {
			header.Mode |= 0o1000
		}
		switch entry.Type() {
		case fs.ModeDir:
			header.Typeflag, header.Name = tar.TypeDir, name+"/"
		case fs.ModeSymlink:
			header.Typeflag, header.Mode = tar.TypeSymlink, 0o777 // macOS gives a link a mode of its own
			header.Linkname, err = fs.ReadLink(root, name)
		default:
			content, err = fs.ReadFile(root, name)
			header.Size = int64(len(content))
		}
		if err == nil {
			err = archive.WriteHeader(header)
		}
		if err == nil {
			_, err = archive.Write(content)
		}
		return err
	})
	if err == nil {
		err = archive.Close() // writes the end: before the bytes are taken
	}
	return packed.Bytes(), err
}

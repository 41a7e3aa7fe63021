package oci

import (
	"archive/tar"
	"errors"
	"fmt"
	"path"
	"reflect"
	"slices"
	"strconv"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// Start says how the Terraform modules start an image. They run the same program as the worker, the migration and the console, so they
// must know where its path ends and the worker's arguments begin, which ENTRYPOINT and CMD do not say.
type Start struct {
	// Command starts the program without a subcommand, and Args make it the worker.
	Command []string `json:"command,omitempty"`
	Args    []string `json:"args,omitempty"`
	// User replaces the image's user where that is root or a name, both of which the restricted profile of Kubernetes refuses.
	User int `json:"user,omitempty"`
}

// Inspection is what Inspect has found.
type Inspection struct {
	Start
	Architectures []string
	Warnings      []string
}

// OwnUser is the User to give to Inspect for a platform that runs an image as its own user, even if that is root.
const OwnUser = -1

// Inspect finds out how the image starts, or why it cannot. A given Command replaces the image's ENTRYPOINT and CMD, and given Args
// replace the worker's arguments.
func (i Image) Inspect(given Start) (found Inspection, err error) {
	all, err := i.platforms()
	if err != nil {
		return found, err
	}
	for n, one := range all {
		c := container{config: one.config.Config}
		if c.files, err = readFiles(one.image); err != nil {
			return found, err
		}
		start, err := c.start(given)
		if err != nil {
			return found, err
		}
		if n > 0 && !reflect.DeepEqual(start, found.Start) {
			return found, fmt.Errorf("its platforms start in different ways, %+v and %+v; name the digest of one platform", found.Start, start)
		}
		found = Inspection{start, append(found.Architectures, one.config.Architecture), c.warnings}
	}
	return found, nil
}

// container is the image of one platform, as a process in it would see it.
type container struct {
	config   v1.Config
	files    files
	warnings []string
}

func (c *container) start(given Start) (start Start, err error) {
	if len(given.Command) > 0 {
		start.Command = slices.Clone(given.Command)
	} else if start.Command, start.Args, err = c.splitCommand(); err != nil {
		return start, err
	}
	if len(given.Args) > 0 {
		start.Args = given.Args
	}
	user, replaces := OwnUser, false
	if given.User != OwnUser {
		if user, replaces, err = c.user(); err != nil {
			return start, err
		}
	}
	if replaces {
		start.User = user
	}
	for n, word := range start.Command {
		name, program, found := c.lookPath(word)
		if n == 0 && !found {
			return start, fmt.Errorf("it has no program %s", word)
		}
		c.warnings = append(c.warnings, wrapperWarnings(name, program.text)...)
		if n == 0 {
			start.Command[0] = name
		} else if !program.hasKesita {
			continue
		}
		if err := c.checkRuns(program, user); err != nil {
			return start, err
		}
		if program.hasKesita && !program.hasCommands {
			c.warnings = append(c.warnings, name+" lacks the operator's commands, so it cannot be the console or an adopted application's migration (docs/kubernetes.md)")
		}
	}
	return start, c.checkAccess(path.Join("/", c.config.WorkingDir), user)
}

// splitCommand divides ENTRYPOINT and CMD after the word that starts the program. An init or a script before that word stays.
func (c *container) splitCommand() (command, args []string, err error) {
	const otherwise = "; name the program with --command, and the worker's arguments with --arg"
	words := slices.Concat(c.config.Entrypoint, c.config.Cmd)
	if len(words) == 0 {
		return nil, nil, errors.New("it has neither ENTRYPOINT nor CMD" + otherwise)
	}
	for n := 0; n < len(words); n++ {
		if line, is := shellCommand(words[n:]); is {
			plain := withoutShell(line)
			if len(plain) == 0 {
				return nil, nil, errors.New("it starts with a shell command, to which the migration and the console cannot add their arguments" + otherwise)
			}
			words = slices.Concat(words[:n], plain)
		}
		_, named, _ := c.lookPath(words[n])
		if dropsArguments(named.text) {
			words = words[n:]
			break
		}
		// Many scripts take either the program's arguments, or a whole command.
		takesCommand := named.text != "" && n+1 < len(words) && c.startsProgram(words[n+1])
		isUser := n > 0 && changesUser.MatchString(words[n-1])
		if c.startsProgram(words[n]) && !takesCommand && !isUser {
			return words[:n+1], words[n+1:], nil
		}
	}
	switch _, first, found := c.lookPath(words[0]); {
	case !found:
		return nil, nil, fmt.Errorf("it has no program %s", words[0])
	case first.Mode&0o111 == 0:
		return nil, nil, fmt.Errorf("%s is not executable", first.Name)
	case len(c.files.programs()) == 0:
		return nil, nil, errors.New("none of its programs links Kesita; if yours is compressed or obfuscated, name it with --command")
	}
	return nil, nil, fmt.Errorf(`%s does not pass its arguments on to %s, as a script does with exec PROGRAM "$@"`+otherwise,
		words[0], strings.Join(c.files.programs(), " or "))
}

// startsProgram says whether a word names a program with Kesita, or a script that passes its arguments on to one.
func (c *container) startsProgram(word string) bool {
	_, named, _ := c.lookPath(word)
	return named.hasKesita || slices.ContainsFunc(forwarding.FindAllStringSubmatch(named.text, -1), func(line []string) bool {
		_, target, _ := c.lookPath(line[1])
		return target.hasKesita
	})
}

// lookPath finds a program as a container engine does, and returns its absolute path.
func (c *container) lookPath(word string) (name string, program file, found bool) {
	folders := "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
	for _, variable := range c.config.Env {
		if value, is := strings.CutPrefix(variable, "PATH="); is {
			folders = value
		}
	}
	if strings.Contains(word, "/") {
		folders = ""
	}
	for folder := range strings.SplitSeq(folders, ":") {
		if name = path.Join(folder, word); !path.IsAbs(name) {
			name = path.Join("/", c.config.WorkingDir, name)
		}
		if program, found = c.files.resolve(name); found && program.Typeflag == tar.TypeReg {
			return name, program, true
		}
	}
	return "", file{}, false
}

// user returns the user that the container runs as, and whether the modules must set it.
func (c *container) user() (id int, replaces bool, err error) {
	const unprivileged = 65532 // as in the images of release build
	name, _, _ := strings.Cut(c.config.User, ":")
	if id, err = strconv.Atoi(name); id > 0 {
		return id, false, err
	}
	for line := range strings.Lines(c.files[passwords].text) {
		if fields := strings.Split(line, ":"); len(fields) > 2 && fields[0] == name {
			id, err = strconv.Atoi(fields[2])
		}
	}
	if err != nil && name != "" && name != "root" {
		return 0, false, fmt.Errorf("its user %s is not in its %s", name, passwords)
	}
	if id == 0 {
		id = unprivileged
		c.warnings = append(c.warnings, fmt.Sprintf("the image's user is root, so on Kubernetes it runs as user %d, who must be able to read its files", id))
	}
	return id, true, nil
}

func (c *container) checkRuns(program file, user int) error {
	if _, found := c.files.resolve(program.loader); program.loader != "" && !found {
		return fmt.Errorf("%s is linked dynamically and needs %s, which the image lacks; use a base with that C library, or compile with CGO_ENABLED=0",
			program.Name, program.loader)
	}
	if words := strings.Fields(strings.TrimPrefix(program.text, "#!")); len(words) > 0 {
		if _, found := c.files.resolve(words[0]); !found {
			return fmt.Errorf("the script %s needs %s, which the image lacks", program.Name, words[0])
		}
	}
	return c.checkAccess(program.Name, user)
}

// checkAccess refuses a program that a user cannot run, or a folder that the user cannot enter. It assumes that the user is in
// every group, because the platform decides that.
func (c *container) checkAccess(name string, user int) error {
	for ; name != "/" && user != OwnUser; name = path.Dir(name) {
		if entry, found := c.files.resolve(name); found && entry.Mode&0o011 == 0 && (entry.Uid != user || entry.Mode&0o100 == 0) {
			return fmt.Errorf("it runs as user %d, who may not use %s (owner %d, mode %o); change that mode, or use a folder such as /app",
				user, name, entry.Uid, entry.Mode&0o777)
		}
	}
	return nil
}

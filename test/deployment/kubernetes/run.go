package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/test/deployment/kubernetes/cluster"
	"github.com/kesita/platform/test/deployment/kubernetes/images"
	"github.com/kesita/platform/test/deployment/kubernetes/tools"
	"github.com/kesita/platform/test/deployment/providers/mirror"
)

const (
	suite = "./test/deployment/kubernetes/suite"
	// reminder is how often a run that is being prepared says what it is waiting for.
	reminder = 20 * time.Second
)

// run is one run of the suite.
type run struct {
	options
	// label is on the namespaces and the cluster-wide objects that the suite creates, and on the node that it cordons.
	// Its value starts the namespaces' names.
	label string
	// folder holds the suite's program, the images and the Terraform configurations.
	folder  string
	kubectl string
	// providers is Terraform's configuration file. A deployed staging keeps the user's, which its lock file was made with.
	providers string
	// own is the cluster if package cluster runs it, for this process or for make cluster.
	own *cluster.Cluster
	// touched says that the suite was started in a cluster that outlives this run.
	touched  bool
	progress *progress
}

func newRun(o options) (*run, error) {
	if _, err := os.Stat(suite); err != nil {
		return nil, errors.New("run this program in the root of Kesita's repository")
	}
	if !o.deployed && runtime.GOOS != "linux" {
		return nil, errors.New("the suite copies PostgreSQL and Prometheus from this machine into an image, so it needs Linux")
	}
	if _, err := tools.Find("terraform"); err != nil {
		return nil, err
	}
	kubectl, err := tools.Find("kubectl")
	if err != nil {
		return nil, err
	}
	folder, err := os.MkdirTemp("", "kesita-suite-")
	label := "kesita/suite-run=verify-" + strings.ToLower(rand.Text()[:5])
	return &run{options: o, label: label, folder: folder, kubectl: kubectl, own: cluster.Find(o.kubeconfig), progress: &progress{say: say}}, err
}

// prepare gets the cluster, the suite's program and the images ready.
func (r *run) prepare(ctx context.Context) error {
	defer r.progress.remind(reminder)()
	var set images.Set
	group, shared := errgroup.WithContext(ctx)
	group.Go(func() (err error) {
		if r.kubeconfig == "" {
			r.own, err = r.startCluster(shared)
			return err
		}
		if err := r.ask(shared, "get", "--raw=/version", "--request-timeout=1m"); err != nil {
			return fmt.Errorf("the cluster of %s does not answer: %w", r.kubeconfig, err)
		}
		return nil
	})
	group.Go(func() (err error) {
		defer r.progress.begin("compiling the suite, which takes minutes the first time")()
		if said, err := exec.CommandContext(shared, "go", "test", "-c", "-vet=off", "-ldflags=-s -w", "-o", r.folder, suite).CombinedOutput(); err != nil {
			return fmt.Errorf("compile the suite: %w: %s", err, said)
		}
		if !r.deployed {
			r.providers, err = mirror.Prepare(shared, os.Stderr, "kubernetes")
		}
		return err
	})
	if r.needsImages() {
		build := parts[r.part].images
		if r.deployed {
			build = images.Builder.Agent
		}
		group.Go(func() (err error) {
			set, err = build(r.builder(), shared)
			return err
		})
	}
	if err := group.Wait(); err != nil || !r.needsImages() {
		return err
	}
	return r.deliver(ctx, set)
}

func (r *run) builder() images.Builder {
	return images.Builder{Root: ".", Folder: r.folder, Begin: r.progress.begin}
}

func (r *run) startCluster(ctx context.Context) (*cluster.Cluster, error) {
	if err := cluster.Check(); err != nil {
		return nil, fmt.Errorf("%w; name a cluster instead, with make kubernetes KUBECONFIG=FILE (test/deployment/README.md)", err)
	}
	logs := filepath.Join(r.part.results(), "cluster")
	if err := os.RemoveAll(logs); err != nil {
		return nil, err
	}
	defer r.progress.begin("starting a cluster")()
	return cluster.Start(ctx, logs)
}

// deliver brings the images to the cluster, and writes their digests for the suite.
func (r *run) deliver(ctx context.Context, set images.Set) error {
	defer r.progress.begin("bringing the images to the cluster")()
	digests, err := set.Digests()
	if err != nil {
		return err
	}
	if err := release.Digests(digests).Write(r.folder); err != nil {
		return err
	}
	if r.registry != "" {
		return set.Push(ctx, r.registry)
	}
	archive := filepath.Join(r.folder, "images.tar")
	if err := set.WriteArchive(archive); err != nil {
		return err
	}
	if r.load == "" {
		return r.own.Load(ctx, archive)
	}
	if said, err := exec.CommandContext(ctx, "sh", "-c", r.load+` "$0"`, archive).CombinedOutput(); err != nil {
		return fmt.Errorf("LOAD failed: %w: %s", err, said)
	}
	return nil
}

// command returns a command that can reach this run's cluster, and is configured for no other.
func (r *run) command(ctx context.Context, words ...string) (*exec.Cmd, error) {
	kubeconfig := r.kubeconfig
	environ := slices.DeleteFunc(os.Environ(), func(variable string) bool {
		// Terraform's provider and backend prefer KUBE_HOST, KUBE_CTX and others to the kubeconfig.
		return strings.HasPrefix(variable, "KUBE_") || strings.HasPrefix(variable, "KUBERNETES_") || !r.deployed && strings.HasPrefix(variable, "TF_")
	})
	if r.own != nil {
		enter, err := r.own.Enter()
		if err != nil {
			return nil, err
		}
		words, kubeconfig, environ = append(enter, words...), r.own.Kubeconfig(), append(environ, "NO_PROXY=*")
	}
	if r.providers != "" {
		environ = append(environ, "TF_CLI_CONFIG_FILE="+r.providers)
	}
	command := exec.CommandContext(ctx, words[0], words[1:]...)
	command.Env = slices.Concat(environ, []string{
		"KUBECONFIG=" + kubeconfig, "KUBE_CONFIG_PATH=" + kubeconfig, "KUBECACHEDIR=" + filepath.Join(r.folder, "cache"),
		"TMPDIR=" + r.folder, "CHECKPOINT_DISABLE=1", "PATH=" + os.Getenv("PATH") + ":" + filepath.Dir(r.kubectl),
	})
	// In a process group of its own, it does not get the terminal's Ctrl-C, and can be ended together with its children.
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	command.Cancel = func() error { return syscall.Kill(-command.Process.Pid, syscall.SIGKILL) }
	return command, nil
}

// ask runs kubectl.
func (r *run) ask(ctx context.Context, args ...string) error {
	command, err := r.command(ctx, append([]string{r.kubectl}, args...)...)
	if err != nil {
		return err
	}
	said, err := command.CombinedOutput()
	if err != nil {
		return fmt.Errorf("kubectl %s: %w: %s", strings.Join(args, " "), err, said)
	}
	return nil
}

func (r *run) runSuite(ctx context.Context, output io.Writer) error {
	root, err := os.Getwd()
	if err != nil {
		return err
	}
	command, err := r.command(ctx, filepath.Join(r.folder, "suite.test"), "-test.v", "-test.timeout=90m", "-test.run="+r.tests(),
		"-folder="+r.folder, "-label="+r.label, "-registry="+cmp.Or(r.registry, images.LocalRegistry), "-only="+r.only, "-agents="+strconv.FormatBool(r.usesAgents()),
		"-deployed="+strconv.FormatBool(r.deployed), "-report="+filepath.Join(root, report), "-results="+filepath.Join(root, r.part.results()))
	if err != nil {
		return err
	}
	command.Args = append(command.Args, r.asked.Args()...)
	command.Dir, command.Stdout, command.Stderr = suite, output, os.Stderr
	if r.deployed {
		// Terraform must release the lock of a state that outlives the run, so it gets the signal that lets it stop in order.
		command.Cancel = func() error { return syscall.Kill(-command.Process.Pid, syscall.SIGINT) }
	}
	// The suite ends itself and its children when this pipe closes, which happens even if this process is killed.
	if _, err := command.StdinPipe(); err != nil {
		return err
	}
	r.touched = r.kubeconfig != "" && r.needsImages()
	if err := command.Start(); err != nil {
		return err
	}
	err = command.Wait()
	_ = syscall.Kill(-command.Process.Pid, syscall.SIGTERM) // the children that a crash or a timeout of the suite left
	return err
}

// cleanUp removes the cluster if this run started it, and otherwise whatever the suite left in it.
func (r *run) cleanUp(ctx context.Context) (err error) {
	say("cleaning up")
	if r.touched {
		if err = r.sweep(ctx); err != nil {
			err = fmt.Errorf("%w\ndelete the objects and uncordon the node that have the label %s", err, r.label)
		}
	}
	if r.own != nil {
		err = errors.Join(err, r.own.Stop())
	}
	return errors.Join(err, os.RemoveAll(r.folder))
}

func (r *run) sweep(ctx context.Context) (err error) {
	if r.own != nil {
		err = r.own.Connect(ctx)
	}
	key, _, _ := strings.Cut(r.label, "=")
	commands := [][]string{{"delete", "namespaces", "--timeout=10m"}}
	if !r.deployed {
		commands = append([][]string{
			{"uncordon"},
			{"label", "nodes", key + "-"},
			{"delete", "customresourcedefinitions", "--timeout=2m"}, // while KEDA still runs, and removes its finalizers
			{"delete", "apiservices,validatingwebhookconfigurations,clusterrolebindings,clusterroles"},
			{"delete", "rolebindings", "--namespace=kube-system"},
		}, commands...)
	}
	for _, args := range commands {
		failure := r.ask(ctx, append(args, "--selector="+r.label)...)
		err = errors.Join(err, failure)
	}
	return err
}

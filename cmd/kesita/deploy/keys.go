package deploy

import (
	"context"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/cmd/kesita/signature"
	"github.com/kesita/platform/internal/variables"
	"github.com/kesita/platform/worker/operator"
)

// trustedFile lists the public keys whose signatures count, in production's root. It does not end in .pem, which teams tell git to ignore.
const trustedFile = "trusted-keys.pub"

type releaseKeyCommand struct {
	File       string `arg:"" type:"path" help:"The private key, outside your repository. It is created unless it exists."`
	Production string `default:"deploy/production" placeholder:"DIR" help:"Terraform root of production's workers. Default: deploy/production."`
}

// Run implements kong's command.
func (c releaseKeyCommand) Run(ctx context.Context, s *operator.Session) error {
	if err := requireRoot("--production", c.Production); err != nil {
		return err
	}
	key, err := readKey(c.File)
	created := errors.Is(err, fs.ErrNotExist)
	if created && wouldBeCommitted(ctx, c.Production, c.File) {
		err = fmt.Errorf("git would commit the private key %s; name a file outside your repository", c.File)
	} else if created {
		key, err = createKey(c.File)
	}
	if err != nil {
		return operator.Refused(err)
	}
	trusted, err := trust(c.Production, publicOf(key))
	if err != nil {
		return operator.Refused(err)
	}
	if (release.Tree{Production: c.Production}).SignedByOthers(trusted) {
		step(s, "warning: another key has signed production's release; add it too, or you cannot plan that release or roll back to it")
	}
	return s.Print(addedKey{c.File, created, filepath.Join(c.Production, trustedFile)})
}

// wouldBeCommitted says whether an absolute path is in the repository of a root, and not ignored there.
func wouldBeCommitted(ctx context.Context, root, file string) bool {
	exit, is := errors.AsType[*exec.ExitError](exec.CommandContext(ctx, "git", "-C", root, "check-ignore", "--quiet", "--", file).Run())
	return is && exit.ExitCode() == 1
}

// addedKey is what release key prints.
type addedKey struct {
	Key     string `json:"key"`
	Created bool   `json:"created"`
	Trusted string `json:"trusted"`
}

func (k addedKey) WriteText(out io.Writer) {
	if k.Created {
		_, _ = fmt.Fprintf(out, "Your new private key is %s. Keep it secret, and out of git.\n", k.Key)
	}
	_, _ = fmt.Fprintf(out, "%s lists its public key. Commit that file.\n", k.Trusted)
}

func createKey(file string) (ed25519.PrivateKey, error) {
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		return nil, err
	}
	encoded, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return nil, err
	}
	out, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}
	return key, errors.Join(pem.Encode(out, &pem.Block{Type: "PRIVATE KEY", Bytes: encoded}), out.Close())
}

func readKey(file string) (ed25519.PrivateKey, error) {
	if strings.Contains(file, "PRIVATE KEY") { // the error of ReadFile would print it
		return nil, fmt.Errorf("the command takes the name of a file; put a key's text into %s", variables.SigningKey)
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("read the signing key: %w", err)
	}
	key, err := signature.ParseKey(string(text))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", file, err)
	}
	return key, nil
}

func signingKey(s *operator.Session) (ed25519.PrivateKey, error) {
	key, err := signature.ParseKey(s.Getenv(variables.SigningKey))
	if err != nil {
		return nil, operator.Refused(fmt.Errorf("read %s: %w", variables.SigningKey, err))
	}
	return key, nil
}

func publicOf(key ed25519.PrivateKey) ed25519.PublicKey {
	public, _ := key.Public().(ed25519.PublicKey)
	return public
}

func lists(trusted signature.Trusted, key ed25519.PublicKey) bool {
	return slices.ContainsFunc(trusted, func(one ed25519.PublicKey) bool { return one.Equal(key) })
}

// trust adds a key to a root's trustedFile, whose other keys and comments stay, and returns all of its keys.
func trust(root string, key ed25519.PublicKey) (signature.Trusted, error) {
	file := filepath.Join(root, trustedFile)
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		text = []byte("These keys may sign releases. Text between them is ignored, so note whose each one is.\n")
	} else if err != nil {
		return nil, err
	}
	trusted, _ := signature.ParseTrusted(string(text)) // it may have none yet
	if lists(trusted, key) {
		return trusted, nil
	}
	encoded, err := x509.MarshalPKIXPublicKey(key)
	if err != nil {
		return nil, err
	}
	text = fmt.Appendf(text, "\n%s", pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: encoded}))
	return append(trusted, key), os.WriteFile(file, text, 0o644)
}

// trustedKeys returns the keys of the variable or else of a root's trustedFile, and which of the two it has read. The variable wins,
// because a pull request cannot change it. The error matches fs.ErrNotExist if there is neither.
func trustedKeys(ctx context.Context, s *operator.Session, root string) (trusted signature.Trusted, source string, err error) {
	source, text := variables.TrustedKeys, []byte(s.Getenv(variables.TrustedKeys))
	if len(text) == 0 {
		source = filepath.Join(root, trustedFile)
		if text, err = os.ReadFile(source); err != nil {
			return nil, source, fmt.Errorf("read the trusted keys: %w; %s", err, adviceWithoutKeys(ctx, root))
		}
	}
	if trusted, err = signature.ParseTrusted(string(text)); err != nil {
		return nil, source, fmt.Errorf("read %s: %w", source, err)
	}
	return trusted, source, nil
}

// adviceWithoutKeys says how to get a trustedFile. A rollback deletes one that was first committed together with the reverted release.
// It is not read from git's history, because the team may have deleted it to withdraw a key.
func adviceWithoutKeys(ctx context.Context, root string) string {
	deletion, _ := exec.CommandContext(ctx, "git", "-C", root, "log", "-1", "--diff-filter=D", "--format=%h", "--", trustedFile).Output()
	if commit := strings.TrimSpace(string(deletion)); commit != "" {
		return fmt.Sprintf("if a rollback has deleted the file, run: git restore --source=%s~ %s", commit, filepath.Join(root, trustedFile))
	}
	return "add your key with kesita release key, or set " + variables.TrustedKeys
}

// promotionKeys are the keys of one promotion.
type promotionKeys struct {
	// signing is nil if it is not needed.
	signing ed25519.PrivateKey
	trusted signature.Trusted
	// unlisted says that nothing lists the trusted keys yet. The signing key then counts, unless another has signed production's release.
	unlisted bool
}

func (c releasePromoteCommand) keys(ctx context.Context, s *operator.Session) (promotionKeys, error) {
	trusted, source, err := trustedKeys(ctx, s, c.Production)
	keys := promotionKeys{trusted: trusted, unlisted: errors.Is(err, fs.ErrNotExist)}
	hasKey := c.Key+s.Getenv(variables.SigningKey) != ""
	switch {
	case err != nil && !keys.unlisted, c.Only == "plan" && (err == nil || !hasKey):
		return keys, err
	case !hasKey:
		return keys, fmt.Errorf("name the signing key with --key, or set %s; kesita release key makes one", variables.SigningKey)
	case c.Key != "":
		keys.signing, err = readKey(c.Key)
	default:
		keys.signing, err = signingKey(s)
	}
	if err != nil {
		return keys, err
	}
	own := signature.Trusted{publicOf(keys.signing)}
	if keys.unlisted && !(release.Tree{Production: c.Production}).SignedByOthers(own) {
		keys.trusted = own
	}
	if !lists(keys.trusted, own[0]) {
		return keys, fmt.Errorf("this signing key is not trusted, because %s does not list it; use your team's key, or add this one (docs/release.md#keys)", source)
	}
	return keys, nil
}

package deploy

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kesita/platform/cmd/kesita/image"
	"github.com/kesita/platform/cmd/kesita/internal/oci"
	"github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/worker/operator"
)

// sign signs the report and the images that it is about, brings those to production's registry, and makes them the release of its root.
func (c releasePromoteCommand) sign(ctx context.Context, s *operator.Session, key ed25519.PrivateKey) (verdict release.Verdict, err error) {
	var report release.Evidence
	if err := readJSON(c.Report, &report); errors.Is(err, fs.ErrNotExist) {
		return verdict, fmt.Errorf("there is no report %s; the staging test writes it (docs/verify.md)", c.Report)
	} else if err != nil {
		return verdict, err
	}
	built, staged, err := c.candidate(report)
	if err != nil {
		return verdict, err
	}
	if c.Only != "sign" {
		if err := c.recordStagingNamespace(ctx, s); err != nil {
			return verdict, err
		}
	}
	verdict, sealed, err := release.Tree{Staging: c.Staging}.Sign(report, staged.digests(), key)
	if err != nil || len(verdict.Refusals) > 0 {
		return verdict, err
	}
	if report.Finished.Before(signedEvidence(c.Production).Finished) {
		return verdict, fmt.Errorf("%s is older than the evidence in %s, so production would return to an earlier build. "+
			"To plan the release that it names now, add --only plan", c.Report, c.Production)
	}
	maps.DeleteFunc(staged, func(name string, _ releasedImage) bool { return report.Digests[name] == "" })
	maps.DeleteFunc(built.Images, func(name string, _ image.Built) bool { return report.Digests[name] == "" })
	if built.Images == nil {
		err = c.copyImages(ctx, s, report, key)
	} else if _, err = built.push(ctx, s, c.From, c.Registry, key); err == nil {
		err = os.WriteFile(filepath.Join(c.From, release.EvidenceFile), sealed, 0o644)
	}
	if err != nil {
		return verdict, err
	}
	return verdict, errors.Join(staged.write(c.Production), os.WriteFile(filepath.Join(c.Production, release.EvidenceFile), sealed, 0o644))
}

// candidate returns the images that the report must be about, and their build if they are to be pushed from its folder.
//
// They are those that staging's root names, except that a build counts if it was named with --from, or if it is what the tests ran:
// a pipeline that builds again in order to sign has the previous release in that root.
func (c releasePromoteCommand) candidate(report release.Evidence) (built builtRelease, images releasedImages, err error) {
	if c.Staging != "" {
		if images, err = readImages(c.Staging); err != nil {
			return built, nil, err
		}
	}
	if named := c.From != workFolder; named || exists(filepath.Join(c.From, "images.json")) && !images.staged() {
		if built, err = readBuild(c.From); err != nil {
			return built, nil, err
		}
		if named || len(images) == 0 || built.contains(report.Digests) {
			ofBuild, err := readImages(c.From)
			for name, one := range images {
				if one.Digest == ofBuild[name].Digest {
					ofBuild[name] = one
				}
			}
			return built, ofBuild, err
		}
	}
	if len(images) == 0 { // the root has its digest in a .tf file
		images = releasedImages{}
		for name, digest := range report.Digests {
			images[name] = releasedImage{Digest: digest}
		}
	}
	return builtRelease{}, images, nil
}

func (r builtRelease) contains(digests release.Digests) bool {
	for name, digest := range digests {
		if r.Images[name].Digest != digest {
			return false
		}
	}
	return true
}

// copyImages copies the tested images from staging's registry, unless production's has them, and signs them there.
func (c releasePromoteCommand) copyImages(ctx context.Context, s *operator.Session, report release.Evidence, key ed25519.PrivateKey) error {
	host, below, err := oci.ParseRegistry(c.Registry)
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(report.Digests)) {
		to, from := host.Repo(below, name).Digest(report.Digests[name]), report.Repositories[name]
		if c.StagingRegistry != "" || from == "" {
			from = strings.TrimSuffix(cmp.Or(c.StagingRegistry, c.Registry), "/") + "/" + name
		}
		tested, err := oci.Open(ctx, to.Name())
		if err != nil {
			if tested, err = oci.Open(ctx, from+"@"+to.DigestStr()); err != nil {
				return fmt.Errorf("%w; log in to staging's registry, or name it with --staging-registry", err)
			}
			step(s, "copy %s to %s", tested.At, c.Registry)
		}
		step(s, "sign %s", to)
		modules, err := tested.Modules()
		if err != nil {
			return fmt.Errorf("%s: %w", tested.At, err)
		}
		if err := tested.CopyTo(ctx, to.Context()); err != nil {
			return err
		}
		if err := oci.Sign(ctx, to, modules, key); err != nil {
			return err
		}
	}
	return nil
}

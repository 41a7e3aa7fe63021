package deploy

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/worker/operator"
)

// concludeRelease shows a verdict, and ends with 1 if it has refusals.
func concludeRelease(s *operator.Session, v release.Verdict, err error) error {
	if err != nil {
		return operator.Refused(err)
	}
	if err := s.Print(releaseVerdict(v)); err != nil || len(v.Refusals) == 0 {
		return err
	}
	return operator.ExitStatus(operator.ExitFailedWork)
}

type releaseVerdict release.Verdict

func (v releaseVerdict) WriteText(out io.Writer) {
	for _, one := range v.Refusals {
		_, _ = fmt.Fprintf(out, "refused\t%s\t%s\n", one.Rule, operator.Printable(one.Reason))
	}
	if len(v.Refusals) > 0 {
		_, _ = fmt.Fprintln(out, "What to do about each: docs/release.md#rules")
		return
	}
	e := v.Evidence
	_, _ = fmt.Fprintf(out, "passed\t%d tests of %s, at %s\n", len(e.Passed), operator.Printable(shortRevision(e.Revision)), e.Finished.Format(time.RFC3339))
	switch {
	case e.Platform == release.PlatformKubernetes:
		_, _ = fmt.Fprintf(out, "against\tKubernetes\nnamespace\t%s (%s)\n", operator.Printable(e.Namespace.Name), operator.Printable(e.Namespace.UID))
	case e.Environment != "":
		_, _ = fmt.Fprintln(out, "against\tnot recorded")
	default:
		_, _ = fmt.Fprintf(out, "against\t%s\ndatabase\t%s\n", operator.Printable(e.ResourceManager), operator.Printable(e.Database))
	}
	for _, name := range slices.Sorted(maps.Keys(e.Digests)) {
		_, _ = fmt.Fprintf(out, "%s\t%s\n", name, e.Digests[name])
	}
	for _, one := range v.Replacements {
		writeReplacement(out, one, e.Revision)
	}
}

// writeReplacement says what production runs and what replaces it. revision is that of the planned image.
func writeReplacement(out io.Writer, r release.Replacement, revision string) {
	describe := func(digest, revision string) string {
		switch {
		case digest == "":
			return "no worker of " + r.Name
		case revision == "":
			return r.Name + "@" + digest
		}
		return fmt.Sprintf("%s@%s, tested at commit %s", r.Name, digest, operator.Printable(shortRevision(revision)))
	}
	_, _ = fmt.Fprintf(out, "\nproduction runs\t%s\n", describe(r.Running, r.RunningRevision))
	if r.Running == r.Planned {
		_, _ = fmt.Fprintln(out, "after the apply\tunchanged")
		return
	}
	_, _ = fmt.Fprintf(out, "after the apply\t%s\n", describe(r.Planned, revision))
	if r.Older {
		_, _ = fmt.Fprintln(out, "This is an OLDER release than production runs. Apply it only if you mean to roll back.")
	}
	if r.Unrecorded {
		_, _ = fmt.Fprintln(out, "This clone has no evidence of what production runs, which may be a colleague's newer release or an urgent fix. Have you pulled?")
	}
}

// shortRevision abbreviates a commit's hash, and keeps the mark of uncommitted changes.
func shortRevision(revision string) string {
	commit := strings.TrimSuffix(revision, "-dirty")
	return fmt.Sprintf("%.12s%s", commit, revision[len(commit):])
}

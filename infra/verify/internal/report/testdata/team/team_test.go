package team_test

import (
	"os"
	"testing"

	"github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/infra/verify/internal/report"
)

func TestStaging(t *testing.T) {
	report.Finish(t, report.Begin(t, os.Getenv("REPORT")), release.Evidence{Passed: map[string]bool{"Works": true}})
	if os.Getenv("FAIL") != "" {
		t.Fail()
	}
}

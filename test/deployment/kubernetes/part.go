package main

import (
	"context"
	"path/filepath"

	"github.com/kesita/platform/test/deployment/kubernetes/images"
)

// part is a part of the suite, by the name of its target in the Makefile. Two parts do not fit into the cluster at the same time.
type part string

const (
	staging     part = "kubernetes"
	pipeline    part = "pipeline"
	autoscaling part = "autoscaling"
)

// parts has the tests of each part, as a pattern for -test.run, and builds the images that they need.
var parts = map[part]struct { //nolint:gochecknoglobals // a table that is only read
	tests  string
	images func(images.Builder, context.Context) (images.Set, error)
}{
	staging:     {"^Test(Staging|Page_)", images.Builder.All},
	pipeline:    {"^TestPipeline$", images.Builder.Pipeline},
	autoscaling: {"^TestAutoscaling$", images.Builder.Autoscaling},
}

// results is the folder for the logs of a failed run.
func (p part) results() string { return filepath.Join("test-results", string(p)) }

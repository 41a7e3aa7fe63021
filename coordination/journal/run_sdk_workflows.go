package journal

import (
	"context"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"sync"
)

// SDKName returns the name under which the SDK looks up a workflow that was registered with
// dbos.RegisterWorkflow. configName is the name of its configured instance, or empty.
func SDKName(name, configName string) string {
	if configName == "" {
		return name
	}
	return name + "/" + configName
}

// NoteSDKWorkflows records the SDKName of each workflow that this executor has registered directly
// with the SDK. A peer that lacks such a workflow then leaves it to this executor instead of
// parking it.
func (j *Journal) NoteSDKWorkflows(ctx context.Context, names []string) error {
	if _, err := j.control.Exec(ctx, runQueries.Get("note_sdk_workflows"), j.executor, names); err != nil {
		return fmt.Errorf("record the SDK's workflows: %w", err)
	}
	return nil
}

// NoteSDKProcess records a checksum of this executor's executable, and the queues of dbos.ListenQueues. Call it after
// NoteSDKWorkflows.
func (j *Journal) NoteSDKProcess(ctx context.Context, queues []string) error {
	if _, err := j.control.Exec(ctx, runQueries.Get("note_sdk_process"), j.executor, executable(), queues); err != nil {
		return fmt.Errorf("record the SDK's queues: %w", err)
	}
	return nil
}

// executable returns a checksum of this process's executable, or "" if that cannot be read.
var executable = sync.OnceValue(func() string { //nolint:gochecknoglobals // constant for the process
	path, _ := os.Executable() // after an error, Open fails
	file, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer func() { _ = file.Close() }()
	sum := crc32.NewIEEE()
	size, err := io.Copy(sum, file)
	if err != nil {
		return ""
	}
	return fmt.Sprintf("%d-%08x", size, sum.Sum32())
})

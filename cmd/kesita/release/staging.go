package release

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
)

// This file has the rule evidence-staging.

const foundationFile = "foundation.auto.tfvars.json"

// staging identifies that deployment: by its namespace on Kubernetes, and by its database server on Azure.
type staging struct {
	Namespace Namespace
	Database  struct {
		ID string `json:"resource_id"`
	}
}

// presentStaging returns what staging's root says about it. The error matches fs.ErrNotExist if the root says nothing.
func (t Tree) presentStaging() (staging, error) {
	var file struct{ Foundation staging }
	err := read(&file, t.Staging, foundationFile)
	if errors.Is(err, fs.ErrNotExist) {
		err = read(&file.Foundation.Namespace, t.Staging, NamespaceFile)
	}
	if err != nil {
		return staging{}, fmt.Errorf("find out which deployment is staging: %w", err)
	}
	return file.Foundation, nil
}

// allStagings returns the present staging, and then those that git remembers, for evidence that was signed without a look at staging.
func (t Tree) allStagings(ctx context.Context) (all []staging, err error) {
	if present, err := t.presentStaging(); err == nil {
		all = append(all, present)
	} else if !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, text := range history(ctx, t.Staging, foundationFile) {
		if file := new(struct{ Foundation staging }); json.Unmarshal(text, file) == nil {
			all = append(all, file.Foundation)
		}
	}
	for _, text := range history(ctx, t.Staging, NamespaceFile) {
		if one := new(staging); json.Unmarshal(text, &one.Namespace) == nil {
			all = append(all, *one)
		}
	}
	return all, ctx.Err()
}

// checkStaging refuses evidence that comes from none of the stagings.
func (v *Verdict) checkStaging(all ...staging) {
	if len(all) == 0 {
		v.refuse("evidence-staging", "staging's root has neither %s nor %s, so nothing says which deployment is staging", foundationFile, NamespaceFile)
	} else if !slices.ContainsFunc(all, func(s staging) bool { return s.mismatch(v.Evidence) == "" }) {
		v.refuse("evidence-staging", "%s", all[0].mismatch(v.Evidence))
	}
}

// mismatch says why evidence does not come from this staging, or returns "".
func (s staging) mismatch(e Evidence) string {
	azure := []string{"https://management.azure.com", "https://management.usgovcloudapi.net", "https://management.chinacloudapi.cn"}
	switch onAzure := cmp.Or(e.Platform, PlatformAzure) == PlatformAzure; {
	case onAzure && !slices.Contains(azure, strings.TrimSuffix(e.ResourceManager, "/")):
		return fmt.Sprintf("the tests ran against %q, which is not Azure", e.ResourceManager)
	case onAzure && (s.Database.ID == "" || group(e.Database) != group(s.Database.ID)):
		return fmt.Sprintf("the tests ran on %q, and staging is %q", e.Database, group(s.Database.ID))
	case !onAzure && s.Namespace.UID == "":
		return "staging's " + foundationFile + " has no namespace.uid, which identifies its cluster"
	case !onAzure && e.Namespace != s.Namespace:
		return fmt.Sprintf("the tests ran in the namespace %q with the UID %q, and staging is %q with the UID %q, according to its %s or %s",
			e.Namespace.Name, e.Namespace.UID, s.Namespace.Name, s.Namespace.UID, foundationFile, NamespaceFile)
	}
	return ""
}

// group is the subscription and resource group of a resource ID. A restore makes a new server in the same group.
func group(id string) string {
	before, _, _ := strings.Cut(strings.ToLower(id), "/providers/")
	return before
}

package release_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/release"
)

type object = map[string]any

const actionGroup = "/subscriptions/1/resourceGroups/shop/providers/Microsoft.Insights/actionGroups/on-call"

func digest() string { return "sha256:" + strings.Repeat("a", 64) }

// running is an app or a job with one container. One without arguments has the probes of a worker.
func running(image string, arguments ...string) object {
	container := object{"image": "shop.azurecr.io/" + image + "@" + digest(), "args": arguments}
	if len(arguments) > 0 {
		return object{"template": []object{{"min_replicas": 1, "max_replicas": 1, "container": []object{container}}}}
	}
	for _, probe := range []string{"startup", "liveness", "readiness"} {
		container[probe+"_probe"] = []object{{"transport": "HTTP", "path": "/" + probe}}
	}
	return object{"template": []object{{"min_replicas": 2, "max_replicas": 2, "container": []object{container}}}}
}

func kept(kind string, resource object) object {
	return object{"mode": "managed", "type": kind, "change": object{"actions": []string{"no-op"}, "before": resource, "after": resource}}
}

func app(image string, arguments ...string) object {
	return kept("azurerm_container_app", running(image, arguments...))
}

func job(image string) object { return kept("azurerm_container_app_job", running(image, "migrate")) }

func deletedWorker(image string) object {
	return object{"mode": "managed", "type": "azurerm_container_app", "change": object{"actions": []string{"delete"}, "before": running(image), "after": nil}}
}

// earlier is an app that is kept for an earlier version.
func earlier(image string) object {
	resource := running(image)
	resource["template"].([]object)[0]["container"].([]object)[0]["env"] = []object{{"name": "KESITA_EARLIER_VERSION", "value": "true"}}
	return kept("azurerm_container_app", resource)
}

func alert() object {
	action := object{"action_groups": []string{actionGroup}, "custom_properties": object{"alert": "live_replicas"}}
	return kept("azurerm_monitor_scheduled_query_rules_alert_v2", object{"enabled": true, "action": []object{action}})
}

// brokenPlanRules checks a plan in a team's repository, which has folders of its own and only an installed copy of the modules.
// test/deployment/release checks real plans, the evidence and the signatures.
func brokenPlanRules(t *testing.T, images []string, changes []object) []string {
	t.Helper()
	root := t.TempDir()
	tree := release.Tree{Root: root, Staging: filepath.Join(root, "test"), Production: filepath.Join(root, "live")}
	const installed = ".terraform/modules/workers/modules/operations"
	for name, content := range map[string]object{
		"plan.json":                            {"complete": true, "resource_changes": changes},
		"test/foundation.auto.tfvars.json":     {},
		"live/.terraform/modules/modules.json": {"Modules": []object{{"Dir": "."}, {"Dir": installed}}},
		"live/" + installed + "/alerts.json":   {"live_replicas": object{"per_service": true}},
	} {
		text, err := json.Marshal(content)
		require.NoError(t, err)
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(root, name)), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(root, name), text, 0o600))
	}
	digests := release.Digests{}
	for _, name := range images {
		digests[name] = digest()
	}
	require.NoError(t, digests.Write(tree.Production))
	verdict, err := tree.Check(t.Context(), "no registry", []string{filepath.Join(root, "plan.json")}, nil)
	require.NoError(t, err)
	var rules []string
	for _, refusal := range verdict.Refusals {
		if strings.HasPrefix(refusal.Rule, "plan-") {
			rules = append(rules, refusal.Rule)
		}
	}
	return rules
}

func TestCheck_JudgesThePlanOfAnyService(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		images  []string
		changes []object
		broken  []string
	}{
		"OneImageAsWorkerMigrationAndConsole": {[]string{"shop"}, []object{app("shop"), job("shop"), app("shop", "console"), alert()}, nil},
		"AnImageThatOnlyMigrates":             {[]string{"shop", "schema"}, []object{app("shop"), job("schema"), alert()}, nil},
		"AServiceThatRunsOnlyInStaging":       {[]string{"shop", "mailer"}, []object{app("shop"), alert()}, nil},
		"ARemovedServiceOfTheRelease":         {[]string{"shop", "mailer"}, []object{app("shop"), deletedWorker("mailer"), alert()}, []string{"plan-replicas"}},
		"NoWorkerAtAll":                       {[]string{"shop"}, []object{alert()}, []string{"plan-replicas"}},
		"ADeletedWorkerWhoseImageStillHelps":  {[]string{"shop"}, []object{deletedWorker("shop"), app("shop", "console"), alert()}, []string{"plan-replicas"}},
		"AnEarlierVersionWithoutEvidence":     {[]string{"shop"}, []object{app("shop"), earlier("shop"), alert()}, []string{"plan-digests"}},
		"OnlyAnEarlierVersion":                {[]string{"shop"}, []object{earlier("shop"), job("shop"), alert()}, []string{"plan-replicas", "plan-digests"}},
		"AReplayCheckWithoutItsWorker":        {[]string{"shop"}, []object{kept("azurerm_container_app_job", running("shop", "replay", "gate")), alert()}, []string{"plan-replicas"}},
		"AReplayCheckBesideItsWorker":         {[]string{"shop"}, []object{app("shop"), kept("azurerm_container_app_job", running("shop", "replay", "gate")), alert()}, nil},
		"TwoServicesOfOneImageWithOneAlert":   {[]string{"shop"}, []object{app("shop"), app("shop"), alert()}, []string{"plan-alerts"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			require.Equal(t, c.broken, brokenPlanRules(t, c.images, c.changes))
		})
	}
}

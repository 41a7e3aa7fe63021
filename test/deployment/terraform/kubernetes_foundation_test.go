//go:build integration

package terraform_test

import (
	"archive/zip"
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestKubernetes_TheFoundationsExamplePlansFromNothingAndSavesNoSecret(t *testing.T) {
	t.Parallel()
	const secret = "a-value-that-no-plan-may-hold"
	b := newBench(t)
	root := regexp.MustCompile("(?s)```hcl\n(.*?)```").FindStringSubmatch(read(t, "modules/kubernetes_foundation/README.md"))[1]
	b.write(t, "root/main.tf", strings.NewReplacer("git::https://github.com/kesita/platform/", "..", "?ref=COMMIT_HASH", "").Replace(root))
	b.write(t, "root/release.tf", `variable "release" { type = any }`)
	plan := b.plan(t, "root", releaseOf("orders"), `-var=secrets={ administrator = "`+secret+`", "orders/PAYMENT_KEY" = "`+secret+`" }`)

	assert.Equal(t, map[string]string{
		"shop-orders": "orders", "shop-orders-migration": "orders adopt --application orders --yes --create-database",
		"shop-console": "orders console --address :8080",
	}, podCommands(t, plan))
	assert.Contains(t, plan.text, `"name":"ADMIN_DATABASE_PASSWORD"`)
	assert.NotContains(t, plan.text, "ORDERS_WORKER_PASSWORD", "an adopted application has one login")

	var created []string
	for _, one := range after[struct{ Metadata [1]struct{ Name string } }](t, plan, "kubernetes_secret_v1") {
		created = append(created, one.Metadata[0].Name)
	}
	references := regexp.MustCompile(`"secret_key_ref":\[\{"key":"\w+","name":"([^"]+)"`).FindAllStringSubmatch(plan.text, -1)
	require.NotEmpty(t, references)
	for _, reference := range references {
		assert.Contains(t, created, reference[1])
	}

	saved, err := zip.OpenReader(filepath.Join(b.folder, "root", "plan"))
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, saved.Close()) })
	for _, file := range saved.File {
		content, err := fs.ReadFile(saved, file.Name)
		require.NoError(t, err)
		assert.NotContains(t, string(content), secret, file.Name)
	}
}

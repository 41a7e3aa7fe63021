//go:build infrastructure

package azure_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/deployment/azure"
	"github.com/kesita/platform/test/deployment/azure/arm"
	"github.com/kesita/platform/test/deployment/azure/catalog"
)

// Azure lists these parameters as read-only: a module that writes one fails at its first apply.
func TestAReadOnlyParameterIsNotWrittenEvenWithItsOwnValue(t *testing.T) {
	t.Parallel()
	cloud := azure.Start(t, azure.Options{})
	stage(t, cloud)
	server := cloud.Subscription() + "/resourceGroups/" + group + "/providers/" + catalog.Server + "/kesita"
	require.NoError(t, cloud.Put(t.Context(), server, arm.Document{"location": "westeurope", "properties": map[string]any{"version": "15"}}))
	write := func(name, value string) error {
		return cloud.Put(t.Context(), server+"/configurations/"+name, arm.Document{"properties": map[string]any{"value": value}})
	}
	for name, value := range map[string]string{
		"client_connection_check_interval": "0", "reserved_connections": "5", "superuser_reserved_connections": "10", "synchronous_commit": "on",
	} {
		require.ErrorContains(t, write(name, value), "read-only", name)
	}
	require.NoError(t, write("tcp_keepalives_idle", "15"))
}

// The modules pin a version, and the machine may have a newer one besides: it is not taken.
func TestAServerHasTheVersionThatIsAskedFor(t *testing.T) {
	newer := t.TempDir()
	require.NoError(t, os.Chmod(filepath.Dir(newer), 0o755)) // for the account that runs PostgreSQL
	for _, name := range []string{"postgres", "initdb"} {
		require.NoError(t, os.WriteFile(filepath.Join(newer, name), []byte("#!/bin/sh\necho 'postgres (PostgreSQL) 99.1'\n"), 0o755))
	}
	t.Setenv("PATH", newer+":"+os.Getenv("PATH"))
	cloud := azure.Start(t, azure.Options{Run: true})
	stage(t, cloud)
	server := cloud.Subscription() + "/resourceGroups/" + group + "/providers/" + catalog.Server + "/kesita"
	require.NoError(t, cloud.Put(t.Context(), server, arm.Document{"location": "westeurope", "properties": map[string]any{"version": "15"}}))
	require.NotEqual(t, newer, cloud.Databases.Find(server).BinDir())
}

// Microsoft documents it as an error of the provisioning.
func TestAServerIsNotCreatedInAZoneWithItsName(t *testing.T) {
	t.Parallel()
	cloud := azure.Start(t, azure.Options{})
	stage(t, cloud)
	resources := cloud.Subscription() + "/resourceGroups/" + group + "/providers/"
	create := func(zone string) error {
		zone = resources + catalog.Zone + "/" + zone + ".postgres.database.azure.com"
		require.NoError(t, cloud.Put(t.Context(), zone, arm.Document{"location": "global"}))
		return cloud.Put(t.Context(), resources+catalog.Server+"/kesita", arm.Document{
			"location": "westeurope", "properties": map[string]any{"version": "15", "network": map[string]any{"privateDnsZoneArmResourceId": zone}},
		})
	}
	require.ErrorContains(t, create("Kesita"), "must not have the name of the server")
	require.NoError(t, create("private"))
}

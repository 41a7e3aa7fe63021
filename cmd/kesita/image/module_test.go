//go:build infrastructure

package image_test

import (
	"bytes"
	"debug/buildinfo"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/image"
)

const emptyProgram = "package main\n\nfunc main() {}\n"

// moduleOf writes files into a new folder, and returns the options that build it.
func moduleOf(t *testing.T, files map[string]string) image.Options {
	t.Helper()
	source := t.TempDir()
	for name, text := range files {
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(source, name)), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(source, name), []byte(text), 0o600))
	}
	return image.Options{Source: image.Source{Folder: source, Version: "1"}, Platform: "linux/" + runtime.GOARCH, Folder: t.TempDir()}
}

func fileOf(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, name))
	require.NoError(t, err)
	return string(text)
}

func TestBuild_FindsTheProgramsOfAModuleWithoutADockerfile(t *testing.T) {
	t.Parallel()
	options := moduleOf(t, map[string]string{
		"go.mod": "module example.com/Shop/v2\n", "main.go": emptyProgram, "cmd/mailer/main.go": emptyProgram,
		"cmd/shared/shared.go": "package shared\n", "cmd/checks/main_test.go": "package main\n", "cmd/README.md": "",
	})
	built, err := image.Build(t.Context(), options)
	require.NoError(t, err)
	require.Equal(t, []string{"mailer", "shop"}, slices.Sorted(maps.Keys(built)))
	for name, mainPackage := range map[string]string{"shop": "example.com/Shop/v2", "mailer": "example.com/Shop/v2/cmd/mailer"} {
		program, err := image.Program(options.Folder, name, built[name].Digest)
		require.NoError(t, err)
		info, err := buildinfo.Read(bytes.NewReader(program))
		require.NoError(t, err)
		require.Equal(t, mainPackage, info.Path)
	}
}

func TestBuild_RefusesAModuleWithoutAProgramThatCanBeAnImage(t *testing.T) {
	t.Parallel()
	for name, files := range map[string]map[string]string{
		"NoModule":          {"main.go": emptyProgram},
		"ALibrary":          {"go.mod": "module example.com/shop\n", "shop.go": "package shop\n"},
		"ANameWithCapitals": {"go.mod": "module example.com/shop\n", "cmd/Mailer/main.go": emptyProgram},
	} {
		_, err := image.Build(t.Context(), moduleOf(t, files))
		require.ErrorIs(t, err, image.ErrNoProgram, name)
	}
}

// The builder image sets GOTOOLCHAIN=local, and has another Go than go.mod names. Here go is a script that says what it was told.
func TestRecipes_CompileWithTheToolchainOfGoMod(t *testing.T) {
	tools := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(tools, "go"), []byte("#!/bin/sh\necho \"compiled by $GOTOOLCHAIN.\"; exit 1\n"), 0o700))
	t.Setenv("PATH", tools+":"+os.Getenv("PATH"))
	t.Setenv("GOTOOLCHAIN", "local")
	for _, recipe := range []string{"Dockerfile", "cmd/kesita/image/default.Dockerfile"} {
		for line, wanted := range map[string]string{"toolchain go1.99.1 // newest\n": "go1.99.1", "": "auto"} {
			_, err := image.Build(t.Context(), moduleOf(t, map[string]string{
				"Dockerfile": fileOf(t, recipe), "go.mod": "module example.com/shop\n\ngo 1.26.0\n" + line, "cmd/shop/main.go": emptyProgram,
			}))
			require.ErrorContains(t, err, "compiled by "+wanted+".", recipe)
		}
	}
}

func TestRecipes_NameOneBuilderByItsDigest(t *testing.T) {
	t.Parallel()
	builder := regexp.MustCompile(`(?m)^ARG BUILDER=\S+/golang:\S+@sha256:[0-9a-f]{64}$`).FindString(fileOf(t, "Dockerfile"))
	require.NotEmpty(t, builder, "a tag can move")
	require.Contains(t, fileOf(t, "cmd/kesita/image/default.Dockerfile"), builder)
}

func TestRecipes_TheExampleHasTheDefaultOne(t *testing.T) {
	t.Parallel()
	_, recipe, _ := strings.Cut(fileOf(t, "cmd/kesita/image/default.Dockerfile"), "\n")
	require.Contains(t, fileOf(t, "examples/invoices/Dockerfile"), strings.Replace(recipe, "PROGRAM=service", "PROGRAM=invoices", 1))
}

package oci

import (
	"cmp"
	"runtime/debug"
	"slices"
	"strings"
)

type object = map[string]any

// Modules returns what the linker put into the image's program, on its first platform. It returns nil if no program says that.
func (i Image) Modules() (*debug.BuildInfo, error) {
	all, err := i.platforms()
	if err != nil {
		return nil, err
	}
	c := container{config: all[0].config.Config}
	if c.files, err = readFiles(all[0].image); err != nil {
		return nil, err
	}
	var other *debug.BuildInfo
	for _, word := range slices.Concat(c.config.Entrypoint, c.config.Cmd, c.files.programs()) {
		_, program, _ := c.lookPath(word)
		if program.hasKesita {
			return program.build, nil
		}
		other = cmp.Or(program.build, other)
	}
	return other, nil
}

// sbom lists the Go modules of a program in CycloneDX. It does not list the packages of a base image.
func sbom(info *debug.BuildInfo) object {
	document := object{"bomFormat": "CycloneDX", "specVersion": "1.5", "version": 1}
	if info == nil {
		return document
	}
	var components []object
	for _, module := range append(info.Deps, &debug.Module{Path: "stdlib", Version: "v" + strings.TrimPrefix(info.GoVersion, "go")}) {
		module = cmp.Or(module.Replace, module)
		components = append(components, object{
			"type": "library", "name": module.Path, "version": module.Version,
			"purl": "pkg:golang/" + module.Path + "@" + strings.ReplaceAll(module.Version, "+", "%2B"),
		})
	}
	document["components"], document["metadata"] = components, object{"component": object{"type": "application", "name": info.Path}}
	return document
}

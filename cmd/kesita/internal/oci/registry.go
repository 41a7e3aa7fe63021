package oci

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"
)

// ErrRegistry says that a text does not name a registry.
var ErrRegistry = errors.New("write HOST or HOST/PATH, in lower case and without https://")

var nameElement = regexp.MustCompile(`^[a-z0-9]+(([._]|__|-+)[a-z0-9]+)*$`)

// IsName says whether a registry accepts a text as one element of a repository's name.
func IsName(text string) bool { return nameElement.MatchString(text) }

// ParseRegistry splits HOST/PATH. The path may be missing.
func ParseRegistry(registry string) (host name.Registry, below string, err error) {
	authority, below, hasPath := strings.Cut(strings.TrimSuffix(registry, "/"), "/")
	host, err = name.NewRegistry(authority, name.StrictValidation)
	if err != nil || hasPath && slices.ContainsFunc(strings.Split(below, "/"), func(part string) bool { return !IsName(part) }) {
		return name.Registry{}, "", fmt.Errorf("registry %q: %w", registry, ErrRegistry)
	}
	return host, below, nil
}

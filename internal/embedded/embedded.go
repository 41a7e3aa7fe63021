// Package embedded reads the files that a package has embedded, such as its SQL.
package embedded

import (
	"embed"
	"sync"
)

type file struct {
	folder embed.FS
	name   string
}

// texts maps a file to its text, because embed.FS copies a file at each read.
var texts sync.Map //nolint:gochecknoglobals // embedded files never change

// Text returns the content of a file. It panics if there is none, because that is a programming error.
func Text(folder embed.FS, name string) string {
	cached, _ := texts.Load(file{folder, name})
	if text, found := cached.(string); found {
		return text
	}
	content, err := folder.ReadFile(name)
	if err != nil {
		panic(err)
	}
	texts.Store(file{folder, name}, string(content))
	return string(content)
}

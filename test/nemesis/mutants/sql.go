package main

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// A package embeds either a single file, or a folder that it reads with embedded.Text.
var (
	embeddedFile   = regexp.MustCompile(`(?m)^//go:embed ([\w./]+\.sql)\nvar (\w+) (\S+)$`)
	embeddedFolder = regexp.MustCompile(`embedded\.Text\(sqlFiles, name\)`)
	packageClause  = regexp.MustCompile(`(?m)^package \w+`)
)

// readerName and readerSource are the file that is added to each package with SQL.
const (
	readerName   = "mutant_sql.go"
	readerSource = `%s

import "os"

func mutantSQL[Text ~string](path string, original Text) Text {
	if folder := os.Getenv(%q); folder != "" {
		if text, err := os.ReadFile(folder + "/" + path); err == nil {
			return Text(text)
		}
	}
	return original
}
`
)

// readSQL writes Go files that prefer a mutant's .sql files to the embedded ones. It returns what they replace.
func (b bench) readSQL() (replace map[string]string, err error) {
	replace = map[string]string{}
	err = fs.WalkDir(os.DirFS(b.root), ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") {
			return err
		}
		text, err := os.ReadFile(filepath.Join(b.root, name))
		if err != nil {
			return err
		}
		folder := filepath.Dir(name)
		changed := embeddedFile.ReplaceAllString(string(text),
			"//go:embed $1\nvar original_$2 $3\n"+`var $2 = mutantSQL("`+folder+`/$1", original_$2)`)
		changed = embeddedFolder.ReplaceAllString(changed, `mutantSQL("`+folder+`/"+name, $0)`)
		if changed == string(text) {
			return nil
		}
		reader := fmt.Sprintf(readerSource, packageClause.Find(text), filesVariable)
		for file, content := range map[string]string{name: changed, filepath.Join(folder, readerName): reader} {
			replace[filepath.Join(b.root, file)] = filepath.Join(b.dir, file)
			if err := write(filepath.Join(b.dir, file), content); err != nil {
				return err
			}
		}
		return nil
	})
	return replace, err
}

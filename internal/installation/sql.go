package installation

import (
	"embed"

	"github.com/kesita/platform/internal/embedded"
)

//go:embed *.sql
var sqlFiles embed.FS

func sqlText(name string) string { return embedded.Text(sqlFiles, name) }

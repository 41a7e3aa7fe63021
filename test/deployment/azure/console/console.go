package console

import (
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kesita/platform/test/deployment/azure/arm"
	"github.com/kesita/platform/test/deployment/azure/catalog"
	"github.com/kesita/platform/test/deployment/azure/replica"
)

// The two tables.
const (
	Custom   = "ContainerAppConsoleLogs_CL"
	Resource = "ContainerAppConsoleLogs"
)

// system is the table of Azure's own events. It appears together with Resource, and stays empty.
const system = "ContainerAppSystemLogs"

// Row is one row; times are time.Time.
type Row = map[string]any

// Entry is one line with the path of the environment that it came from.
type Entry struct {
	App, Environment, Revision string
	replica.Line
}

// Log holds all lines of a cloud. Its methods are safe for concurrent use.
type Log struct {
	view arm.View

	mu      sync.Mutex
	entries []Entry
	tables  map[string]map[string]*Table // workspace, then table
	changed chan struct{}
}

// New makes an empty log. The view says where environments send their lines.
func New(view arm.View) *Log {
	return &Log{view: view, tables: map[string]map[string]*Table{}, changed: make(chan struct{})}
}

// Write takes one line.
func (l *Log) Write(entry Entry) {
	rows := l.rows(entry)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries = append(l.entries, entry)
	for _, row := range rows {
		l.add(row)
	}
	close(l.changed)
	l.changed = make(chan struct{})
}

// Entries are all lines so far, in the order of their arrival.
func (l *Log) Entries() []Entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.entries)
}

// Changed is closed when the next line arrives.
func (l *Log) Changed() <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.changed
}

// Table is a table with the columns that it has had so far.
type Table struct {
	Columns []string
	Rows    []Row
}

// Tables are the tables of one workspace. Each row is the table's own: it is not to be changed.
func (l *Log) Tables(workspace string) map[string]Table {
	l.mu.Lock()
	defer l.mu.Unlock()
	result := map[string]Table{}
	for name, table := range l.tables[strings.ToLower(workspace)] {
		result[name] = Table{Columns: slices.Clone(table.Columns), Rows: slices.Clone(table.Rows)}
	}
	if _, found := result[Resource]; found {
		result[system] = Table{Columns: []string{"TimeGenerated", "ContainerAppName", "RevisionName", "EventSource", "Reason", "Log"}}
	}
	return result
}

// add puts a row into its table, which gets a column as soon as one row has it. It needs the lock.
func (l *Log) add(one destined) {
	workspace := strings.ToLower(one.workspace)
	if l.tables[workspace] == nil {
		l.tables[workspace] = map[string]*Table{}
	}
	table := l.tables[workspace][one.table]
	if table == nil {
		table = &Table{}
		l.tables[workspace][one.table] = table
	}
	for _, column := range slices.Sorted(maps.Keys(one.row)) {
		if !slices.Contains(table.Columns, column) {
			table.Columns = append(table.Columns, column)
		}
	}
	table.Rows = append(table.Rows, one.row)
}

type destined struct {
	workspace, table string
	row              Row
}

// rows are the rows that a line becomes: one for each destination.
func (l *Log) rows(entry Entry) []destined {
	environment := l.view.Find(entry.Environment)
	logs := environment.Object("properties", "appLogsConfiguration")
	subscription := strings.Join(strings.Split(entry.Environment, "/")[:3], "/")
	switch logs.Text("destination") {
	case "log-analytics":
		analytics := logs.Object("logAnalyticsConfiguration")
		for _, workspace := range l.view.Below(subscription, catalog.Workspace) {
			if strings.EqualFold(workspace.Text("properties", "customerId"), analytics.Text("customerId")) {
				return []destined{{workspace.Text("id"), Custom, customRow(entry, environment.Text("name"), analytics.Flag("dynamicJsonColumns"))}}
			}
		}
	case "azure-monitor":
		var result []destined
		for _, setting := range l.view.Below(entry.Environment, catalog.Diagnostics) {
			for _, category := range setting.Objects("properties", "logs") {
				if category.Flag("enabled") && category.Text("category") == Resource {
					result = append(result, destined{setting.Text("properties", "workspaceId"), Resource, resourceRow(entry, environment.Text("name"))})
				}
			}
		}
		return result
	}
	return nil
}

func customRow(entry Entry, environment string, dynamic bool) Row {
	row := Row{
		"TimeGenerated": entry.Time.UTC(), "time_t": entry.Time.UTC(), "Type": Custom, "Category": Resource, "SourceSystem": "RestAPI", "Computer": "",
		"ContainerAppName_s": entry.App, "RevisionName_s": entry.Revision, "ContainerGroupName_s": entry.Replica, "ContainerName_s": entry.Container,
		"ContainerImage_s": entry.Image, "ContainerId_s": entry.Replica + "/" + entry.Container, "EnvironmentName_s": environment, "Stream_s": entry.Stream,
		"Log_s": entry.Text,
	}
	var members map[string]any
	if dynamic && json.Unmarshal([]byte(entry.Text), &members) == nil {
		delete(row, "Log_s")
		for name, value := range members {
			column, typed := columnOf("Log_"+name, value)
			row[column] = typed
		}
	}
	return row
}

// uuidText is what the service takes for a GUID, and gives the column another ending for.
var uuidText = regexp.MustCompile(`^[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}$`)

// columnOf names a column of a custom table after the type of its value.
func columnOf(name string, value any) (string, any) {
	switch typed := value.(type) {
	case bool:
		return name + "_b", typed
	case float64:
		return name + "_d", typed
	case string:
		if uuidText.MatchString(typed) {
			return name + "_g", typed
		}
		if at, err := time.Parse(time.RFC3339Nano, typed); err == nil {
			return name + "_t", at
		}
		return name + "_s", typed
	default:
		text, err := json.Marshal(value)
		if err != nil {
			return name + "_s", ""
		}
		return name + "_s", string(text)
	}
}

func resourceRow(entry Entry, environment string) Row {
	return Row{
		"TimeGenerated": entry.Time.UTC(), "Type": Resource, "Category": Resource, "SourceSystem": "Azure", "OperationName": "", "Location": "",
		"ContainerAppName": entry.App, "RevisionName": entry.Revision, "ContainerGroupName": entry.Replica, "ContainerName": entry.Container,
		"ContainerImage": entry.Image, "ContainerId": entry.Replica + "/" + entry.Container, "EnvironmentName": environment, "Stream": entry.Stream, "Log": entry.Text,
		"JobName": "", "_ResourceId": strings.ToLower(entry.Environment),
	}
}

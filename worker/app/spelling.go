package app

import (
	"slices"
	"strings"
)

// expectedPrefix is the prefix of the library's own variables, such as KESITA_DRAIN_TIME. People tend to add it to
// the variables of Settings too, which do not have it.
const expectedPrefix = "KESITA_"

// misspelled reports unknown variables whose names resemble an unset variable in read. Without a
// warning, the default would silently apply instead of the intended value. The names in ignored
// count as known, but are never suggested.
func misspelled(given map[string]string, read, ignored []variable) SettingFaults {
	known := slices.Concat(read, ignored)
	var faults SettingFaults
	for name := range given {
		if slices.ContainsFunc(known, func(v variable) bool { return v.Name == name }) {
			continue
		}
		i := slices.IndexFunc(read, func(v variable) bool { return given[v.Name] == "" && resembles(name, v.Name) })
		switch {
		case i >= 0:
			faults = append(faults, SettingFault{Variable: name, Problem: "is not a known variable", Instead: read[i].Name})
		case namesQueue(name) && slices.ContainsFunc(read, variable.isOfQueue):
			faults = append(faults, SettingFault{Variable: name, Problem: "names no queue of this service"})
		}
	}
	return faults
}

// These prefixes start the names of the variables that set one queue's limits.
const (
	queuePrefix       = "QUEUE_CONCURRENCY_"
	workerQueuePrefix = "QUEUE_WORKER_CONCURRENCY_"
)

func namesQueue(name string) bool {
	return strings.HasPrefix(name, queuePrefix) || strings.HasPrefix(name, workerQueuePrefix)
}

func (v variable) isOfQueue() bool { return namesQueue(v.Name) }

func resembles(name, known string) bool {
	name = strings.TrimPrefix(strings.ToUpper(name), expectedPrefix)
	return name == known || distance(name, known) <= min(2, len(known)/5)
}

// distance returns the Levenshtein distance between a and b.
func distance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			cost := diagonal
			if a[i] != b[j] {
				cost++
			}
			diagonal = row[j+1]
			row[j+1] = min(cost, row[j]+1, row[j+1]+1)
		}
	}
	return row[len(b)]
}

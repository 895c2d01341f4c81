package roster

// Finds where the work on a shard waits, from a goroutine profile.

import (
	"fmt"
	"path"
	"reflect"
	"runtime/debug"
	"runtime/pprof"
	"strings"
	"sync"
)

// The pprof labels of a shard's goroutines.
const (
	groupLabel = "roster_group"
	shardLabel = "roster_shard"
)

// A profile names a function with the whole path of its package.
var memberRun = reflect.TypeFor[member]().PkgPath() + ".(*member).run"

var mainModule = sync.OnceValue(func() string {
	if build, ok := debug.ReadBuildInfo(); ok && build.Main.Path != "" {
		return build.Main.Path
	}
	return "main"
})

func (m *member) stacksByShard() map[string][]string {
	const textWithLabels = 1
	var profile strings.Builder
	pprof.Lookup("goroutine").WriteTo(&profile, textWithLabels)

	group := fmt.Sprintf("%q:%q", groupLabel, m.Group)
	stacks := map[string][]string{}
	for _, stack := range strings.Split(profile.String(), "\n\n") {
		_, rest, hasShard := strings.Cut(stack, shardLabel+`":"`)
		if hasShard && strings.Contains(stack, group) {
			id, _, _ := strings.Cut(rest, `"`)
			stacks[id] = append(stacks[id], stack)
		}
	}
	return stacks
}

// locate names the innermost frame in the main module, preferably of the work's own goroutine.
func locate(stacks []string) (location string) {
	for _, stack := range stacks {
		frame := applicationFrame(stack)
		if frame != "" && strings.Contains(stack, memberRun) {
			return frame
		}
		if location == "" {
			location = frame
		}
	}
	return location
}

func applicationFrame(stack string) string {
	for _, line := range strings.Split(stack, "\n") {
		// The columns are "#", the address, "function+offset" and "file:line".
		columns := strings.FieldsFunc(line, func(r rune) bool { return r == '\t' })
		if len(columns) == 4 && isApplication(columns[2]) {
			function, _, _ := strings.Cut(path.Base(columns[2]), "+")
			return path.Base(columns[3]) + " in " + function
		}
	}
	return ""
}

func isApplication(function string) bool {
	if strings.HasPrefix(function, "main.") {
		return true
	}
	// The module's path is followed by ".Function", "/package" or "_test".
	rest, hasPrefix := strings.CutPrefix(function, mainModule())
	return hasPrefix && strings.IndexAny(rest, "./_") == 0
}

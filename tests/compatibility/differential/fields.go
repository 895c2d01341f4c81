package main

import (
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
)

// fields has all values of a message by their paths, as in "Topics[t].Partitions[0].ErrorCode".
// Elements of lists stand under their names, so their order does not count.
type fields map[string]string

var uuidSuffix = regexp.MustCompile(`-[0-9a-f-]{36}$`)

func (s *side) fieldsOf(message any) fields {
	if message == nil {
		return fields{"ErrorCode": "no response"}
	}
	f := fields{}
	s.flatten(f, "", reflect.ValueOf(message))
	return f
}

func (s *side) flatten(f fields, path string, v reflect.Value) {
	switch {
	case v.Kind() == reflect.Pointer && !v.IsNil():
		s.flatten(f, path, v.Elem())
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			if name := v.Type().Field(i).Name; name != "UnknownTags" && name != "ErrorMessage" {
				s.flatten(f, strings.TrimPrefix(path+"."+name, "."), v.Field(i))
			}
		}
	case v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Struct:
		seen := map[string]int{}
		for i := range v.Len() {
			element := v.Index(i)
			if group := element.FieldByName("Group"); group.IsValid() && group.String() != s.group {
				continue // ListGroups also names the groups of other sequences
			}
			name := s.nameOf(element)
			s.flatten(f, path+"["+name+strings.Repeat("'", seen[name])+"]", element)
			seen[name]++
		}
	default:
		f[path] = s.text(v)
	}
}

func (s *side) nameOf(element reflect.Value) string {
	for _, key := range []string{"Group", "MemberID", "Topic", "TopicID", "Partition", "Name"} {
		if v := element.FieldByName(key); v.IsValid() && s.text(v) != "" {
			return s.text(v)
		}
	}
	return ""
}

// text writes a value, with names in place of the ids that the server has made up.
func (s *side) text(v reflect.Value) string {
	switch value := v.Interface().(type) {
	case string:
		if name := s.names[value]; name != "" {
			return name
		}
		return uuidSuffix.ReplaceAllString(value, "")
	case []string:
		return fmt.Sprint(slices.Sorted(slices.Values(value)))
	case []byte:
		return fmt.Sprintf("%x", value)
	case [16]byte:
		return s.topicName(value)
	default:
		return fmt.Sprint(value)
	}
}

// String leaves out values that are zero, empty or null.
func (f fields) String() string {
	var parts []string
	for _, path := range slices.Sorted(maps.Keys(f)) {
		if !slices.Contains([]string{"", "0", "false", "<nil>"}, f[path]) {
			parts = append(parts, fmt.Sprintf("%s=%.40s", path, f[path]))
		}
	}
	return strings.Join(parts, " ")
}

func (f fields) get(path string) string {
	if value, has := f[path]; has {
		return value
	}
	return "absent"
}

// differences has a line "PATH: KAFKA / ROSTER" for each value that differs. If error codes
// differ it has only these, since the rest follows from them.
func differences(kafka, roster fields) []string {
	var all, errors []string
	both := maps.Clone(kafka)
	maps.Copy(both, roster)
	for path := range both {
		if a, b := kafka.get(path), roster.get(path); a != b {
			all = append(all, fmt.Sprintf("%s: %s / %s", path, a, b))
			if strings.HasSuffix(path, "ErrorCode") && a != "absent" && b != "absent" {
				errors = append(errors, all[len(all)-1])
			}
		}
	}
	if errors != nil {
		all = errors
	}
	slices.Sort(all)
	return all
}

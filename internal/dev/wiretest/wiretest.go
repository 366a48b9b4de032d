// Package wiretest proves that what nodes of the release before send and store is still
// understood. While a control plane is upgraded, nodes of both releases read each other's
// messages and rows. Start reading at Check.
package wiretest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

// file is what the release before wrote: a value of each type, no field of it empty.
const file = "testdata/previous.json"

// allFiles also matches the files of the releases before that, such as previous-99396fb.json.
// A store can hold their rows for ever.
const allFiles = "testdata/previous*.json"

// Check reads the values that the release before wrote of these types, given by name as
// their zero values, and wants each field back when it is written again: a field that was
// renamed, removed or given another type is lost here. Types that are new may be missing in
// the file, but none of the file among the types. With HCP_RELEASE=1 it writes the file, as
// the release does that becomes the one before.
func Check(t *testing.T, types map[string]any) {
	t.Helper()
	if isRelease() {
		write(t, full(types))
		return
	}
	for path, before := range readAll[map[string]json.RawMessage](t) {
		for name, old := range before {
			zero, ok := types[name]
			if !ok {
				t.Errorf("%s: %s: the release before writes it, and this one does not read it", path, name)
				continue
			}
			for _, lost := range Lost(old, zero) {
				t.Errorf("%s: %s: %s", path, name, lost)
			}
		}
	}
}

// Keep wants all that the release before wrote of now to be in it still; lists are the same.
func Keep(t *testing.T, now any) {
	t.Helper()
	if isRelease() {
		write(t, now)
		return
	}
	again, err := json.Marshal(now)
	if err != nil {
		t.Fatal(err)
	}
	for path, before := range readAll[json.RawMessage](t) {
		for _, lost := range compare(before, again) {
			t.Errorf("%s: %s", path, lost)
		}
	}
}

func isRelease() bool { return os.Getenv("HCP_RELEASE") == "1" }

// readAll returns what each release wrote, by the path of its file.
func readAll[T any](t *testing.T) map[string]T {
	t.Helper()
	paths, err := filepath.Glob(allFiles)
	if err != nil || !slices.Contains(paths, filepath.FromSlash(file)) {
		t.Fatalf("%s is missing: %v", file, err)
	}
	all := map[string]T{}
	for _, path := range paths {
		var written T
		read(t, path, &written)
		all[path] = written
	}
	return all
}

func read(t *testing.T, path string, into any) {
	t.Helper()
	raw, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(raw, into)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// Lost names what old has and a value of zero's type does not keep.
func Lost(old []byte, zero any) []string {
	v := reflect.New(reflect.TypeOf(zero))
	if err := json.Unmarshal(old, v.Interface()); err != nil {
		return []string{err.Error()}
	}
	again, err := json.Marshal(v.Interface())
	if err != nil {
		return []string{err.Error()}
	}
	return compare(old, again)
}

// compare names what old has and again has not, or otherwise.
func compare(old, again []byte) []string {
	var was, is any
	for raw, into := range map[*any][]byte{&was: old, &is: again} {
		d := json.NewDecoder(bytes.NewReader(into))
		d.UseNumber()
		if err := d.Decode(raw); err != nil {
			return []string{err.Error()}
		}
	}
	return missing("", was, is)
}

func missing(path string, was, is any) (lost []string) {
	if object, ok := was.(map[string]any); ok {
		now, _ := is.(map[string]any)
		for k, v := range object {
			lost = append(lost, missing(path+"."+k, v, now[k])...)
		}
		return lost
	}
	if list, ok := was.([]any); ok {
		if now, _ := is.([]any); len(now) == len(list) {
			for i := range list {
				lost = append(lost, missing(fmt.Sprintf("%s[%d]", path, i), list[i], now[i])...)
			}
			return lost
		}
	}
	if !reflect.DeepEqual(was, is) {
		return []string{fmt.Sprintf("%s was %v and is read as %v", strings.TrimPrefix(path, "."), was, is)}
	}
	return nil
}

// full are values of these types without an empty field.
func full(types map[string]any) map[string]any {
	all := map[string]any{}
	for name, zero := range types {
		v := reflect.New(reflect.TypeOf(zero))
		n := 0
		fill(v.Elem(), &n, nil)
		all[name] = v.Interface()
	}
	return all
}

func write(t *testing.T, v any) {
	t.Helper()
	raw, err := json.MarshalIndent(v, "", " ")
	if err == nil {
		err = os.MkdirAll(filepath.Dir(file), 0o755)
	}
	if err == nil {
		err = os.WriteFile(file, append(raw, '\n'), 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// fill gives each field a value of its own. Types that write themselves stay as they are,
// and so does what is inside of its own type.
func fill(v reflect.Value, n *int, within []reflect.Type) {
	*n++
	switch v.Interface().(type) {
	case time.Time:
		v.Set(reflect.ValueOf(time.Unix(int64(1_700_000_000+*n), 0).UTC()))
		return
	case json.RawMessage:
		v.SetBytes(fmt.Appendf(nil, `{"n":%d}`, *n))
		return
	case json.Marshaler:
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		for _, t := range within {
			if t == v.Type() {
				return
			}
		}
		for i := range v.NumField() {
			if v.Field(i).CanSet() {
				fill(v.Field(i), n, append(within, v.Type()))
			}
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), n, within)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0), n, within)
	case reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		fill(key, n, within)
		fill(value, n, within)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	case reflect.Interface:
		v.Set(reflect.ValueOf(fmt.Sprint("v", *n)))
	case reflect.String:
		v.SetString(fmt.Sprint("v", *n))
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Float32, reflect.Float64:
		v.SetFloat(float64(*n) + .5)
	case reflect.Uint8:
		v.SetUint(uint64(*n % 256))
	case reflect.Uint, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		v.SetUint(uint64(*n))
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		v.SetInt(int64(*n))
	}
}

package api

import (
	"reflect"
	"testing"
)

// A limit that toRest forgets would be accepted and ignored.
func TestEveryLimitReachesTheServer(t *testing.T) {
	limits := Limits{ProviderCall: 1}.withDefaults()
	given, converted := reflect.ValueOf(limits), reflect.ValueOf(limits.toRest())
	for i := range given.NumField() {
		name := given.Type().Field(i).Name
		got := converted.FieldByName(name)
		if !got.IsValid() || got.IsZero() || !got.Equal(given.Field(i).Convert(got.Type())) {
			t.Errorf("Limits.%s is %v after the conversion, want %v", name, got, given.Field(i))
		}
	}
}

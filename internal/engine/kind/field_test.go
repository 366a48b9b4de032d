package kind

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

// AR2: kind:"secret" was ignored before HCP knew it, and a viewer could read the field.
func TestATagWithoutEffectIsAnError(t *testing.T) {
	type nested struct {
		Password string `json:"password" kind:"secret" doc:"d"`
	}
	text, flag := reflect.TypeFor[string](), reflect.TypeFor[bool]()
	for _, c := range []struct {
		in        place
		t         reflect.Type
		tag, want string
	}{
		{inSpec, text, `kind:"sekret"`, `kind:"sekret" is unknown`},
		{inSpec, text, `kind:"immutable=yes"`, "is unknown"},
		{inSpec, text, `maxlength:"3"`, "the tag maxlength is unknown"},
		{inSpec, text, `maxLength:3`, "malformed"},
		{inSpec, text, `maxLength:"many"`, "not an integer"},
		{inSpec, text, `pattern:"("`, "missing closing"},
		{inSpec, text, `kind:"once"`, "only a secret can be shown once"},
		{inSpec, text, `kind:"secret,column"`, "can be a secret"},
		{inSpec, flag, `kind:"protects"`, "deletion_protection"},
		{inSpec, reflect.TypeFor[[]nested](), "", "unknown in an object"},
		{inStatus, text, `ref:"vm"`, "unknown in a status"},
		{inArgs, text, `kind:"secret"`, "unknown in the arguments"}, // A job stores them in plain text.
	} {
		field := reflect.StructField{Name: "F", Type: c.t, Tag: reflect.StructTag(`json:"f,omitempty" doc:"a \"b\"" ` + c.tag)}
		if _, err := describeField(field, c.in); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s in %s: got %v, want an error with %q", c.tag, c.in.name, err, c.want)
		}
	}
}

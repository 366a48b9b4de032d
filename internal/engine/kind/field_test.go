package kind

import (
	"context"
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
		{inArgs, text, `kind:"once"`, "unknown in the arguments"},
		{inSpec, text, `kind:"write_only"`, "can be write-only"},
	} {
		field := reflect.StructField{Name: "F", Type: c.t, Tag: reflect.StructTag(`json:"f,omitempty" doc:"a \"b\"" ` + c.tag)}
		if _, err := describeField(field, c.in); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s in %s: got %v, want an error with %q", c.tag, c.in.name, err, c.want)
		}
	}
}

// A job stores its arguments in plain text.
func TestAVerbWithStepsTakesNoSecret(t *testing.T) {
	type args struct {
		Password string `json:"password" kind:"secret" doc:"d"`
	}
	d := thing()
	d.Create = []Step[spec, status]{{Name: "do", Do: func(context.Context, *Object[spec, status]) error { return nil }}}
	d.Verbs = []Verb[spec, status]{{Name: "unlock", Args: args{}, Steps: d.Create}}
	defer func() {
		if cause := fmt.Sprint(recover()); !strings.Contains(cause, "secret argument") {
			t.Errorf("the definition is not refused for its secret: %s", cause)
		}
	}()
	Define(d)
}

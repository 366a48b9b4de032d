package config

import (
	"testing"

	"github.com/goccy/go-yaml"
	"github.com/google/go-cmp/cmp"
)

// A text that YAML takes for something else came back from the configuration as another one.
func TestTheConfigurationReadsBackAsItWas(t *testing.T) {
	want := File{Current: "no", Previous: "1e3"}
	for _, s := range []string{"no", "1e3", "a\rb\r\n---\ncurrent: x", ".inf", "~"} {
		want.Contexts = append(want.Contexts,
			Context{Name: s, Server: "https://a:1", Project: s, Token: Secret(s), ReadOnly: true, Colour: "red"})
	}
	text, err := want.Text()
	if err != nil {
		t.Fatal(err)
	}
	var got File
	if err := yaml.UnmarshalWithOptions(text, &got, yaml.Strict()); err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s\n%s", diff, text)
	}
}

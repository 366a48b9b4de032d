package filter_test

import (
	"reflect"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/filter"
)

// Single quotes became part of the value, so labels.env != 'prod' selected the prod VM.
func TestQuotesAreNotPartOfTheValue(t *testing.T) {
	for text, value := range map[string]string{
		`'prod'`: "prod", `"prod"`: "prod", `'a b)'`: "a b)", `'say "hi"'`: `say "hi"`, `"it's"`: "it's", `'it\'s'`: "it's",
		`"'prod'"`: "'prod'", `'“prod”'`: "“prod”", `'a,b'`: "a,b", `'AND'`: "AND", `o'brien`: "o'brien", `l’été`: "l’été",
	} {
		want := filter.Not{Expr: filter.Test{Field: "labels", Kind: filter.Map, Key: "env", Op: filter.Is, Text: value}}
		for _, form := range []string{"labels.env != " + text, "(labels.env!=" + text + ")", "NOT labels.env = " + text} {
			if got, err := filter.Parse(form, fields); err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("%s: got %#v, %v; want the value %s", form, got, err, value)
			}
		}
	}
}

func TestAmbiguousFiltersAreRefused(t *testing.T) {
	for want, texts := range map[string][]string{
		"straight quotes": {"labels.env != ‘prod’", "labels.env != “prod”", "labels.env != „prod“", "labels.env != «prod»", "labels.env != `prod`",
			"labels.env != ´prod´", "labels.env != ＂prod＂", "labels.env != prod'", "labels.env != prod’", `labels.env != \'prod\'`, "name = ‘a’", "NOT labels:`env`"},
		"add a closing":      {"labels.env != 'prod", `labels.env != 'prod"`, `labels.env != "prod'`, "labels.env != 'prod’", `labels.env != 'prod\'`},
		"a space is missing": {"labels.env != ''prod''", "labels.env != 'a AND name != 'b'"},
		"lists are not": {"labels.env != 'a','b'", `labels.env != "a" , "b"`, "labels.env != ('a', 'b')", "labels.env != ['a']", "labels.env != a,b",
			"labels.env != [a]", "NOT labels.env = a|b", "NOT (name = a OR labels:x,y)"},
		"wildcards":        {"name != prod*", "labels.env != $ENV", "labels.env !==prod", "NOT labels.env ==prod"},
		"invisible":        {"labels.env != prod\u200b"},
		"a key consists":   {"labels.'env' != prod", `labels."env" != prod`, "labels.`env` != prod", "labels.a,b != prod", `NOT labels:"'env'"`, `NOT labels:' '`},
		"cannot be quoted": {"'labels.env != prod'", `"labels.env" != prod`, "“name” != a"},
		"is empty":         {"NOT name:''", "NOT labels:''", "zone != ''"},
	} {
		for _, text := range texts {
			if e, err := filter.Parse(text, fields); e != nil || err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %#v, %v; want an error with %q", text, e, err, want)
			}
		}
	}
}

func TestPunctuationIsLiteralWhereItCannotWiden(t *testing.T) {
	for _, text := range []string{"labels.env = a,b", "name:*", "NOT labels.env != a,b", "NOT name = a AND labels.env = [b]"} {
		if _, err := filter.Parse(text, fields); err != nil {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestExcludesBlank(t *testing.T) {
	for text, want := range map[string]int{
		`labels.env != ''`: 1, `NOT (vcpus = 1 OR name = " ")`: 1, `name = ""`: 0, `NOT name != ""`: 0, `NOT labels:env`: 0, `vcpus != 0`: 0, ``: 0,
	} {
		e, err := filter.Parse(text, fields)
		if got := filter.ExcludesBlank(e); err != nil || len(got) != want {
			t.Errorf("%s: got %v, %v; want %d tests", text, got, err, want)
		}
	}
}

func TestCheckSelector(t *testing.T) {
	for pair, isRefused := range map[string]bool{
		"env='prod'": true, `env="prod`: true, "env=prod'": true, "env=“prod”": true, "env=`prod`": true, "'env=prod'": true, "env=''": true,
		"env=prod": false, "env=": false, "owner=o'brien": false, `note=say "hi"`: false,
	} {
		key, value, _ := strings.Cut(pair, "=")
		if why := filter.CheckSelector(key, value); (why != "") != isRefused {
			t.Errorf("%s: got %q, want refused = %t", pair, why, isRefused)
		}
	}
}

package filterpolicy_test

import (
	"cmp"
	"strings"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/services/servicebus/filterpolicy"
)

func TestPoliciesMatchAttributes(t *testing.T) {
	attributes := map[string]v1.MessageAttribute{
		"kind":  {Type: "String", Value: "paid"},
		"zip":   {Type: "String", Value: "100"},
		"price": {Type: "Number.eur", Value: "1.0e2"},
		"tags":  {Type: "String.Array", Value: `["red", 7, true, null, {"a": []}]`},
		"none":  {Type: "String.Array", Value: `[]`},
		"sizes": {Type: "Number.Array", Value: `[1, 20]`},
		"blob":  {Type: "Binary", Value: "aGk="},
	}
	for text, want := range map[string]bool{
		``:                                true,
		`{}`:                              true,
		`{"kind":["new","paid"]}`:         true,
		`{"kind":["Paid"]}`:               false,
		`{"kind":["paid"],"zip":["200"]}`: false,
		`{"zip":[100]}`:                   false,
		`{"price":[100]}`:                 true,
		`{"price":["100"]}`:               false,
		`{"price":[{"numeric":[">",0,"<=",100]}]}`:     true,
		`{"price":[{"numeric":[">",0,"<",100]}]}`:      false,
		`{"price":[{"numeric":["=",100]}]}`:            true,
		`{"price":[{"numeric":[">=",101]}]}`:           false,
		`{"kind":[{"prefix":"pa"}]}`:                   true,
		`{"kind":[{"suffix":"pa"}]}`:                   false,
		`{"kind":[{"equals-ignore-case":"PAID"}]}`:     true,
		`{"kind":[{"anything-but":["paid","new"]}]}`:   false,
		`{"kind":[{"anything-but":{"prefix":"x"}}]}`:   true,
		`{"absent":[{"anything-but":"x"}]}`:            false,
		`{"absent":[{"exists":false}]}`:                true,
		`{"kind":[{"exists":false}]}`:                  false,
		`{"blob":[{"exists":true}]}`:                   false,
		`{"none":[{"exists":false}]}`:                  false,
		`{"sizes":[{"numeric":[">",10]}]}`:             true,
		`{"tags":["red"]}`:                             true,
		`{"tags":[true],"price":[{"exists":true}]}`:    true,
		`{"tags":[{"numeric":["<",7]},"blue", false]}`: false,
	} {
		policy, err := filterpolicy.Parse(text)
		if err != nil || policy.Matches(attributes) != want {
			t.Errorf("%s should give %t: %v", text, want, err)
		}
	}
}

func TestWhatIsNotUnderstoodIsRefused(t *testing.T) {
	for text, want := range map[string]string{
		`null`:                                "JSON object",
		` `:                                   "JSON object",
		`{"a":["x"],"a":["y"]}`:               "each attribute once",
		`{"a":"x"}`:                           "needs a list",
		`{"a":[]}`:                            "needs a list",
		`{"a":[[]]}`:                          "must be a value",
		`{"a":[{"prefix":"x","suffix":"y"}]}`: "one operator",
		`{"a":[{"cidr":"10.0.0.0/8"}]}`:       `"cidr"`,
		`{"$or":[{"a":["x"]}]}`:               "$or",
		`{"a":[{"numeric":["",1]}]}`:          "comparisons",
		`{"a":[{"exists":"yes"}]}`:            "true or false",
		`{"a":[` + strings.Repeat("1,", 150) + `1]}`: "more than 150",
	} {
		if _, err := filterpolicy.Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.60s gives %v, want %q", text, err, want)
		}
	}
}

// PF1: numbers were compared as float64, so a message for one ID matched the filter of its neighbor.
func TestNumbersAreComparedExactly(t *testing.T) {
	// Each number is less than the next row's, and equal to the others in its row.
	ascending := [][]string{
		{"-1234567890123456790"},
		{"-1234567890123456789"},
		{"-1", "-1.0", "-10e-1"},
		{"-1e-999999999"},
		{"0", "-0", "0.00", "0e999999999"},
		{"1e-99999999999999999999", "10e-100000000000000000000"},
		{"1e-999999999"},
		{"0.1", "1E-1"},
		{"0.10000000000000000001"},
		{"9"},
		{"100", "1e2", "1.00e+2", "0.001e5"},
		{"1234567890123456789", "1.234567890123456789e18"},
		{"1234567890123456790", "123456789012345679e1"},
		{"1e999999999"},
		{"2e999999999"},
	}
	for i, operands := range ascending {
		for j, values := range ascending {
			for _, operand := range operands {
				for _, value := range values {
					expectComparison(t, value, operand, cmp.Compare(j, i))
				}
			}
		}
	}
}

func expectComparison(t *testing.T, value, operand string, order int) {
	t.Helper()
	for condition, want := range map[string]bool{
		`N`:                        order == 0,
		`{"anything-but":N}`:       order != 0,
		`{"anything-but":["x",N]}`: order != 0,
		`{"numeric":["=",N]}`:      order == 0,
		`{"numeric":["<",N]}`:      order < 0,
		`{"numeric":["<=",N]}`:     order <= 0,
		`{"numeric":[">",N]}`:      order > 0,
		`{"numeric":[">=",N]}`:     order >= 0,
	} {
		text := `{"n":[` + strings.Replace(condition, "N", operand, 1) + `]}`
		policy, err := filterpolicy.Parse(text)
		for _, a := range []v1.MessageAttribute{{Type: "Number", Value: value}, {Type: "Number.Array", Value: "[" + value + "]"}} {
			if err != nil || policy.Matches(map[string]v1.MessageAttribute{"n": a}) != want {
				t.Fatalf("%s should give %t for %s: %v", text, want, a.Value, err)
			}
		}
	}
}

// PF1: a number that is too small for a float64 matched 0. An attribute also has spellings that JSON lacks.
func TestEverySpellingOfANumberAttributeIsCompared(t *testing.T) {
	for value, filter := range map[string]string{
		"+007.":                              `{"n":[7]}`,
		"-.50":                               `{"n":[-0.5]}`,
		"1e" + strings.Repeat("0", 200_000):  `{"n":[1]}`,
		"1e-" + strings.Repeat("9", 200_000): `{"n":[{"numeric":[">",0,"<",1e-999999999]}]}`,
	} {
		policy, err := filterpolicy.Parse(filter)
		if err != nil || !policy.Matches(map[string]v1.MessageAttribute{"n": {Type: "Number", Value: value}}) {
			t.Errorf("%s does not match %.20s: %v", filter, value, err)
		}
	}
}

package inspect

import "testing"

// PF1: numbers passed through float64, so wait --for size_bytes=1073741824 compared with 1.073741824e+09 and never ended.
func TestAFieldKeepsTheDigitsOfItsNumber(t *testing.T) {
	answer := thing{[]byte(`{"size_bytes":1073741824,"flavor":{"vcpus":2},"sequence":9007199254740993}`)}
	for path, want := range map[string]string{"size_bytes": "1073741824", "flavor.vcpus": "2", "sequence": "9007199254740993"} {
		if got := answer.field(path); got != want {
			t.Errorf("%s is %s, want %s", path, got, want)
		}
	}
}

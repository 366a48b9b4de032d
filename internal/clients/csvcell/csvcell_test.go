package csvcell

import "testing"

func TestNoCellStartsAFormula(t *testing.T) {
	for cell, want := range map[string]string{
		"=1+1": "'=1+1", "+1": "'+1", "-2+3": "'-2+3", "@SUM(A1)": "'@SUM(A1)", " =1": "' =1", "＝1": "'＝1", "a;=1+1": "a;'=1+1",
		"web-1": "web-1", "a=b": "a=b", "a; b": "a; b", "": "",
	} {
		if got := Escape(cell); got != want {
			t.Errorf("%q: got %q, want %q", cell, got, want)
		}
	}
}

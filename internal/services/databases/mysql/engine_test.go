package mysql

import "testing"

func TestTheVerifierIsThatOfMySQL(t *testing.T) {
	if got := Engine().Verifier("password", nil); got != "*2470C0C06DEE42FD1618BB99005ADCA2EC9D1E19" {
		t.Errorf("the verifier is %s", got)
	}
}

func TestParametersStayInTheirLine(t *testing.T) {
	for name := range Engine().Parameters {
		for _, value := range []string{"", "1000\ninit_file=/x", "ON;", "'1000'", "-1"} {
			if Engine().CheckParameter(name, value) == nil {
				t.Errorf("%s accepts %q", name, value)
			}
		}
	}
}

package postgres

import (
	"strings"
	"testing"
)

func TestCheckParameter(t *testing.T) {
	for name, values := range map[string]struct{ good, bad []string }{
		"work_mem":          {[]string{"64kB", "8MB", "1TB"}, []string{"", "63kB", "1025GB", "8192", "8mb", "8s", "8MB\n"}},
		"max_connections":   {[]string{"25", "10000"}, []string{"24", "030", "1e2", "-30", "30.5"}},
		"statement_timeout": {[]string{"0", "1ms", "24d"}, []string{"-1", "5", "25d"}},
		"random_page_cost":  {[]string{"0", "1.1"}, []string{"NaN", "1,1", "1s"}},
		"timezone":          {[]string{"UTC", "Etc/GMT+1"}, []string{"../UTC", "UTC'"}},
		"fsync":             {nil, []string{"on", "off"}},
	} {
		for _, value := range values.good {
			if err := Engine().CheckParameter(name, value); err != nil {
				t.Error(err)
			}
		}
		for _, value := range values.bad {
			if Engine().CheckParameter(name, value) == nil {
				t.Errorf("%s accepts %q", name, value)
			}
		}
	}
}

// A limit that does not parse would admit every text that does not parse either.
func TestNoParameterAcceptsAQuote(t *testing.T) {
	for name := range Engine().Parameters {
		if Engine().CheckParameter(name, "'") == nil {
			t.Errorf("%s accepts a quote", name)
		}
	}
}

func TestCheckName(t *testing.T) {
	for _, name := range []string{"a", "_shop2", "select", strings.Repeat("a", 63)} {
		if err := Engine().CheckName(name); err != nil {
			t.Error(err)
		}
	}
	for _, name := range []string{"", "Shop", "2a", "a-b", "a\n", "pg_a", "postgres", "admin", "app", strings.Repeat("a", 64)} {
		if Engine().CheckName(name) == nil {
			t.Errorf("%q is accepted", name)
		}
	}
}

package config

import (
	"errors"
	"fmt"
	"io"
	"net"
	"slices"

	"github.com/lotuscloud/hcp/internal/text/spelling"
)

// Print writes the effective configuration as hcp.yaml would have it, each key
// with what it means. There are no secrets in it: they live in files.
func Print(w io.Writer, c Config) error {
	for _, s := range c.Settings() {
		env := ""
		if s.Env() != "" {
			env = ", environment " + s.Env()
		}
		if _, err := fmt.Fprintf(w, "# %s\n# flag --%s%s\n%s: %q\n", s.Usage, s.Flag(), env, s.Key, s.get(&c)); err != nil {
			return err
		}
	}
	return nil
}

// Init writes a configuration file in which c stands, and all else as a comment with
// its default. A password is refused: the file is there to be shown to people.
func Init(w io.Writer, c, defaults Config) error {
	if c.hasPassword() {
		return errors.New("the configuration file must not contain passwords; remove the password from the URL and use HCP_STORE, HCP_NATS__URL or a PostgreSQL password file (PGPASSFILE)")
	}
	for _, s := range c.Settings() {
		if s.isRedacted != nil && s.isRedacted(&c) {
			return fmt.Errorf("%s can contain credentials, so it is not written; omit the flag, and then edit the file or set %s", s.Key, s.Env())
		}
	}
	if _, err := fmt.Fprint(w, `# hcpd configuration. Commented-out settings show their default values.
# Environment variables override this file, and flags override both.
# After a change, run hcpd config check --config THIS-FILE, then restart hcpd.
`); err != nil {
		return err
	}
	for _, s := range c.Settings() {
		comment := ""
		if s.get(&c) == s.get(&defaults) {
			comment = "#"
		}
		if _, err := fmt.Fprintf(w, "\n# %s\n%s%s: %q\n", s.Usage, comment, s.Key, s.get(&c)); err != nil {
			return err
		}
	}
	return nil
}

// Usage writes the flags with their present values.
func Usage(w io.Writer, c Config) {
	for _, s := range c.Settings() {
		value := s.get(&c)
		if value != "" {
			value = " (" + value + ")"
		}
		fmt.Fprintf(w, "  --%-30s %s%s\n", s.Flag(), s.Usage, value)
	}
}

func isLoopback(address string) bool {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return false
	}
	if host == "localhost" {
		return true
	}
	ip := net.ParseIP(host)
	return ip != nil && ip.IsLoopback()
}

func sortedKeys(m map[string]string) []string {
	keys := make([]string, 0, len(m))
	for k := range m {
		keys = append(keys, k)
	}
	slices.Sort(keys)
	return keys
}

// didYouMean suggests the nearest of the known words, or nothing.
func didYouMean(word string, known []string) string {
	if near := spelling.Nearest(word, known, 3); near != "" {
		return fmt.Sprintf("; did you mean %s?", near)
	}
	return ""
}

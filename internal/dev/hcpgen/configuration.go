package main

import (
	"fmt"
	"strings"

	"github.com/lotuscloud/hcp/internal/platform/config"
	"github.com/lotuscloud/hcp/internal/services"
)

// configurationPage is every setting of hcpd with its default.
func configurationPage() []byte {
	var b strings.Builder
	fmt.Fprintf(&b, generated, "internal/platform/config/settings.go")
	b.WriteString("# hcpd configuration\n\n" +
		"Every setting has a default, so `hcpd` runs without configuration. Flags override environment variables, which override the file\n" +
		"given by `--config` (or `HCP_CONFIG_FILE`). An unknown key or flag is an error. An unknown `HCP_` variable is an error if it resembles a known\n" +
		"one, and a warning otherwise.\n\n" +
		"In the file, a dot means nesting: `jobs.queue` is `queue` under `jobs`. `hcpd config print` shows the effective configuration. Settings never\ncontain secrets; they point to files that do. `HCP_SIM` is used by `hcpctl sim`, so hcpd reads `sim` only from the flag or the file.\n\n" +
		"| Key in hcp.yaml | Flag | Environment | Default | Description |\n|---|---|---|---|---|\n")
	defaults := config.Default("$XDG_DATA_HOME/hcp").With(services.Settings())
	for _, s := range defaults.Settings() {
		value := ""
		if v := s.Value(defaults); v != "" {
			value = "`" + v + "`"
		}
		env := "none"
		if s.Env() != "" {
			env = "`" + s.Env() + "`"
		}
		fmt.Fprintf(&b, "| `%s` | `--%s` | %s | %s | %s |\n", s.Key, s.Flag(), env, value, s.Usage)
	}
	return []byte(b.String())
}

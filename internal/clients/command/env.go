package cli

import (
	"maps"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/internal/text/spelling"
)

// environment is the process's variables, as handed to Main.
type environment map[string]string

func newEnvironment(env []string) environment {
	m := make(environment, len(env))
	for _, kv := range env {
		if k, v, ok := strings.Cut(kv, "="); ok {
			m[k] = v
		}
	}
	return m
}

// with is the environment with some variables set; an empty value unsets one.
func (e environment) with(changes map[string]string) environment {
	changed := maps.Clone(e)
	for k, v := range changes {
		changed[k] = v
		if v == "" {
			delete(changed, k)
		}
	}
	return changed
}

// list is the environment as a process takes it.
func (e environment) list() []string {
	var all []string
	for _, k := range slices.Sorted(maps.Keys(e)) {
		all = append(all, k+"="+e[k])
	}
	return all
}

// The variables of hcpctl.
const (
	envServer    = "HCP_SERVER"
	envToken     = "HCP_TOKEN"
	envTokenFile = "HCP_TOKEN_FILE"
	envProject   = "HCP_PROJECT"
	envContext   = "HCP_CONTEXT"
	envConfig    = "HCP_CONFIG"
	envSim       = "HCP_SIM"
	envOutput    = "HCP_OUTPUT"
	envProgress  = "HCP_PROGRESS"
	envCAFile    = "HCP_CA_FILE"
)

var clientVariables = []string{envServer, envToken, envTokenFile, envProject, envContext, envConfig, envSim, envOutput, envProgress, envCAFile}

// maxTypos is the edit distance up to which an unknown variable of ours is
// taken for a misspelt one. Others may be of hcpd or of a test: hcpctl does not
// know them and says nothing.
const maxTypos = 3

// misspelt lists variables that look like ours and are not, with the nearest name.
func (e environment) misspelt() (warnings []string) {
	for k := range e {
		if !strings.HasPrefix(strings.ToUpper(k), "HCP") || slices.Contains(clientVariables, k) || slices.Contains(daemonVariables, k) {
			continue
		}
		if near := spelling.Nearest(strings.ToUpper(k), clientVariables, maxTypos); near != "" {
			warnings = append(warnings, "unknown environment variable "+k+" was ignored; did you mean "+near+"?")
		}
	}
	slices.Sort(warnings)
	return warnings
}

// daemonVariables are names of hcpd and of the tests that are near to ours by accident.
var daemonVariables = []string{"HCP_STORE", "HCP_DEV", "HCP_SIM_URL", "HCP_SIM_LISTEN", "HCP_LISTEN", "HCP_DATA", "HCP_READY", "HCP_NATS", "HCP_OPS_TOKEN", "HCP_NODE"}

package provider

import (
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
)

func TestSettingsPrecedence(t *testing.T) {
	type (
		block = map[string]types.String
		env   = map[string]string
	)
	value := types.StringValue
	full := env{"HCP_SERVER": "s", "HCP_PROJECT": "p", "HCP_TOKEN": "t", "HCP_TOKEN_FILE": "f", "HCP_CA_FILE": "c"}
	for name, c := range map[string]struct {
		block   block
		env     env
		want    session.Config
		problem string
	}{
		"environment": {env: full, want: session.Config{Server: "s", Project: "p", Token: "t", CAFile: "c"}},
		"block": {block: block{"server": value("S"), "project": value("P"), "access_key": value("K"), "ca_file": value("C")}, env: full,
			want: session.Config{Server: "S", Project: "P", AccessKey: "K", CAFile: "C"}},
		"token file in the block": {block: block{"token_file": value("F")}, env: env{"HCP_SERVER": "s", "HCP_TOKEN": "t", "HCP_ACCESS_KEY": "k"},
			want: session.Config{Server: "s", TokenFile: "F"}},
		"empty variable":   {env: env{"HCP_SERVER": "s", "HCP_TOKEN": "", "HCP_TOKEN_FILE": "f"}, want: session.Config{Server: "s", TokenFile: "f"}},
		"empty token":      {block: block{"token": value("")}, env: full, problem: "token is empty"},
		"blank project":    {block: block{"project": value(" ")}, env: full, problem: "project is empty"},
		"unknown server":   {block: block{"server": types.StringUnknown()}, env: full, problem: "server depends on a value"},
		"unknown key":      {block: block{"access_key": types.StringUnknown()}, env: full, problem: "access_key depends on a value"},
		"two in the block": {block: block{"token": value("T"), "token_file": value("F")}, env: full, problem: "token and token_file are set"},
		"two variables":    {env: env{"HCP_SERVER": "s", "HCP_TOKEN_FILE": "f", "HCP_ACCESS_KEY": "k"}, problem: "HCP_TOKEN_FILE and HCP_ACCESS_KEY"},
		"no credential":    {env: env{"HCP_SERVER": "s"}, problem: "no credential"},
		"no server":        {env: env{"HCP_TOKEN": "t"}, problem: "no server"},
	} {
		got, _, err := resolve(c.block, func(name string) string { return c.env[name] })
		if got != c.want || (err == nil) != (c.problem == "") || err != nil && !strings.Contains(err.Error(), c.problem) {
			t.Errorf("%s: got %+v and %v, want %+v and %q", name, got, err, c.want, c.problem)
		}
	}
}

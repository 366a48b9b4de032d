package cli

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

var policyListing = listing[v1.Policy]{
	noun: "policies", name: func(p v1.Policy) string { return p.Name },
	columns: []column[v1.Policy]{
		{head: "NAME", keep: true, cell: func(_ *app, p v1.Policy) string { return p.Name }},
		{head: "MODE", state: true, cell: func(_ *app, p v1.Policy) string { return string(p.Mode) }},
		{head: "ACTIONS", cell: func(_ *app, p v1.Policy) string { return joinWords(p.Actions) }},
		{head: "DENIES", cell: func(_ *app, p v1.Policy) string { return p.Deny }},
		{head: "IN", isWide: true, keep: true, cell: func(a *app, p v1.Policy) string { return a.nameOf(string(p.Org) + string(p.Project)) }},
		{head: "MESSAGE", isWide: true, cell: func(_ *app, p v1.Policy) string { return p.Message }},
		{head: "ID", isWide: true, keep: true, cell: func(_ *app, p v1.Policy) string { return string(p.ID) }},
	},
}

var hitsListing = listing[v1.PolicyHits]{
	noun: "denials", name: func(h v1.PolicyHits) string { return string(h.Project) },
	columns: []column[v1.PolicyHits]{
		{head: "PROJECT", keep: true, cell: func(_ *app, h v1.PolicyHits) string {
			if h.ProjectName == "" {
				return string(h.Project)
			}
			return h.ProjectName
		}},
		{head: "ACTION", cell: func(_ *app, h v1.PolicyHits) string { return string(h.Action) }},
		{head: "MODE", state: true, cell: func(_ *app, h v1.PolicyHits) string { return string(h.Mode) }},
		{head: "COUNT", right: true, cell: func(_ *app, h v1.PolicyHits) string { return strconv.FormatInt(h.Count, 10) }},
		{head: "LAST", cell: func(a *app, h v1.PolicyHits) string { return a.when(h.LastAt) }},
		{head: "BY", cell: func(_ *app, h v1.PolicyHits) string { return h.Actor }},
		{head: "VM", cell: func(_ *app, h v1.PolicyHits) string { return h.Target }},
		{head: "NOTE", isWide: true, cell: func(_ *app, h v1.PolicyHits) string { return h.Note }},
	},
}

func (a *app) policyCommands() *cobra.Command {
	policy := reads[v1.Policy]{a, "policy", policyListing, ofOps(a, (*client.Ops).ListPolicies), oneOfOps(a, (*client.Ops).GetPolicy)}
	return a.group("policy", "Manage admission policies",
		a.listCommand("List policies (operators)", policy, nil, example{"List all policies", "policy list"}, example{"Include their messages", "policy list -o wide"}),
		a.getCommand("policy", "Show policies (operators)", policy, nil, example{"Look up by name", "policy get no-giants"}, example{"Print the result as JSON", "policy get no-giants -o json"}),
		a.policyCreate(), a.policyUpdate(), a.policyReport(),
		a.deleteCommand("policy", "Delete policies (operators)", "Requests that they deny are allowed immediately.", a.policyNames,
			func(ctx context.Context, o *client.Ops, name string, key client.CallOption) error {
				return o.DeletePolicy(ctx, name, key)
			},
			example{"Delete after a confirmation prompt", "policy delete no-giants"}, example{"Skip the confirmation prompt", "policy delete no-giants --yes"}))
}

func (a *app) policyNames(ctx context.Context, _ string) ([]string, error) {
	return opsWords(ctx, a, (*client.Ops).ListPolicies, policyListing)
}

// guardrail makes an expression of the flags for what is asked most.
type guardrail struct {
	deny                   string
	labels                 []string
	zones, images, flavors []string
	maxVCPUs, maxMemory    int
}

func (g *guardrail) flags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&g.deny, "deny", "", "CEL expression that is true for requests to deny, for example 'vm.vcpus > 16'")
	cmd.Flags().StringSliceVar(&g.labels, "require-label", nil, "deny VMs or other resources that do not have this label")
	cmd.Flags().StringSliceVar(&g.zones, "only-zone", nil, "allow only these zones")
	cmd.Flags().StringSliceVar(&g.images, "only-image", nil, "allow only these images")
	cmd.Flags().StringSliceVar(&g.flavors, "only-flavor", nil, "allow only these flavors")
	cmd.Flags().IntVar(&g.maxVCPUs, "max-vcpus", 0, "deny VMs with more than this many vCPUs")
	cmd.Flags().IntVar(&g.maxMemory, "max-memory-mib", 0, "deny VMs with more than this much memory in MiB")
}

func (g *guardrail) expression(actions []string) string {
	target := "vm" // Older servers have no resource variables.
	if slices.ContainsFunc(actions, func(action string) bool { return !strings.HasPrefix(action, "vm.") }) {
		target = "resource"
	}
	var parts []string
	if g.deny != "" {
		parts = append(parts, g.deny)
	}
	for _, l := range g.labels {
		parts = append(parts, fmt.Sprintf("!(%q in %s.labels)", l, target))
	}
	for _, only := range []struct {
		field string
		names []string
	}{{"zone", g.zones}, {"image", g.images}, {"flavor", g.flavors}} {
		if len(only.names) > 0 {
			quoted := make([]string, len(only.names))
			for i, n := range only.names {
				quoted[i] = strconv.Quote(n)
			}
			parts = append(parts, "!(vm."+only.field+" in ["+strings.Join(quoted, ", ")+"])")
		}
	}
	if g.maxVCPUs > 0 {
		parts = append(parts, fmt.Sprintf("vm.vcpus > %d", g.maxVCPUs))
	}
	if g.maxMemory > 0 {
		parts = append(parts, fmt.Sprintf("vm.memory_mib > %d", g.maxMemory))
	}
	if len(parts) > 1 {
		return "(" + strings.Join(parts, ") || (") + ")"
	}
	return strings.Join(parts, "")
}

func policyVerbs(words []string) (verbs []hcp.Verb) {
	for _, w := range words {
		verbs = append(verbs, hcp.Verb(w))
	}
	return verbs
}

func (a *app) policyCreate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Create a policy (operators)", Args: a.wantArgs(1, 1, "policy name"),
		Long: "Create a policy that denies requests from all tenants, or from one organization or project. Define it with a CEL expression or with the flags for common " +
			"rules; a request is denied if any rule matches. With --mode dry_run nothing is denied, and policy report shows what would have been.",
		Example: examples(example{"Require a cost-center label on every VM", "policy create cost-center --require-label cost-center --message 'label your VMs with cost-center'"},
			example{"Test a policy without enforcing it", "policy create no-giants --max-vcpus 16 --mode dry_run"},
			example{"Use a CEL expression", "policy create quiet-hours --action vm.delete --deny 'now.getHours() >= 18'"}),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	in, g := v1.CreatePolicy{}, &guardrail{}
	g.flags(cmd)
	actions := cmd.Flags().StringSlice("action", nil, "actions that the policy applies to: "+joinWords(hcp.PolicyActions())+", or KIND.VERB for other kinds (default vm.create)")
	mode := cmd.Flags().String("mode", "", "policy mode: "+joinWords(hcp.PolicyModes())+" (default enforce)")
	cmd.Flags().StringVar(&in.Message, "message", "", "message shown to the tenant when a request is denied")
	cmd.Flags().StringVar(&in.Org, "in-org", "", "apply the policy only to this organization")
	cmd.Flags().StringVar(&in.Project, "in-project", "", "apply the policy only to this project")
	a.completeFlag(cmd, "in-org", a.orgNames)
	a.completeFlag(cmd, "in-project", a.projectNames)
	flag := keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		in.Name, in.Deny, in.Actions, in.Mode = args[0], g.expression(*actions), policyVerbs(*actions), hcp.PolicyMode(*mode)
		if in.Deny == "" {
			return usage("missing_flag", "hcpctl policy create requires --deny or a rule flag such as --require-label")
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		a.warnIfProjectIsNoScope(in.Project, in.Org)
		key := a.key(flag)
		v, err := o.CreatePolicy(cmd.Context(), in, client.WithKey(key))
		return changed(a, "policy", in.Name, "create", key, policyListing, v, err)
	}
	return cmd
}

func (a *app) policyUpdate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "update POLICY", Short: "Update a policy's mode, rule, actions or message (operators)", Args: a.wantArgs(1, 1, "policy"),
		Example:           examples(example{"Enforce a policy", "policy update no-giants --mode enforce"}, example{"Disable a policy", "policy update no-giants --mode off"}),
		ValidArgsFunction: a.completeOne(a.policyNames),
	}
	g := &guardrail{}
	g.flags(cmd)
	actions := cmd.Flags().StringSlice("action", nil, "actions that the policy applies to: "+joinWords(hcp.PolicyActions())+", or KIND.VERB for other kinds")
	mode := cmd.Flags().String("mode", "", "policy mode: "+joinWords(hcp.PolicyModes()))
	message := cmd.Flags().String("message", "", "message shown to the tenant when a request is denied")
	flag := keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		in := v1.UpdatePolicy{Actions: policyVerbs(*actions)}
		if deny := g.expression(*actions); deny != "" {
			in.Deny = &deny
		}
		if a.given("message") {
			in.Message = message
		}
		if *mode != "" {
			m := hcp.PolicyMode(*mode)
			in.Mode = &m
		}
		if in.Deny == nil && in.Message == nil && in.Mode == nil && len(in.Actions) == 0 {
			return usage("nothing_to_change", "nothing to change: specify --mode, --message, --action, --deny or a rule flag")
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		key := a.key(flag)
		v, err := o.UpdatePolicy(cmd.Context(), args[0], in, client.WithKey(key))
		return changed(a, "policy", args[0], "update", key, policyListing, v, err)
	}
	return cmd
}

func (a *app) policyReport() *cobra.Command {
	return &cobra.Command{
		Use: "report POLICY", Short: "Show the requests that a policy denied, or would have denied (operators)", Args: a.wantArgs(1, 1, "policy"),
		Example:           examples(example{"Show denials by project", "policy report no-giants"}, example{"Print the result as JSON", "policy report no-giants -o json"}),
		ValidArgsFunction: a.completeOne(a.policyNames),
		RunE: func(cmd *cobra.Command, args []string) error {
			o, err := a.ops()
			if err != nil {
				return err
			}
			page, err := o.ReportPolicy(cmd.Context(), args[0])
			if err != nil {
				return a.about("policy", args[0], "report").failed(err)
			}
			return showMany(a, hitsListing, page.Items)
		},
	}
}

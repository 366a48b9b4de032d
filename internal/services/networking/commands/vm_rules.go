package commands

import (
	"cmp"

	"github.com/spf13/cobra"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

// ruleRow is one line of the table. The implicit outbound permission is written as a rule.
type ruleRow struct {
	Network string `json:"network"`
	v1.EffectiveRule
}

func (r ruleRow) rule() v1.StoredRule {
	if r.Rule != nil {
		return *r.Rule
	}
	implicit := v1.StoredRule{Direction: "egress", Protocol: "any", CIDR: "any"}
	implicit.Name = "(implicit)"
	return implicit
}

func icmpCell(r v1.StoredRule) string {
	if r.ICMPTypes == "" {
		return ""
	}
	return "types " + r.ICMPTypes
}

var ruleListing = command.Listing[ruleRow]{
	Noun: "rules", Name: func(r ruleRow) string { return r.rule().Name },
	Columns: []command.Column[ruleRow]{
		{Head: "NIC", Cell: func(_ *command.App, r ruleRow) string { return r.Network }},
		{Head: "GROUP", Keep: true, Cell: func(_ *command.App, r ruleRow) string { return r.GroupName }},
		{Head: "RULE", Keep: true, Cell: func(_ *command.App, r ruleRow) string { return r.rule().Name }},
		{Head: "DIRECTION", Keep: true, Cell: func(_ *command.App, r ruleRow) string { return r.rule().Direction }},
		{Head: "PROTOCOL", Keep: true, Cell: func(_ *command.App, r ruleRow) string { return r.rule().Protocol }},
		{Head: "PORTS", Keep: true, Cell: func(_ *command.App, r ruleRow) string { return cmp.Or(r.rule().Ports, icmpCell(r.rule())) }},
		{Head: "REMOTE", Keep: true, Cell: func(_ *command.App, r ruleRow) string { return cmp.Or(r.RemoteGroupName, r.rule().CIDR) }},
		{Head: "STATE", State: true, Keep: true, Cell: func(_ *command.App, r ruleRow) string { return string(r.State) }},
		{Head: "REASON", Cell: func(_ *command.App, r ruleRow) string { return r.Reason }},
	},
}

func vmRules(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "rules VM", Short: "List the rules that apply to each NIC of a VM", Args: a.WantArgs(1, 1, "VM"),
		Long: "List the rules of a VM's security groups for each of its NICs, and its implicit permission for outbound connections. " +
			"Replies are always allowed, and a filtered NIC drops all other traffic.",
		Example: command.Examples(command.Example("List the rules", "vm security-groups rules web-1"),
			command.Example("Print the rules with all their fields", "vm security-groups rules web-1 -o json")),
		ValidArgsFunction: a.CompleteOne(a.VMNames),
		RunE: func(cmd *cobra.Command, args []string) error {
			p, err := a.ProjectFor(args[0])
			if err != nil {
				return err
			}
			rules, err := p.EffectiveRules(cmd.Context(), args[0])
			if err != nil {
				return a.About("vm", args[0], "").Failed(err)
			}
			if a.IsDocument() {
				return a.PrintDocument(rules)
			}
			return command.ShowMany(a, ruleListing, rowsOf(a, rules))
		},
	}
}

// rowsOf also prints what a table of rules cannot show.
func rowsOf(a *command.App, rules v1.EffectiveRules) (rows []ruleRow) {
	if len(rules.NICs) == 0 {
		a.Note("The VM is not filtered, because it is on no subnet.")
	}
	for _, nic := range rules.NICs {
		if name := cmp.Or(nic.Network, nic.MAC); !nic.Filtered {
			a.Note("NIC %s is not filtered: %s.", name, nic.Note)
		} else if nic.Note != "" {
			a.Note("NIC %s: %s.", name, nic.Note)
		}
		for _, r := range nic.Rules {
			rows = append(rows, ruleRow{nic.Network, r})
		}
	}
	return rows
}

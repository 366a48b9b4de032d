package system

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cli/internal/cluster"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
)

func Commands(a *command.App) *cobra.Command {
	return a.Group("system", "Manage the control plane (operators)", systemStatus(a), systemUnhealthy(a), systemNodes(a), systemStore(a),
		systemFreezes(a), systemFreeze(a), systemUnfreeze(a), systemResume(a), systemRotateKey(a), systemRotateDataKeys(a),
		systemDataKeys(a), systemWithheld(a), systemApplyWithheld(a), systemOrphans(a), systemAdopt(a), systemForget(a),
		systemSelfService(a), systemBackup(a))
}

func systemStatus(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "status", Short: "Show control plane health, problems and next steps", Args: a.WantArgs(0, 0, ""),
		Long: "Show control plane health: problems and suggested next steps, followed by clusters with their owner nodes and unfinished jobs. " +
			"Exits with code 0 regardless of health; with --check, exits with code " + strconv.Itoa(hcp.ExitNeedsAttention) + " if something needs attention.",
		Example: command.Examples(command.Example("Check control plane health", "system status"),
			command.Example("Run a health check from a script", "system status --check -o json")),
	}
	check := cmd.Flags().Bool("check", false, fmt.Sprintf("exit with code %d if something needs attention", hcp.ExitNeedsAttention))
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		o, err := a.Ops()
		if err != nil {
			return err
		}
		s, err := o.Status(cmd.Context())
		if err != nil {
			return a.About("", "", "").Failed(err)
		}
		if err := showStatus(a, s); err != nil {
			return err
		}
		if *check && s.Health != v1.HealthOK {
			return command.Verdict(hcp.ExitNeedsAttention)
		}
		return nil
	}
	return cmd
}

func showStatus(a *command.App, s v1.SystemStatus) error {
	if !a.IsForPeople() {
		return command.ShowOne(a,
			command.Listing[v1.SystemStatus]{Noun: "systems", Name: func(s v1.SystemStatus) string { return string(s.Health) }}, s)
	}
	if err := a.Describe(a.IO.Out, statusDetails(a, s)); err != nil {
		return err
	}
	if len(s.Attention) > 0 {
		if err := a.Write(attentionText(a, s.Attention)); err != nil {
			return err
		}
	}
	if step := s.NextStep; step != nil {
		text := fmt.Sprintf("\nNext step of the restore: %s\n          %s\n", display.Printable(step.Message), display.Printable(step.Command))
		if err := a.Write([]byte(text)); err != nil {
			return err
		}
	}
	if len(s.Clusters) > 0 {
		if err := a.TableBelow(func() error { return command.PrintTable(a, clusterHealth, s.Clusters) }); err != nil {
			return err
		}
	}
	if rows := openJobs(s.Jobs); len(rows) > 0 {
		return a.TableBelow(func() error { return command.PrintTable(a, jobCounts, rows) })
	}
	return nil
}

func statusDetails(a *command.App, s v1.SystemStatus) [][2]string {
	health := string(s.Health)
	switch n := len(s.Attention); {
	case n == 1:
		health += ", 1 problem needs attention"
	case n > 1:
		health += ", " + strconv.Itoa(n) + " problems need attention"
	}
	mode := s.Engine + ", single node"
	if s.Mode == v1.ModeShared {
		mode = s.Engine + ", shared by nodes"
	}
	open := 0
	for _, states := range s.Jobs {
		for _, n := range states {
			open += n
		}
	}
	d := [][2]string{
		{"Health", health}, {"Nodes", nodeCounts(s.Nodes)}, {"Database", mode},
		{"Jobs", strconv.Itoa(open) + " open"}, {"Served by", strings.TrimSpace(s.Node + " " + s.Version)},
	}
	d = append(d, installationDetails(s)...)
	if a.Global.Output == command.FormatWide {
		d = append(d, [2]string{"Generation", s.Generation})
	}
	return d
}

func nodeCounts(n v1.NodeCounts) string {
	total := n.Active + n.Late + n.Gone
	text := fmt.Sprintf("%d active of %d", n.Active, total)
	if n.Late > 0 {
		text += fmt.Sprintf(", %d late", n.Late)
	}
	if n.Gone > 0 {
		text += fmt.Sprintf(", %d gone", n.Gone)
	}
	return text
}

// attentionText gives each thing its lines: what is wrong since when, what to do,
// and the command to begin with.
func attentionText(a *command.App, list []v1.Attention) []byte {
	var b bytes.Buffer
	for _, t := range list {
		word := string(t.Severity)
		since := ""
		switch {
		case t.Since != nil && a.Global.Output == command.FormatWide:
			since = ", since " + display.RFC3339(*t.Since)
		case t.Since != nil:
			since = ", for " + a.When(*t.Since)
		}
		fmt.Fprintf(&b, "\n%s  %s%s\n", display.WordColour(word).Paint(fmt.Sprintf("%-8s", word), a.Paints(a.Term.Out)),
			display.Printable(t.Message), since)
		fmt.Fprintf(&b, "          %s\n", display.Printable(t.Hint))
		if words := firstLook(a, t); words != nil {
			fmt.Fprintf(&b, "          %s\n", display.Printable(a.CommandLine(words...)))
		}
	}
	return b.Bytes()
}

// firstLook is the command to begin with; nil for what this program does not know.
func firstLook(a *command.App, t v1.Attention) []string {
	switch t.Reason {
	case "node_gone", "node_late", "node_deaf", "version_skew", "format_unsupported", "cluster_unowned", "cluster_taken_over",
		"zone_not_redundant", "zone_holds_quorum", "node_zone_unknown":
		return []string{"system", "nodes"}
	case "cluster_unreachable", "cluster_forbidden", "cluster_unknown":
		return []string{"cluster", "probe", t.Subject}
	case "hosts_unreachable":
		return []string{"cluster", "describe", t.Subject}
	case "machines_copied":
		return []string{"cluster", "orphans", t.Subject}
	case "orphan_volumes", "key_missing":
		return []string{"cluster", "orphans", t.Subject, "--volumes"}
	case "cluster_auth_failed":
		return []string{"cluster", "credentials", t.Subject, "--credentials-stdin"}
	case "observe_mode":
		return []string{"system", "resume", "--help"}
	case "permissions_withheld":
		return []string{"system", "withheld"}
	case "objects_orphaned", "vms_orphaned", "records_lost", "records_refused":
		return []string{"system", "orphans"}
	case "frozen":
		return []string{"system", "freezes"}
	case "jobs_overdue":
		return []string{"job", "describe", t.Subject}
	case "audit_unsealed":
		return []string{"audit", "verify"}
	case "jobs_need_attention":
		if !hcp.IsID(hcp.KindVM, t.Subject) {
			return []string{"job", "list", "--target", t.Subject}
		}
		fallthrough
	case "vms_io_error", "vms_ha_error", "vms_not_running", "vms_missing", "retired_vms_running", "moves_unconfirmed":
		return []string{"vm", "explain", t.Subject}
	}
	for _, s := range a.Services {
		if words, has := s.FirstLook[t.Reason]; has {
			return words
		}
	}
	return nil
}

var clusterHealth = command.Listing[v1.ClusterStatus]{
	Noun: "clusters", Name: func(c v1.ClusterStatus) string { return c.Name },
	Columns: []command.Column[v1.ClusterStatus]{
		{Head: "CLUSTER", Keep: true, Cell: func(_ *command.App, c v1.ClusterStatus) string { return c.Name }},
		{Head: "DRIVER", Cell: func(_ *command.App, c v1.ClusterStatus) string { return c.Driver }},
		{Head: "STATE", State: true, Keep: true, Cell: func(_ *command.App, c v1.ClusterStatus) string {
			return cluster.StateText(hcp.ClusterView{Maintenance: c.Maintenance, Reachability: c.Reachability})
		}},
		{Head: "LAST GOOD", Cell: func(a *command.App, c v1.ClusterStatus) string { return cluster.LastGood(a, c.Reachability) }},
		{Head: "OWNER", Keep: true, Cell: func(_ *command.App, c v1.ClusterStatus) string { return ownerText(c) }},
		{Head: "ID", IsWide: true, Keep: true, Cell: func(_ *command.App, c v1.ClusterStatus) string { return string(c.ID) }},
	},
}

// ownerText shows a hand-over while it lasts.
func ownerText(c v1.ClusterStatus) string {
	if c.Holder != "" && c.Owner != "" && c.Holder != c.Owner {
		return c.Owner + " (from " + c.Holder + ")"
	}
	if o := c.Override; o != nil && o.Node == c.Owner {
		return c.Owner + " (taken over from " + o.From + ")"
	}
	return c.Owner
}

// jobCount is one kind of open jobs by state.
type jobCount struct {
	kind   hcp.JobKind
	states map[hcp.JobState]int
}

func openJobs(jobs map[hcp.JobKind]map[hcp.JobState]int) (rows []jobCount) {
	for _, kind := range slices.Sorted(maps.Keys(jobs)) {
		if len(jobs[kind]) > 0 {
			rows = append(rows, jobCount{kind, jobs[kind]})
		}
	}
	return rows
}

var jobCounts = func() command.Listing[jobCount] {
	l := command.Listing[jobCount]{Noun: "jobs", Name: func(c jobCount) string { return string(c.kind) },
		Columns: []command.Column[jobCount]{{Head: "JOBS", Keep: true, Cell: func(_ *command.App, c jobCount) string { return string(c.kind) }}}}
	for _, state := range []hcp.JobState{hcp.JobQueued, hcp.JobRunning, hcp.JobWaiting, hcp.JobCancelling} {
		l.Columns = append(l.Columns, command.Column[jobCount]{Head: strings.ToUpper(string(state)), Right: true,
			Cell: func(_ *command.App, c jobCount) string { return strconv.Itoa(c.states[state]) }})
	}
	return l
}()

package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clock"
)

func clusterDescribe(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "describe CLUSTER", Short: "Show a cluster's health, hosts, capacity and capabilities", Args: a.WantArgs(1, 1, "cluster"),
		Example: command.Examples(command.Example("Troubleshoot a cluster", "cluster describe lab"),
			command.Example("Print the result as YAML", "cluster describe lab -o yaml")),
		ValidArgsFunction: a.CompleteOne(a.ClusterNames),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := getCluster(a)(cmd.Context(), args[0])
			if err != nil {
				return a.About("cluster", args[0], "get").Failed(err)
			}
			return command.ShowDetails(a, clusterListing, c, clusterDetails(a, c))
		},
	}
}

func clusterDetails(a *command.App, c hcp.ClusterView) [][2]string {
	d := [][2]string{{"Name", c.Name}, {"ID", string(c.ID)}, {"Driver", c.Driver}, {"Endpoint", c.Endpoint}, {"State", StateText(c)}}
	if r := c.Reachability; r != nil {
		if c.Maintenance {
			d = append(d, [2]string{"Hypervisor", command.ReachText(*r)})
		}
		if !r.Reachable {
			d = append(d, [2]string{"Last contact", agoText(a, r.LastGoodAt)})
		}
		d = append(d, [2]string{"Since", display.RFC3339(r.ChangedAt)}, [2]string{"Unreachable", strings.Join(r.Unreached, ", ")})
	}
	for _, k := range slices.Sorted(maps.Keys(c.Options)) {
		d = append(d, [2]string{"Option", k + "=" + c.Options[k]})
	}
	if c.Limit != nil && c.Claimed != nil {
		for _, room := range []struct {
			name           string
			claimed, limit int64
		}{{"vCPUs", c.Claimed.VCPUs, c.Limit.VCPUs}, {"Memory MiB", c.Claimed.MemoryMiB, c.Limit.MemoryMiB}, {"Disk GiB", c.Claimed.DiskGiB, c.Limit.DiskGiB}} {
			d = append(d, [2]string{room.name, roomText(room.claimed, room.limit)})
		}
	}
	if i := c.Info; i != nil {
		d = append(d, [2]string{"Version", i.Version}, [2]string{"Probed", agoText(a, i.ProbedAt)})
		if skew := time.Duration(i.ClockSkewMS) * time.Millisecond; skew.Abs() >= time.Second {
			d = append(d, [2]string{"Clock skew", skew.String()})
		}
		for _, h := range i.Hosts {
			d = append(d, [2]string{"Host", hostText(h)})
		}
		for _, w := range i.Warnings {
			d = append(d, [2]string{"Warning", w})
		}
		if len(i.Networks) > 0 {
			d = append(d, [2]string{"Networks", strings.Join(i.Networks, ", ")})
		}
		d = append(d, capabilityDetails(i.Capabilities)...)
	}
	return append(d, [2]string{"Created", display.RFC3339(c.CreatedAt)})
}

// agoText is a time with its age; a person reads both.
func agoText(a *command.App, t time.Time) string {
	if t.IsZero() {
		return "never"
	}
	return display.RFC3339(t) + " (" + clock.Coarse(a.Clock.Now().Sub(t)) + " ago)"
}

func roomText(claimed, limit int64) string {
	text := fmt.Sprintf("%d of %d allocated", claimed, limit)
	if limit > 0 {
		text += fmt.Sprintf(" (%d %%)", claimed*100/limit)
	}
	return text
}

func hostText(h hcp.Host) string {
	word := "reachable"
	if !h.Reachable {
		word = "unreachable"
	}
	text := h.Name + " " + word
	if h.Maintenance {
		text += ", in maintenance"
	}
	if h.Cordoned {
		text += ", cordoned"
	}
	if h.Accelerator != "" {
		text += ", " + string(h.Accelerator)
	}
	if h.Capacity.VCPUs > 0 {
		text += ", free " + strconv.FormatInt(h.Free.VCPUs, 10) + "/" + strconv.FormatInt(h.Capacity.VCPUs, 10) + " vCPUs, " +
			strconv.FormatInt(h.Free.MemoryMiB, 10) + "/" + strconv.FormatInt(h.Capacity.MemoryMiB, 10) + " MiB"
	}
	if h.Message != "" {
		text += ": " + h.Message
	}
	return text
}

// capabilityDetails lists what the cluster can do, and for the rest the reason.
func capabilityDetails(caps hcp.Capabilities) (d [][2]string) {
	var can []string
	for _, k := range slices.Sorted(maps.Keys(caps)) {
		if caps[k].Supported {
			can = append(can, string(k))
		}
	}
	d = append(d, [2]string{"Supported", strings.Join(can, ", ")})
	for _, k := range slices.Sorted(maps.Keys(caps)) {
		if !caps[k].Supported {
			d = append(d, [2]string{"Unsupported", strings.TrimSuffix(string(k)+": "+caps[k].Reason, ": ")})
		}
	}
	return d
}

// warnAboutCluster shows what the first probe of a new cluster found. The response to a registration
// predates that probe.
func warnAboutCluster(ctx context.Context, a *command.App, id hcp.ClusterID) {
	if a.IsDryRun || !a.IsForPeople() {
		return
	}
	if c, err := getCluster(a)(ctx, string(id)); err == nil && c.Info != nil {
		for _, w := range c.Info.Warnings {
			a.Warn(w)
		}
	}
}

package sim

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

func simStatus(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "status", Short: "Show active faults and running tasks", Args: a.WantArgs(0, 0, ""),
		Example: command.Examples(command.Example("List the active faults", "sim status"),
			command.Example("Print the result as JSON", "sim status -o json")),
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := simClient(a)
			if err != nil {
				return err
			}
			s, err := c.Status(cmd.Context())
			if err != nil {
				return simFailed(a, err)
			}
			l := command.Listing[simapi.StatusAnswer]{Noun: "states", Name: func(s simapi.StatusAnswer) string { return simState(s) }}
			return command.ShowDetails(a, l, s, simDetails(s))
		},
	}
}

func simState(s simapi.StatusAnswer) string {
	if s.Down != "" {
		return "down (" + s.Down + ")"
	}
	return "up"
}

func simDetails(s simapi.StatusAnswer) [][2]string {
	d := [][2]string{{"State", simState(s)}, {"Boot", strconv.Itoa(s.BootMS) + " ms"}}
	for _, op := range slices.Sorted(maps.Keys(s.Faults)) {
		b, err := json.Marshal(s.Faults[op])
		if err == nil && string(b) != "{}" {
			d = append(d, [2]string{"Fault", string(op) + " " + string(b)})
		}
	}
	for _, t := range s.Running {
		d = append(d, [2]string{"Running", t.ID + " " + string(t.Op) + " " + t.Machine})
	}
	for _, h := range s.Hosts {
		state := "up"
		if h.Down {
			state = "down"
		}
		d = append(d, [2]string{"Host", h.Name + " " + state + ", " + strconv.FormatInt(h.Used.MemoryMiB, 10) + "/" + strconv.FormatInt(h.MemoryMiB, 10) +
			" MiB, " + strconv.FormatInt(h.Used.DiskGiB, 10) + "/" + strconv.FormatInt(h.DiskGiB, 10) + " GiB used"})
	}
	return d
}

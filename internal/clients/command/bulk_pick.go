package command

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// MostInBulk is how many VMs the server takes in one call.
const MostInBulk = 200

// PickFlags say which VMs are meant, in place of their names.
type PickFlags struct {
	labels           []string
	filter, failedOf string
	max              int
}

// AddPickFlags lets a command that takes names take these flags instead.
func (a *App) AddPickFlags(cmd *cobra.Command) *PickFlags {
	f := a.AddSelectorFlags(cmd, "VMs")
	cmd.Flag("filter").Usage = "select VMs with a vm list filter expression instead of by name"
	cmd.Flags().StringVar(&f.failedOf, "retry-failed", "", "select the VMs that failed in this bulk operation")
	return f
}

// AddSelectorFlags adds those of the flags that need no bulk operation.
func (a *App) AddSelectorFlags(cmd *cobra.Command, plural string) *PickFlags {
	f := &PickFlags{}
	cmd.Flags().StringArrayVarP(&f.labels, "label", "l", nil, "select "+plural+" by label instead of by name, as key=value (repeatable)")
	cmd.Flags().StringVar(&f.filter, "filter", "", "select "+plural+" with a list filter expression instead of by name")
	cmd.Flags().IntVar(&f.max, "max", 0, "do nothing if more than this many "+plural+" are selected (1 to 200)")
	byName := cmd.Args
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		switch {
		case cmd.Flags().Changed("max") && (f.max < 1 || f.max > MostInBulk):
			return failure.Usage("invalid_flag", "--max must be between 1 and %d", MostInBulk)
		case f.IsGiven():
			return a.WantArgs(0, 0, "")(cmd, args)
		case f.max > 0 && len(args) > f.max:
			return failure.Usage("too_many_arguments", "%d %s were specified, but --max is %d; nothing was done", len(args), plural, f.max)
		}
		return byName(cmd, args)
	}
	return f
}

func (f *PickFlags) IsGiven() bool { return len(f.labels) > 0 || f.filter != "" || f.failedOf != "" }

func (f *PickFlags) Pick() (v1.PickVMs, error) {
	labels, err := ParseSelector("label", f.labels)
	return v1.PickVMs{Labels: labels, Filter: f.filter, FailedOf: f.failedOf, Max: f.max}, err
}

// Meant names the VMs of a command for the question before it is done. Those that flags
// pick are looked up where there is a terminal to ask on.
func (a *App) Meant(ctx context.Context, f *PickFlags, names []string) ([]string, error) {
	switch {
	case !f.IsGiven():
		_, err := a.ProjectFor(names[0])
		return names, err
	case f.failedOf != "":
		return []string{"that failed in " + f.failedOf}, nil
	}
	in, err := f.Pick()
	if err != nil || !a.Term.In {
		return nil, err
	}
	p, err := a.Project()
	if err != nil {
		return nil, err
	}
	vms, err := Collect(p.AllVMs(ctx, client.ListVMs{Labels: in.Labels, Filter: in.Filter, PageSize: MostInBulk}), MostInBulk)
	if err != nil {
		return nil, a.About("vm", "", "list").Failed(err)
	}
	for _, v := range vms {
		if v.Lifecycle != hcp.LifecycleBinned {
			names = append(names, v.Name)
		}
	}
	if len(names) == 0 {
		return []string{"(none currently match)"}, nil
	}
	slices.Sort(names)
	return names, nil
}

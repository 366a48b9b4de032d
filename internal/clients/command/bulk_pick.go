package cli

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// mostInBulk is how many VMs the server takes in one call.
const mostInBulk = 200

// pickFlags say which VMs are meant, in place of their names.
type pickFlags struct {
	labels           []string
	filter, failedOf string
	max              int
}

// addPickFlags lets a command that takes names take these flags instead.
func (a *app) addPickFlags(cmd *cobra.Command) *pickFlags {
	f := a.addSelectorFlags(cmd, "VMs")
	cmd.Flag("filter").Usage = "select VMs with a vm list filter expression instead of by name"
	cmd.Flags().StringVar(&f.failedOf, "retry-failed", "", "select the VMs that failed in this bulk operation")
	return f
}

// addSelectorFlags adds those of the flags that need no bulk operation.
func (a *app) addSelectorFlags(cmd *cobra.Command, plural string) *pickFlags {
	f := &pickFlags{}
	cmd.Flags().StringArrayVarP(&f.labels, "label", "l", nil, "select "+plural+" by label instead of by name, as key=value (repeatable)")
	cmd.Flags().StringVar(&f.filter, "filter", "", "select "+plural+" with a list filter expression instead of by name")
	cmd.Flags().IntVar(&f.max, "max", 0, "do nothing if more than this many "+plural+" are selected (1 to 200)")
	byName := cmd.Args
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		switch {
		case cmd.Flags().Changed("max") && (f.max < 1 || f.max > mostInBulk):
			return usage("invalid_flag", "--max must be between 1 and %d", mostInBulk)
		case f.isGiven():
			return a.wantArgs(0, 0, "")(cmd, args)
		case f.max > 0 && len(args) > f.max:
			return usage("too_many_arguments", "%d %s were specified, but --max is %d; nothing was done", len(args), plural, f.max)
		}
		return byName(cmd, args)
	}
	return f
}

func (f *pickFlags) isGiven() bool { return len(f.labels) > 0 || f.filter != "" || f.failedOf != "" }

func (f *pickFlags) pick() (v1.PickVMs, error) {
	labels, err := parseSelector("label", f.labels)
	return v1.PickVMs{Labels: labels, Filter: f.filter, FailedOf: f.failedOf, Max: f.max}, err
}

// meant names the VMs of a command for the question before it is done. Those that flags
// pick are looked up where there is a terminal to ask on.
func (a *app) meant(ctx context.Context, f *pickFlags, names []string) ([]string, error) {
	switch {
	case !f.isGiven():
		_, err := a.projectFor(names[0])
		return names, err
	case f.failedOf != "":
		return []string{"that failed in " + f.failedOf}, nil
	}
	in, err := f.pick()
	if err != nil || !a.term.in {
		return nil, err
	}
	p, err := a.project()
	if err != nil {
		return nil, err
	}
	vms, err := collect(p.AllVMs(ctx, client.ListVMs{Labels: in.Labels, Filter: in.Filter, PageSize: mostInBulk}), mostInBulk)
	if err != nil {
		return nil, a.about("vm", "", "list").failed(err)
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

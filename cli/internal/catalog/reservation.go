package cli

import (
	"context"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
)

var reservationListing = listing[v1.Reservation]{
	noun: "reservations", name: func(r v1.Reservation) string { return string(r.ID) },
	columns: []column[v1.Reservation]{
		{head: "ID", keep: true, cell: func(_ *app, r v1.Reservation) string { return string(r.ID) }},
		{head: "ZONE", cell: func(_ *app, r v1.Reservation) string { return r.Zone }},
		{head: "FLAVOR", cell: func(_ *app, r v1.Reservation) string { return r.Flavor }},
		{head: "LEFT", right: true, cell: func(_ *app, r v1.Reservation) string { return strconv.Itoa(r.Left) + "/" + strconv.Itoa(r.Count) }},
		{head: "UNTIL", cell: func(_ *app, r v1.Reservation) string { return r.ExpiresAt.Format(time.RFC3339) }},
		{head: "OWNER", isWide: true, cell: func(_ *app, r v1.Reservation) string { return r.Owner }},
	},
}

func (a *app) reservationCommands() *cobra.Command {
	reservation := a.reservations()
	return a.group("reservation", "Manage capacity reservations",
		a.listCommand("List reservations and their remaining capacity", reservation, nil, example{"List all reservations", "reservation list"}, example{"Print the result as JSON", "reservation list -o json"}),
		a.getCommand("reservation", "Show reservations", reservation, nil, example{"Look up by ID", "reservation get rsv_0193a5b2c4d87e0f9a1b2c3d4e5f6071"},
			example{"Print the number of VMs remaining", "reservation get rsv_0193a5b2c4d87e0f9a1b2c3d4e5f6071 --jq .left"}),
		a.reservationCreate(), a.reservationDelete())
}

func (a *app) reservations() reads[v1.Reservation] {
	return reads[v1.Reservation]{a, "reservation", reservationListing, ofProject(a, (*client.Project).ListReservations), oneOfProject(a, (*client.Project).GetReservation)}
}

func (a *app) reservationCreate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "create", Short: "Reserve capacity and quota for future VMs", Args: a.wantArgs(0, 0, ""),
		Long: "Reserve capacity and quota for VMs of one flavor. New VMs in the project with that flavor and zone use the reservation. " +
			"Unused capacity is released when the reservation expires.",
		Example: examples(example{"Reserve capacity for 20 VMs for 12 hours", "reservation create --zone local --flavor small --count 20 --expires 12h"},
			example{"Reserve capacity on clusters that can run an image", "reservation create --zone local --flavor small --count 5 --expires 2h --image debian"}),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	in := v1.CreateReservation{}
	cmd.Flags().StringVar(&in.Zone, "zone", "", "zone name (required)")
	cmd.Flags().StringVar(&in.Flavor, "flavor", "", "flavor name (required)")
	cmd.Flags().IntVar(&in.Count, "count", 1, "number of VMs, up to 1000")
	cmd.Flags().StringVar(&in.Image, "image", "", "reserve capacity only where this image can run")
	expires := cmd.Flags().String("expires", "", "expiry, as a duration from now or a timestamp (required)")
	a.completeFlag(cmd, "zone", a.zoneNames)
	a.completeFlag(cmd, "flavor", a.flavorNames)
	a.completeFlag(cmd, "image", a.imageNames)
	flag := keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if in.Zone == "" || in.Flavor == "" || *expires == "" {
			return usage("missing_flag", "hcpctl reservation create requires --zone, --flavor and --expires")
		}
		var err error
		if in.ExpiresAt, err = a.expiryText(*expires); err != nil {
			return err
		}
		p, err := a.project()
		if err != nil {
			return err
		}
		key := a.key(flag)
		r, err := p.CreateReservation(cmd.Context(), in, client.WithKey(key))
		return changed(a, "reservation", in.Flavor, "create", key, reservationListing, r, err)
	}
	return cmd
}

func (a *app) reservationDelete() *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete ID...", Aliases: []string{"rm"}, Short: "Delete reservations and release their unused capacity", Args: a.wantArgs(1, -1, "reservation"),
		Example: examples(example{"Delete after a confirmation prompt", "reservation delete rsv_0193a5b2c4d87e0f9a1b2c3d4e5f6071"},
			example{"Skip the confirmation prompt", "reservation delete rsv_0193a5b2c4d87e0f9a1b2c3d4e5f6071 --yes"}),
		ValidArgsFunction: a.completeMany(a.reservations().words),
	}
	flag, yes := keyFlag(cmd), confirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		p, err := a.project()
		if err != nil {
			return err
		}
		if err := a.confirm(*yes, "reservation delete", args, "reservation", "The unused capacity becomes available to others."); err != nil {
			return err
		}
		key := a.key(flag)
		items, err := forEach(cmd.Context(), a, unique(args), func(ctx context.Context, id string) (removed, error) {
			if err := p.DeleteReservation(ctx, id, client.WithKey(key)); err != nil {
				return removed{}, a.about("reservation", id, "delete").withKey(key).failed(err)
			}
			return a.gone(id), nil
		})
		return showPartial(a, removedListing, items, len(args), err)
	}
	return cmd
}

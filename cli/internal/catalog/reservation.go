package catalog

import (
	"context"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

var reservationListing = command.Listing[v1.Reservation]{
	Noun: "reservations", Name: func(r v1.Reservation) string { return string(r.ID) },
	Columns: []command.Column[v1.Reservation]{
		{Head: "ID", Keep: true, Cell: func(_ *command.App, r v1.Reservation) string { return string(r.ID) }},
		{Head: "ZONE", Cell: func(_ *command.App, r v1.Reservation) string { return r.Zone }},
		{Head: "FLAVOR", Cell: func(_ *command.App, r v1.Reservation) string { return r.Flavor }},
		{Head: "LEFT", Right: true, Cell: func(_ *command.App, r v1.Reservation) string {
			return strconv.Itoa(r.Left) + "/" + strconv.Itoa(r.Count)
		}},
		{Head: "UNTIL", Cell: func(_ *command.App, r v1.Reservation) string { return r.ExpiresAt.Format(time.RFC3339) }},
		{Head: "OWNER", IsWide: true, Cell: func(_ *command.App, r v1.Reservation) string { return r.Owner }},
	},
}

func ReservationCommands(a *command.App) *cobra.Command {
	reservation := reservations(a)
	return a.Group("reservation", "Manage capacity reservations",
		a.ListCommand("List reservations and their remaining capacity", reservation, nil,
			command.Example("List all reservations", "reservation list"), command.Example("Print the result as JSON", "reservation list -o json")),
		a.GetCommand("reservation", "Show reservations", reservation, nil,
			command.Example("Look up by ID", "reservation get rsv_0193a5b2c4d87e0f9a1b2c3d4e5f6071"),
			command.Example("Print the number of VMs remaining", "reservation get rsv_0193a5b2c4d87e0f9a1b2c3d4e5f6071 --jq .left")),
		reservationCreate(a), reservationDelete(a))
}

func reservations(a *command.App) command.Reads[v1.Reservation] {
	return command.Reads[v1.Reservation]{
		App:     a,
		Noun:    "reservation",
		Listing: reservationListing,
		List:    command.OfProject(a, (*client.Project).ListReservations),
		Get:     command.OneOfProject(a, (*client.Project).GetReservation),
	}
}

func reservationCreate(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "create", Short: "Reserve capacity and quota for future VMs", Args: a.WantArgs(0, 0, ""),
		Long: "Reserve capacity and quota for VMs of one flavor. New VMs in the project with that flavor and zone use the reservation. " +
			"Unused capacity is released when the reservation expires.",
		Example: command.Examples(
			command.Example("Reserve capacity for 20 VMs for 12 hours", "reservation create --zone local --flavor small --count 20 --expires 12h"),
			command.Example("Reserve capacity on clusters that can run an image",
				"reservation create --zone local --flavor small --count 5 --expires 2h --image debian")),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	in := v1.CreateReservation{}
	cmd.Flags().StringVar(&in.Zone, "zone", "", "zone name (required)")
	cmd.Flags().StringVar(&in.Flavor, "flavor", "", "flavor name (required)")
	cmd.Flags().IntVar(&in.Count, "count", 1, "number of VMs, up to 1000")
	cmd.Flags().StringVar(&in.Image, "image", "", "reserve capacity only where this image can run")
	expires := cmd.Flags().String("expires", "", "expiry, as a duration from now or a timestamp (required)")
	a.CompleteFlag(cmd, "zone", a.ZoneNames)
	a.CompleteFlag(cmd, "flavor", a.FlavorNames)
	a.CompleteFlag(cmd, "image", a.ImageNames)
	flag := command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if in.Zone == "" || in.Flavor == "" || *expires == "" {
			return failure.Usage("missing_flag", "hcpctl reservation create requires --zone, --flavor and --expires")
		}
		var err error
		if in.ExpiresAt, err = a.ExpiryText(*expires); err != nil {
			return err
		}
		p, err := a.Project()
		if err != nil {
			return err
		}
		key := a.Key(flag)
		r, err := p.CreateReservation(cmd.Context(), in, client.WithKey(key))
		return command.Changed(a, "reservation", in.Flavor, "create", key, reservationListing, r, err)
	}
	return cmd
}

func reservationDelete(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete ID...", Aliases: []string{"rm"}, Short: "Delete reservations and release their unused capacity",
		Args: a.WantArgs(1, -1, "reservation"),
		Example: command.Examples(
			command.Example("Delete after a confirmation prompt", "reservation delete rsv_0193a5b2c4d87e0f9a1b2c3d4e5f6071"),
			command.Example("Skip the confirmation prompt", "reservation delete rsv_0193a5b2c4d87e0f9a1b2c3d4e5f6071 --yes")),
		ValidArgsFunction: a.CompleteMany(reservations(a).Words),
	}
	flag, yes := command.KeyFlag(cmd), command.ConfirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		p, err := a.Project()
		if err != nil {
			return err
		}
		if err := a.Confirm(*yes, "reservation delete", args, "reservation", "The unused capacity becomes available to others."); err != nil {
			return err
		}
		key := a.Key(flag)
		items, err := command.ForEach(cmd.Context(), a, command.Unique(args), func(ctx context.Context, id string) (command.Removed, error) {
			if err := p.DeleteReservation(ctx, id, client.WithKey(key)); err != nil {
				return command.Removed{}, a.About("reservation", id, "delete").WithKey(key).Failed(err)
			}
			return a.Gone(id), nil
		})
		return command.ShowPartial(a, command.RemovedListing, items, len(args), err)
	}
	return cmd
}

package cluster

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

var verificationListing = command.Listing[v1.VerificationCheck]{
	Noun: "checks", Name: func(c v1.VerificationCheck) string { return c.Name },
	Columns: []command.Column[v1.VerificationCheck]{
		{Head: "CHECK", Keep: true, Cell: func(_ *command.App, c v1.VerificationCheck) string { return c.Name }},
		{Head: "RESULT", State: true, Cell: func(_ *command.App, c v1.VerificationCheck) string { return string(c.Result) }},
		{Head: "SECONDS", Right: true, Cell: func(_ *command.App, c v1.VerificationCheck) string {
			if c.Result == v1.CheckSkipped {
				return ""
			}
			return fmt.Sprintf("%.1f", float64(c.DurationMS)/1000)
		}},
		{Head: "MIB/S", Right: true, Cell: func(_ *command.App, c v1.VerificationCheck) string {
			if c.BytesPerSecond == 0 {
				return ""
			}
			return fmt.Sprintf("%.1f", float64(c.BytesPerSecond)/(1<<20))
		}},
		{Head: "MESSAGE", Keep: true, Cell: func(_ *command.App, c v1.VerificationCheck) string { return c.Message }},
	},
}

func clusterVerify(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "verify CLUSTER", Short: "Test that HCP works with a cluster", Args: a.WantArgs(1, 1, "cluster"),
		Long: "Test the driver on a cluster, and print a report that has no credentials. By default, the checks only read. With " +
			"--write, they run each capability on small temporary VMs and volumes, compare a data pattern after each step, and " +
			"delete what they have created. The command fails if a check does.",
		Example: command.Examples(command.Example("Check the connection, the settings and the privileges", "cluster verify lab"),
			command.Example("Test every capability, and keep the report", "cluster verify lab --write -o yaml")),
		ValidArgsFunction: a.CompleteOne(a.ClusterNames),
	}
	var in v1.VerifyCluster
	cmd.Flags().BoolVar(&in.Write, "write", false, "create temporary VMs and volumes, and run each capability on them")
	cmd.Flags().StringVar(&in.Pool, "pool", "", "pool for the temporary VMs, as in a zone's member (default: the cluster's)")
	cmd.Flags().StringVar(&in.Network, "network", "", "hypervisor's network for the temporary VMs (default: the cluster's)")
	w := a.AddWaitFlags(cmd)
	w.Timeout = 2 * time.Hour
	cmd.Flags().Lookup("wait-timeout").DefValue = w.Timeout.String()
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !in.Write && in.Pool+in.Network != "" {
			return failure.Usage("invalid_flag", "--pool and --network need --write")
		}
		if err := w.Check(); err != nil {
			return err
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		key := cmp.Or(w.Key, uuid.NewString())
		accepted, err := o.VerifyCluster(cmd.Context(), args[0], in, client.WithKey(key))
		switch {
		case err != nil:
			return a.About("cluster", args[0], "verify").WithKey(key).Failed(err)
		case w.NoWait || a.IsDryRun:
			return command.ShowOne(a, command.JobListing, accepted.Job)
		}
		return followVerification(cmd.Context(), a, o, w, args[0], accepted.JobID)
	}
	return cmd
}

// followVerification reports each check as it ends, and prints the report at the end.
func followVerification(ctx context.Context, a *command.App, o *client.Ops, w *command.WaitFlags, cluster string, id hcp.JobID) error {
	var last v1.Verification
	show, reported := a.NewProgress(w.Progress), map[string]bool{}
	job, err := a.Follow(ctx, w, show, id, func(ctx context.Context, _ time.Duration) (_ hcp.JobView, err error) {
		if last, err = o.GetVerification(ctx, string(id)); err != nil {
			return hcp.JobView{}, err
		}
		for _, c := range last.Checks {
			if c.Result != v1.CheckSkipped && !reported[c.Name] {
				reported[c.Name] = true
				show.Notice(display.Printable(c.Name + ": " + string(c.Result)))
			}
		}
		if !last.Job.State.Final() {
			a.Pause(ctx, command.LookEvery/2)
		}
		shown := last.Job
		shown.Target.Name, shown.Steps = cluster, nil
		return shown, nil
	})
	show.Close()
	if err == nil || len(last.Checks) > 0 { // A wait that has timed out shows how far the checks got.
		if err := showVerification(a, last); err != nil {
			return err
		}
	}
	if err != nil {
		return a.About("job", string(id), "").Failed(err)
	}
	if f := a.JobFailure(job); f != nil {
		f.Try = a.CommandLine("cluster", "verify-status", string(id))
		return f
	}
	return nil
}

func showVerification(a *command.App, v v1.Verification) error {
	if a.IsDocument() {
		return a.PrintDocument(v.VerificationReport)
	}
	if len(v.Left) > 0 {
		a.Warn(display.Printable("these may be left on the cluster: " + strings.Join(v.Left, ", ")))
	}
	if a.IsForPeople() && v.Driver != "" {
		_, _ = fmt.Fprintln(a.IO.Out, display.Printable(fmt.Sprintf("HCP %s, driver %s, hypervisor %s", v.Release, v.Driver, v.Version)))
	}
	return command.ShowMany(a, verificationListing, v.Checks)
}

func clusterVerifyStatus(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "verify-status JOB", Short: "Show the report of a running or finished verification", Args: a.WantArgs(1, 1, "job"),
		Example: command.Examples(command.Example("Show the result of each check", "cluster verify-status job_0193a5b2c4d87e0f9a1b2c3d4e5f6071"),
			command.Example("Save the report", "cluster verify-status job_0193a5b2c4d87e0f9a1b2c3d4e5f6071 -o yaml")),
		ValidArgsFunction: a.CompleteOne(a.JobIDs),
		RunE: func(cmd *cobra.Command, args []string) error {
			o, err := a.Ops()
			if err != nil {
				return err
			}
			v, err := o.GetVerification(cmd.Context(), args[0])
			if err != nil {
				return a.About("job", args[0], "get").Failed(err)
			}
			return showVerification(a, v)
		},
	}
}

package cli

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
)

var verificationListing = listing[v1.VerificationCheck]{
	noun: "checks", name: func(c v1.VerificationCheck) string { return c.Name },
	columns: []column[v1.VerificationCheck]{
		{head: "CHECK", keep: true, cell: func(_ *app, c v1.VerificationCheck) string { return c.Name }},
		{head: "RESULT", state: true, cell: func(_ *app, c v1.VerificationCheck) string { return string(c.Result) }},
		{head: "SECONDS", right: true, cell: func(_ *app, c v1.VerificationCheck) string {
			if c.Result == v1.CheckSkipped {
				return ""
			}
			return fmt.Sprintf("%.1f", float64(c.DurationMS)/1000)
		}},
		{head: "MIB/S", right: true, cell: func(_ *app, c v1.VerificationCheck) string {
			if c.BytesPerSecond == 0 {
				return ""
			}
			return fmt.Sprintf("%.1f", float64(c.BytesPerSecond)/(1<<20))
		}},
		{head: "MESSAGE", keep: true, cell: func(_ *app, c v1.VerificationCheck) string { return c.Message }},
	},
}

func (a *app) clusterVerify() *cobra.Command {
	cmd := &cobra.Command{
		Use: "verify CLUSTER", Short: "Test that HCP works with a cluster", Args: a.wantArgs(1, 1, "cluster"),
		Long: "Test the driver on a cluster, and print a report that has no credentials. By default, the checks only read. With " +
			"--write, they run each capability on small temporary VMs and volumes, compare a data pattern after each step, and " +
			"delete what they have created. The command fails if a check does.",
		Example: examples(example{"Check the connection, the settings and the privileges", "cluster verify lab"},
			example{"Test every capability, and keep the report", "cluster verify lab --write -o yaml"}),
		ValidArgsFunction: a.completeOne(a.clusterNames),
	}
	var in v1.VerifyCluster
	cmd.Flags().BoolVar(&in.Write, "write", false, "create temporary VMs and volumes, and run each capability on them")
	cmd.Flags().StringVar(&in.Pool, "pool", "", "pool for the temporary VMs, as in a zone's member (default: the cluster's)")
	cmd.Flags().StringVar(&in.Network, "network", "", "hypervisor's network for the temporary VMs (default: the cluster's)")
	w := a.addWaitFlags(cmd)
	w.timeout = 2 * time.Hour
	cmd.Flags().Lookup("wait-timeout").DefValue = w.timeout.String()
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !in.Write && in.Pool+in.Network != "" {
			return usage("invalid_flag", "--pool and --network need --write")
		}
		if err := w.check(); err != nil {
			return err
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		key := cmp.Or(w.key, uuid.NewString())
		accepted, err := o.VerifyCluster(cmd.Context(), args[0], in, client.WithKey(key))
		switch {
		case err != nil:
			return a.about("cluster", args[0], "verify").withKey(key).failed(err)
		case w.noWait || a.isDryRun:
			return showOne(a, jobListing, accepted.Job)
		}
		return a.followVerification(cmd.Context(), o, w, args[0], accepted.JobID)
	}
	return cmd
}

// followVerification reports each check as it ends, and prints the report at the end.
func (a *app) followVerification(ctx context.Context, o *client.Ops, w *waitFlags, cluster string, id hcp.JobID) error {
	var last v1.Verification
	show, reported := a.newProgress(w.progress), map[string]bool{}
	job, err := a.follow(ctx, w, show, id, func(ctx context.Context, _ time.Duration) (_ hcp.JobView, err error) {
		if last, err = o.GetVerification(ctx, string(id)); err != nil {
			return hcp.JobView{}, err
		}
		for _, c := range last.Checks {
			if c.Result != v1.CheckSkipped && !reported[c.Name] {
				reported[c.Name] = true
				show.notice(printable(c.Name + ": " + string(c.Result)))
			}
		}
		if !last.Job.State.Final() {
			a.pause(ctx, lookEvery/2)
		}
		shown := last.Job
		shown.Target.Name, shown.Steps = cluster, nil
		return shown, nil
	})
	show.close()
	if err == nil || len(last.Checks) > 0 { // A wait that has timed out shows how far the checks got.
		if err := a.showVerification(last); err != nil {
			return err
		}
	}
	if err != nil {
		return a.about("job", string(id), "").failed(err)
	}
	if f := a.jobFailure(job); f != nil {
		f.Try = a.commandLine("cluster", "verify-status", string(id))
		return f
	}
	return nil
}

func (a *app) showVerification(v v1.Verification) error {
	if a.isDocument() {
		return a.printDocument(v.VerificationReport)
	}
	if len(v.Left) > 0 {
		a.warn(printable("these may be left on the cluster: " + strings.Join(v.Left, ", ")))
	}
	if a.isForPeople() && v.Driver != "" {
		_, _ = fmt.Fprintln(a.io.Out, printable(fmt.Sprintf("HCP %s, driver %s, hypervisor %s", v.Release, v.Driver, v.Version)))
	}
	return showMany(a, verificationListing, v.Checks)
}

func (a *app) clusterVerifyStatus() *cobra.Command {
	return &cobra.Command{
		Use: "verify-status JOB", Short: "Show the report of a running or finished verification", Args: a.wantArgs(1, 1, "job"),
		Example: examples(example{"Show the result of each check", "cluster verify-status job_0193a5b2c4d87e0f9a1b2c3d4e5f6071"},
			example{"Save the report", "cluster verify-status job_0193a5b2c4d87e0f9a1b2c3d4e5f6071 -o yaml"}),
		ValidArgsFunction: a.completeOne(a.jobIDs),
		RunE: func(cmd *cobra.Command, args []string) error {
			o, err := a.ops()
			if err != nil {
				return err
			}
			v, err := o.GetVerification(cmd.Context(), args[0])
			if err != nil {
				return a.about("job", args[0], "get").failed(err)
			}
			return a.showVerification(v)
		},
	}
}

package kubernetes

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"golang.org/x/mod/semver"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

// ReapplyArgs are the arguments of the verb reapply.
type ReapplyArgs struct {
	ResetAddonValues bool `json:"reset_addon_values,omitempty" doc:"Replace add-on values that differ from HCP's. Helm deletes what only those values created, including volumes"`
}

func reapplySteps() []step {
	return []step{{Name: "check_members", Do: checkNothingIsLost}, {Name: "send_settings", Do: resend}, group().Overrule(), configureStep()}
}

// resend adds the volumes that were adopted, and drops a restore, which may have ended long ago.
func resend(ctx context.Context, c *Cluster) error {
	_, sendErr := sendSpec(ctx, c)
	known, err := readInventory(ctx, c.Job.Store, *c)
	if err := cmp.Or(sendErr, err); err != nil {
		return err
	}
	err = role().Send(ctx, c.Job, c.ID, func(to *desired) {
		to.Config.Cloud, to.Config.Restore = known.answer(), nil
		delete(to.Labels, restoreLabel)
	})
	if err == nil {
		c.Status.Private.Restore = unfinishedRestore{}
	}
	return err
}

// checkNothingIsLost keeps a restored store from downgrading the cluster or an add-on, and from removing what the cluster has.
func checkNothingIsLost(ctx context.Context, c *Cluster) error {
	view, lookErr := servicevms.Look(ctx, c.Job.Store, c.ID, c.Job.Now)
	witness, lostUntil, err := view.LostChanges(ctx, c.Job.Store)
	if err := cmp.Or(lookErr, err); err != nil || lostUntil.IsZero() {
		return err
	}
	leader := statusOf(view.Leader())
	if leader.Cluster == nil {
		return hcp.Errorf(hcp.CodeConflict, "members_down", "the API server is down, so HCP cannot tell what its settings would remove").
			WithHint("wait until it serves, or restore its archive into a new cluster")
	}
	for _, m := range view.Members {
		versions := c.Status.Private.Versions
		versions[m.Name] = minorVersion(max(minorOf(versions[m.Name]), minorOf(cmp.Or(statusOf(m).Version, leader.Version))))
	}
	return cmp.Or(checkKnown(ctx, c, *leader.Cluster), checkBackups(ctx, c, view, statusOf(witness), lostUntil))
}

func checkKnown(ctx context.Context, c *Cluster, report k8s.Cluster) error {
	addons, addonsErr := addonsOf(ctx, c.Job.Store, c.Spec.Addons)
	known, err := readInventory(ctx, c.Job.Store, *c)
	if err := cmp.Or(addonsErr, err); err != nil {
		return err
	}
	unknown := func(reason, what, name, hint string) error {
		return hcp.Errorf(hcp.CodeConflict, reason, "the cluster has the %s %s, which HCP does not know", what, servicevms.Printable(name)).
			WithHint(hint + ", and run reapply again")
	}
	for name, installed := range report.Addons {
		i := slices.IndexFunc(addons, func(a Addon) bool { return a.Status.Release == name })
		if i < 0 {
			return unknown("unknown_addon", "add-on", name, "add it to addons")
		}
		if isNewerChart(installed.Version, addons[i].Spec.Version) {
			return unknown("addon_newer", "add-on", name+" "+installed.Version, "have the operator raise the add-on's version")
		}
	}
	for name := range report.Nodes {
		if _, isKnown := known.nodes[name]; !isKnown {
			return unknown("unknown_node", "node", name,
				"drain it with kubectl, have the operator remove its VM but not its volumes, delete it with kubectl")
		}
	}
	cloud := known.answer()
	for id, use := range report.Demands.Volumes {
		if _, isKnown := cloud.Volumes[id]; !isKnown && !use.IsReleased {
			return unknown("unknown_volume", "volume", id, "have the operator adopt it, give it the label "+clusterLabel+"="+c.ID)
		}
	}
	if kind.ArgsOf[ReapplyArgs](*c).ResetAddonValues {
		return nil
	}
	return checkValues(addons, report)
}

// checkValues names every add-on that differs, because reset_addon_values resets them all.
func checkValues(addons []Addon, report k8s.Cluster) error {
	var differing []string
	for _, a := range addons {
		if digest := report.Addons[a.Status.Release].ValuesDigest; digest != "" && digest != releaseOf(a).ValuesDigest() {
			differing = append(differing, a.Status.Release)
		}
	}
	if len(differing) == 0 {
		return nil
	}
	slices.Sort(differing)
	return hcp.Errorf(hcp.CodeConflict, "addon_values_differ", "the values of these add-ons differ from HCP's, "+
		"so Helm could delete their objects and volumes: %s", strings.Join(differing, ", ")).
		WithHint("have the operator set the newest values, which all clusters share; " +
			"if HCP has them already, compare them with helm get values and use reset_addon_values")
}

func isNewerChart(version, than string) bool {
	return semver.Compare("v"+strings.TrimPrefix(version, "v"), "v"+strings.TrimPrefix(than, "v")) > 0
}

func checkBackups(ctx context.Context, c *Cluster, view servicevms.View, witness k8s.Status, lostUntil time.Time) error {
	var stored k8s.Repository
	if id := view.Labels[archiveLabel]; id != "" {
		a, err := kind.Get[ArchiveSpec, ArchiveStatus](ctx, c.Job.Store, c.Project, KindArchive, id)
		if err != nil || a.CreatedAt.After(lostUntil) { // It has nothing that could expire.
			return err
		}
		if stored, _, err = repositoryOf(ctx, c.Job, a, servicevms.SlotReadKey); err != nil {
			return err
		}
	}
	wanted := servicevms.Retention{Bucket: stored.Bucket, Days: c.Spec.BackupRetentionDays}
	return wanted.CheckKeeps(servicevms.Retention{Bucket: witness.Bucket, Days: witness.RetentionDays}, "K8s archive")
}

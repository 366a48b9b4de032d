package controllers

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
)

const (
	// addonLabel marks HCP's releases. Its digest covers the revision, because a tenant's upgrade inherits the label.
	addonLabel = "hcp.lotuscloud/addon"
	// positionLabel keeps the order of releases that are no longer listed.
	positionLabel = "hcp.lotuscloud/position"
	// maxRemovals bounds the report, because a tenant can put the labels on any number of releases.
	maxRemovals = 64
)

// workload is a Deployment, a StatefulSet or a DaemonSet.
type workload struct {
	meta `json:"metadata"`
	Spec struct {
		Replicas       int
		Template       pod
		UpdateStrategy struct{ Type string }
	}
	Status struct {
		ObservedGeneration                                              int64
		Replicas, AvailableReplicas, UpdatedReplicas                    int
		DesiredNumberScheduled, NumberAvailable, UpdatedNumberScheduled int
	}
}

// release is the Secret in which Helm keeps a revision.
type release struct{ meta }

func (r release) name() string   { return r.Labels["name"] }
func (r release) status() string { return r.Labels["status"] }
func (r release) isOurs() bool   { return r.Labels[addonLabel] != "" }
func (r release) revision() int  { return r.number("version") }

func (r release) number(label string) int {
	n, _ := strconv.Atoi(r.Labels[label])
	return n
}

func (p *plan) planAddons() {
	p.report.Addons = map[string]k8s.AddonStatus{}
	latest := map[string]release{}
	for _, o := range p.releases {
		r := release(o)
		if key := r.Namespace + "/" + r.name(); r.revision() > latest[key].revision() {
			latest[key] = r
		}
	}
	unlisted := maps.Clone(latest)
	for _, a := range p.config.Addons {
		delete(unlisted, a.Namespace+"/"+a.Name)
	}
	p.removeAddons(filter(slices.Collect(maps.Values(unlisted)), release.isOurs))
	for position, a := range p.config.Addons {
		if _, isInOtherNamespace := p.report.Addons[a.Name]; !isInOtherNamespace {
			p.report.Addons[a.Name] = p.keepAddon(a, position, latest[a.Namespace+"/"+a.Name])
		}
	}
}

func (p *plan) removeAddons(list []release) {
	slices.SortFunc(list, func(a, b release) int {
		return cmp.Or(cmp.Compare(b.number(positionLabel), a.number(positionLabel)), cmp.Compare(a.key(), b.key()))
	})
	if len(list) == 0 {
		return
	}
	problem := p.uninstall(list[0])
	for _, r := range list[:min(len(list), maxRemovals)] {
		p.report.Addons[r.name()] = k8s.AddonStatus{Problem: problem}
	}
}

func (p *plan) keepAddon(a k8s.Addon, position int, r release) k8s.AddonStatus {
	status := k8s.AddonStatus{Version: a.Version, ValuesDigest: a.ValuesDigest()}
	switch {
	case r.revision() > 0 && !r.isOurs():
		status.Problem = fmt.Sprintf("namespace %s has a Helm release %s that HCP did not install; uninstall it first", a.Namespace, a.Name)
	case strings.HasPrefix(r.status(), "pending-"):
		// Helm refuses to follow an interrupted revision. The next one adopts the objects that it has left.
		status.Problem = cmp.Or(p.remove(addonLane, secrets, r.meta), p.failures[installID(a)])
	case r.status() == "uninstalling":
		status.Problem = p.uninstall(r)
	case r.status() != "deployed" || r.Labels[addonLabel] != digest(a, r.revision()):
		status.Problem = p.install(a, position, r.revision()+1)
	default:
		if r.number(positionLabel) != position {
			p.patch(addonLane, secrets, r.meta, "", fields{"metadata": fields{"labels": fields{positionLabel: strconv.Itoa(position)}}})
		}
		status.Problem = p.workloadProblem(a)
		status.IsReady = status.Problem == ""
	}
	return status
}

func installID(a k8s.Addon) writeID { return writeID{addonLane, "install " + a.Name, digest(a)} }

func (p *plan) install(a k8s.Addon, position, revision int) string {
	args := []string{
		"upgrade", "--install", "--create-namespace", "--reset-values", "--values=-", "--history-max=3",
		"--server-side=true", "--force-conflicts",
		"--namespace=" + a.Namespace,
		"--repo=" + a.Repository,
		"--version=" + a.Version,
		"--plain-http=" + strconv.FormatBool(a.PlainHTTP),
		fmt.Sprintf("--labels=%s=%s,%s=%d", addonLabel, digest(a, revision), positionLabel, position),
		"--", a.Name, a.Chart,
	}
	return p.add(installID(a), "", "", HelmCommand{Args: args, Input: a.Values, DNSServers: p.config.DNSServers})
}

func (p *plan) uninstall(r release) string {
	command := HelmCommand{Args: []string{"uninstall", "--namespace=" + r.Namespace, "--", r.name()}}
	return p.add(writeID{addonLane, "uninstall " + r.name(), r.UID}, "", "", command)
}

func (p *plan) workloadProblem(a k8s.Addon) string {
	for _, w := range p.workloads {
		if w.Annotations["meta.helm.sh/release-name"] != a.Name || w.Annotations["meta.helm.sh/release-namespace"] != a.Namespace {
			continue
		}
		s := w.Status
		wanted, available := w.Spec.Replicas+s.DesiredNumberScheduled, s.AvailableReplicas+s.NumberAvailable
		if available < wanted {
			return fmt.Sprintf("%s has %d of %d pods available", w.key(), available, wanted)
		}
		hasOldPods := s.UpdatedReplicas < s.Replicas || s.UpdatedNumberScheduled < s.DesiredNumberScheduled
		if s.ObservedGeneration < w.Generation || hasOldPods && w.Spec.UpdateStrategy.Type != "OnDelete" {
			return fmt.Sprintf("the rollout of %s has not finished", w.key())
		}
	}
	return ""
}

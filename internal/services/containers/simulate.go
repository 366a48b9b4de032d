package containers

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/internal/services/containers/workload"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

// simulate stands for the gateways in hcpd --dev, which run no containers and get no requests. Every image exists and becomes
// healthy, unless its tag is the reason of a problem, such as crashed.
func simulate(c workload.Config, sim *servicevms.Simulation, _ time.Time) {
	status := workload.Status{Apps: c.Digests(), Cluster: c.Cluster.ID, Revisions: map[string]workload.RevisionStatus{}}
	for _, app := range c.Apps {
		for key, r := range app.Revisions {
			status.Revisions[key] = simulateRevision(r, app.Limits)
		}
	}
	sim.Status, _ = json.Marshal(status) // Its fields always encode.
}

func simulateRevision(r workload.Revision, limits workload.Limits) workload.RevisionStatus {
	_, given, _ := strings.Cut(r.Image, "@")
	switch tag := r.Image[strings.LastIndex(r.Image, ":")+1:]; {
	case tag == workload.ImagePullFailed, tag == workload.Crashed, tag == workload.OutOfMemory, tag == workload.PortClosed:
		return workload.RevisionStatus{Problem: workload.Problem{Reason: tag, Message: "the simulation has failed with " + tag, IsFinal: true}}
	case r.Digest == "":
		return workload.RevisionStatus{Digest: cmp.Or(given, fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(r.Image))))}
	case r.IsCandidate:
		return workload.RevisionStatus{Ready: max(limits.Min, 1)}
	}
	return workload.RevisionStatus{Ready: (limits.Min*r.Percent + 99) / 100}
}

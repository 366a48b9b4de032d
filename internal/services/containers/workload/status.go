package workload

// Status is the role's part of a member's report.
type Status struct {
	// Apps has those in force.
	Apps map[string]Digest `json:"apps,omitempty"`
	// Cluster is the ID of the cluster whose pods the member has read lately, if any.
	Cluster string `json:"cluster,omitempty"`
	// Revisions and Stalled are set only by the active member. Stalled says why a function gets no messages, by its ID.
	Revisions map[string]RevisionStatus `json:"revisions,omitempty"`
	Stalled   map[string]string         `json:"stalled,omitempty"`
}

// RevisionStatus is the state of a revision's replicas.
type RevisionStatus struct {
	// Digest is that of the image, if the document lacks it.
	Digest string `json:"digest,omitempty"`
	// Ready counts the healthy replicas, and Starting those that have a node and may still become healthy.
	Ready    int     `json:"ready,omitempty"`
	Starting int     `json:"starting,omitempty"`
	Problem  Problem `json:"problem,omitzero"`
}

// Problem is why a revision does not run as it should. Tenants see it.
type Problem struct {
	Reason  string `json:"reason"`
	Message string `json:"message"`
	// IsFinal says that waiting is unlikely to help.
	IsFinal bool `json:"final,omitempty"`
}

// The reasons of a Problem.
const (
	ImagePullFailed   = "image_pull_failed"
	Crashed           = "crashed"
	OutOfMemory       = "out_of_memory"
	PortClosed        = "port_closed"
	HealthCheckFailed = "health_check_failed"
	StartFailed       = "start_failed"
	Evicted           = "evicted"
	NoCapacity        = "no_capacity"
	SourceUnavailable = "source_unavailable"
)

// Reasons returns them all.
func Reasons() []string {
	return []string{ImagePullFailed, Crashed, OutOfMemory, PortClosed, HealthCheckFailed, StartFailed, Evicted, NoCapacity, SourceUnavailable}
}

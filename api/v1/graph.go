package v1

import (
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// ResourceSummary has the fields by which resources of different kinds are listed together.
type ResourceSummary struct {
	ID        string            `json:"id" doc:"For a user it is user/SUBJECT, and for a group of users group/NAME"`
	Kind      string            `json:"kind"`
	Name      string            `json:"name,omitempty" doc:"Reservations have none"`
	LRN       string            `json:"lrn,omitempty" doc:"Users and their groups have none"`
	State     string            `json:"state,omitempty"`
	Labels    map[string]string `json:"labels,omitempty"`
	Owner     string            `json:"owner,omitempty" doc:"Who created the resource, if that is recorded"`
	CreatedAt time.Time         `json:"created_at,omitzero"`
}

// Graph is the part of the resource graph around one node.
type Graph struct {
	Nodes     []GraphNode `json:"nodes" nullable:"false" doc:"In breadth-first order. The first is the starting node"`
	Edges     []GraphEdge `json:"edges" nullable:"false"`
	Truncated bool        `json:"truncated" doc:"The limit was reached, and at least one node is marked as truncated"`
}

// GraphNode is a resource, a user or a group of users.
type GraphNode struct {
	ResourceSummary
	Depth         int    `json:"depth" doc:"Number of edges on the shortest path from the starting node"`
	Truncated     bool   `json:"truncated,omitempty" doc:"Some of its neighbors may be missing. To get them, send its id as from"`
	NextPageToken string `json:"next_page_token,omitempty" doc:"Send it as page_token, with this node as from, to skip the neighbors that were returned"`
}

// GraphEdge reads as a sentence: source, type, target.
type GraphEdge struct {
	Source    string       `json:"source" doc:"ID of a node"`
	Type      hcp.EdgeType `json:"type" enum:"belongs_to,connected_to,attached_to,member_of,has_permission"`
	Target    string       `json:"target" doc:"ID of a node"`
	Role      string       `json:"role,omitempty" doc:"The role of a has_permission edge"`
	ViaGroup  string       `json:"via_group,omitempty" doc:"The name of the group through which the user has the role"`
	ViaOrg    hcp.OrgID    `json:"via_org,omitempty" doc:"The organization in which the role is bound, if it is not bound in the project"`
	ExpiresAt time.Time    `json:"expires_at,omitzero" doc:"When the role binding ends"`
}

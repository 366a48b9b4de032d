package hcp

import "time"

// OwnerOverride assigns a cluster to a node other than its default owner, because the previous
// owner could not reach the hypervisor. It applies only while that incarnation is a member.
type OwnerOverride struct {
	Node        string    `json:"node" doc:"The node that took the cluster over"`
	Incarnation int64     `json:"incarnation" doc:"The incarnation of that node. The override lapses when the node stops or rejoins"`
	From        string    `json:"from" doc:"The node that could not reach the cluster"`
	Since       time.Time `json:"since" doc:"When the takeover happened. For display only"`
}

// Package failedjob tells clients why a resource is in the error state. It does no I/O. Start reading at Verb.
package failedjob

import (
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// Verb returns the verb whose job left the resource in the error state, or "". That need not be the last job, because
// repairs and other verbs can follow a failed update.
func Verb(r v1.Resource) string {
	if r.State != hcp.ResourceError || r.LastJob == nil {
		return ""
	}
	last := r.LastJob.Kind.Word()
	if last != "delete" && 0 < r.ObservedGeneration && r.ObservedGeneration < r.Generation {
		return "update"
	}
	return last
}

package kubernetes

import (
	"errors"
	"testing"

	"github.com/lotuscloud/hcp/internal/engine/kind"
)

func TestARestoreIsRecordedBeforeMembersCommitIt(t *testing.T) {
	var c Cluster // Without a job, the step cannot reach the members.
	err := replaceData(t.Context(), &c)
	if _, isPending := errors.AsType[kind.Pending](err); !isPending || !c.Status.Private.Restore.IsCommitted {
		t.Errorf("got %v and %+v, want a pause that stores the commit", err, c.Status.Private.Restore)
	}
}

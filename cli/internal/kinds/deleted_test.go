package kinds

import (
	"slices"
	"strings"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

// UI10: the prompt for an archive's delete was the same as for an SSH key's, although it has the only backups.
func TestTheDeleteOfRecoveryDataNamesTheLoss(t *testing.T) {
	for _, k := range []v1.Kind{{Name: "database-archive", CopyOf: []string{"database"}}, {Name: "ssh-key"}} {
		text := deleteConsequence(command.Kind{Kind: k})
		if strings.Contains(text, "may be the only copy") != slices.Contains(k.CopyOf, "database") {
			t.Errorf("the prompt for %s says %q", k.Name, text)
		}
	}
}

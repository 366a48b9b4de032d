package netsync

import (
	"context"
	"encoding/json"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// ReviewAgain returns the changes that repeat the comparison of a project with its providers. A lost record that
// returns after that comparison may have permissions that were revoked, like those of the backup.
func ReviewAgain(ctx context.Context, store persistence.Store, project hcp.ProjectID) (changes []persistence.RecordChange, _ error) {
	records, err := store.ListRecords(ctx, recordReview, "")
	if err != nil {
		return nil, err
	}
	for _, record := range records {
		if !strings.HasPrefix(record.ID, reviewID(project, "")) {
			continue
		}
		v := review{version: record.Version}
		if err := json.Unmarshal(record.Body, &v); err != nil {
			return nil, err
		}
		v.After, v.IsDone = "", false
		changes = append(changes, v.record())
	}
	return changes, nil
}

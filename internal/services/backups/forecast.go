package backups

import (
	"context"
	"fmt"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// forecast is the quota that the backups of an import's dry run would use so far. The cursor carries it to the next batch.
type forecast struct{ backups, gib int64 }

func forecastOf(cursor string) (f forecast) {
	_, amounts, _ := strings.Cut(cursor, ".")
	_, _ = fmt.Sscanf(amounts, "%d.%d", &f.backups, &f.gib) // The first batch has none.
	return f
}

// cursor sorts directly after the ID.
func (f *forecast) cursor(id string) string { return fmt.Sprintf("%s.%d.%d", id, f.backups, f.gib) }

// check refuses a backup that would not fit behind the others.
func (f *forecast) check(ctx context.Context, store persistence.Store, in Import, gib int64) error {
	uses, err := store.Quota(ctx, hcp.SubjectsOf(in.Project.Org, in.Project.ID, in.Actor))
	for _, use := range uses {
		for _, line := range use.Lines {
			switch line.Resource {
			case usageBackups:
				if line.Limit.Unlimited && use.Subject.Scope == hcp.QuotaProject {
					line.Limit = hcp.LimitOf(defaultLimit)
				}
				if used := line.Used + f.backups; !line.Limit.Allows(used, 1) {
					return hcp.QuotaRefusal(use.Subject, line.Resource, line.Limit, used, 1)
				}
			case usageGiB:
				if used := line.Used + f.gib; !line.Limit.Allows(used, gib) {
					return hcp.QuotaRefusal(use.Subject, line.Resource, line.Limit, used, gib)
				}
			}
		}
	}
	return err
}

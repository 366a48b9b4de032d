package lifecycle

import (
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

func TestOnlyASightingEndsTheDoubtAboutARestoredVM(t *testing.T) {
	resumed := time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC)
	before, after, muchLater := resumed.Add(-time.Hour), resumed.Add(time.Second), resumed.AddDate(0, 1, 0)
	for name, c := range map[string]struct {
		created  time.Time
		observed *hcp.Observed
		isUnseen bool
	}{
		"never observed":              {before, nil, true},
		"unreachable for a month":     {before, &hcp.Observed{Missing: true, At: muchLater, SeenAt: before}, true},
		"found missing by a job":      {before, &hcp.Observed{At: before}, true},
		"row of the previous release": {before, &hcp.Observed{Missing: true, At: muchLater}, true},
		"seen, and then lost":         {before, &hcp.Observed{Missing: true, At: after, SeenAt: after}, false},
		"seen, and missed by a job":   {before, &hcp.Observed{At: after}, false},
		"created after the resume":    {after, nil, false},
	} {
		if got := isUnseenSince(hcp.Known{VM: hcp.VM{CreatedAt: c.created}, Observed: c.observed}, resumed); got != c.isUnseen {
			t.Errorf("%s: isUnseenSince is %t", name, got)
		}
	}
}

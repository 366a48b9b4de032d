package system

import (
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

func storeSize(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	before := func(keep time.Duration) time.Time {
		if keep == 0 {
			return time.Time{}
		}
		return c.Now().Add(-keep)
	}
	size, err := s.Store.Sizes(c.Ctx, persistence.Retention{History: before(s.Keep.History), Audit: before(s.Keep.Audit)})
	if err != nil {
		return rest.Answer{}, err
	}
	out := v1.StoreSize{Engine: engine(s), Bytes: size.Bytes, FreeBytes: size.Free, Tables: make([]v1.TableSize, 0, len(size.Tables))}
	kept := map[string]time.Duration{"jobs": s.Keep.History, "events": s.Keep.History, "audit": s.Keep.Audit, "audit_seals": s.Keep.Audit}
	for _, t := range size.Tables {
		one := v1.TableSize{Name: t.Name, Rows: t.Rows, Bytes: t.Bytes, Dead: t.Dead, Due: t.Due}
		if !t.Oldest.IsZero() {
			one.Oldest = &t.Oldest
		}
		if keep := kept[t.Name]; keep > 0 {
			one.KeepFor = keep.String()
		}
		out.Tables = append(out.Tables, one)
	}
	return rest.OK(out)
}

package resources

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// swapPatience is how long an update waits for the same apply to take another resource off its target.
const swapPatience = 15 * time.Second

// update repeats a request whose target another resource holds, as when two floating IPs swap their VMs. It gives up its
// own target only once that resource is waiting too, so a plain mistake interrupts no traffic.
func (k registeredKind) update(ctx context.Context, s *session.Session, c object.Change) error {
	patient, cancel := context.WithTimeout(ctx, swapPatience)
	defer cancel()
	defer s.Waiting.Delete(c.Old["id"])
	for hasLetGo := false; ; {
		err := k.updateOnce(ctx, s, c)
		if !hcp.IsCode(err, hcp.CodeConflict) {
			return err
		}
		holder, _ := hcp.AsError(err).Details["holder"].(string)
		field, _ := hcp.AsError(err).Details["field"].(string)
		if holder == "" || field == "" {
			return err
		}
		s.Waiting.Store(c.Old["id"], true)
		if _, isWaiting := s.Waiting.Load(holder); isWaiting && !hasLetGo {
			hasLetGo = true
			if err := k.updateOnce(ctx, s, object.Change{Old: c.Old, New: c.Old.With(field, nil), Fields: []string{field}}); err != nil {
				return err
			}
		}
		if nextPoll(patient) != nil {
			return err
		}
	}
}

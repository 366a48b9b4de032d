package persistence

import (
	"fmt"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// KeyRefusal records that a request with this idempotency key was refused. From then on, a
// commit with the key is RefusedSuperseded unless its RefusalSeen names this refusal. A key
// that was already accepted cannot be refused: that is RefusedKey.
type KeyRefusal struct {
	hcp.IdempotencyKey
	ExpiresAt time.Time
}

// LastRefusal is the cause of the NOT_FOUND that FindKey returns for a key that was refused.
type LastRefusal struct {
	Version int64         // for hcp.IdempotencyKey.RefusalSeen; always positive
	Age     time.Duration // at the time of the read, by the database's clock
}

func (r *LastRefusal) Error() string {
	return fmt.Sprintf("a request with this key was refused %s ago", r.Age)
}

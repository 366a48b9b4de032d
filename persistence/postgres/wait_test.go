package postgres_test

import (
	"fmt"
	"testing"
	"time"
)

// eventually repeats what must be right within some seconds, and returns its last error.
func eventually(tb testing.TB, fn func() error) error {
	tb.Helper()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	limit := time.NewTimer(time.Minute)
	defer limit.Stop()
	for {
		err := fn()
		if err == nil {
			return nil
		}
		select {
		case <-limit.C:
			return fmt.Errorf("not within a minute: %w", err)
		case <-tick.C:
		}
	}
}

package controlplane

import (
	"context"
	"syscall"
	"testing"
	"time"
)

func TestOnlyAShortDelayIsOverlooked(t *testing.T) {
	serves, slow, down := health{isServing: true}, health{err: context.DeadlineExceeded}, health{err: syscall.ECONNREFUSED}
	var o observer
	for i, probe := range []struct {
		health
		want bool
	}{{slow, false}, {serves, true}, {slow, true}, {slow, false}, {serves, true}, {down, false}, {slow, false}} {
		if got := o.overlookDelay(probe.health, time.Duration(i)*slowFor/2).isServing; got != probe.want {
			t.Errorf("probe %d: got %v, want %v", i, got, probe.want)
		}
	}
}

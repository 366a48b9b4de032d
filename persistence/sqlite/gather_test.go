package sqlite

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestGatherEnds(t *testing.T) {
	for name, end := range map[string]func(l *lane, expire func()){
		"when the group is complete": func(l *lane, _ func()) { l.submit(&member{}) },
		"after the delay":            func(_ *lane, expire func()) { expire() },
		"when the store closes":      func(l *lane, _ func()) { l.drain() },
	} {
		synctest.Test(t, func(t *testing.T) {
			var expire func()
			l := &lane{delay: time.Second, wake: make(chan struct{}, 1), ended: make(chan struct{}),
				after: func(_ time.Duration, f func()) func() bool { expire = f; return func() bool { return true } }}
			l.gather(1) // A lone client does not wait.
			go func() { l.gather(3); close(l.ended) }()
			synctest.Wait()
			l.submit(&member{})
			l.submit(&member{})
			synctest.Wait()
			select {
			case <-l.ended:
				t.Fatalf("%s: the wait ended early", name)
			default:
			}
			end(l, expire)
			<-l.ended
		})
	}
}

package health

import (
	"testing"
	"time"
)

// One survey on a stalled host held back the events of a small cloud for two minutes.
func TestOnlyALargeCloudIsSurveyedLessOften(t *testing.T) {
	for resources, want := range map[int]time.Duration{
		0: 10 * time.Second, 1000: 10 * time.Second, 6000: time.Minute, 1_000_000: 2 * time.Minute,
	} {
		if got := pauseAfter(resources); got != want {
			t.Errorf("the pause after %d resources is %s, want %s", resources, got, want)
		}
	}
}

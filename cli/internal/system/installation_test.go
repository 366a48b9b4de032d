package system

import (
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
)

func TestOnlyTheFormatsThatWaitAreNamed(t *testing.T) {
	got := describeFormats([]v1.FormatStatus{
		{Name: "metering", Enabled: true},
		{Name: "kafka", WaitingFor: []string{"a", "b"}},
		{Name: "compact-rows"},
		{Name: "regions", WaitingFor: []string{"a", "b"}},
		{Name: "zone-spread", HeldBy: []string{"c"}},
	})
	if want := "1 of 5 enabled; waiting for a, b: kafka, regions; not enabled: compact-rows; held by c: zone-spread"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

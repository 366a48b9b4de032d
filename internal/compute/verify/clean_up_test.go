package verify

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// deadHost is a cluster whose only host is down.
type deadHost struct{ drivers.Driver }

func (deadHost) Probe(context.Context) (hcp.ClusterInfo, error) {
	return hcp.ClusterInfo{Hosts: []hcp.Host{{Name: "host-1"}}}, nil
}

func (deadHost) Get(_ context.Context, ref hcp.ProviderRef) (drivers.Observation, error) {
	return drivers.Observation{}, drivers.HostUnreachable(ref.Host, errors.New("no route to host"))
}

func TestACleanUpAfterAnInterruptionNamesAHostThatItCannotCheck(t *testing.T) {
	for call, isInDoubt := range map[hcp.VerifyCall]bool{{}: false, {CleanUp: 1}: true, {IsRepeat: true}: true} {
		l := newLab(&Run{Config: Config{VerifyCall: call, Job: hcp.JobID("job_" + strings.Repeat("a", 32)), Driver: deadHost{}}})
		if err := l.removeRemains(t.Context(), l.main); (err != nil) != isInDoubt || isInDoubt && !strings.Contains(err.Error(), "host-1") {
			t.Errorf("%+v: got %v", call, err)
		}
	}
}

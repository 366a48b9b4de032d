package takeover

import "github.com/lotuscloud/hcp/domain/hcp"

// Survey asks other nodes whether they reach the hypervisor.
type Survey struct {
	Cause Cause
	owner Member
	nodes []Member
}

// Result is the outcome of a survey.
type Result struct {
	// Reached is the node that the cluster could move to, or the zero Member.
	Reached Member
	// Rejected is the peer that the hypervisor has rejected, or the zero Member.
	Rejected Member
	// Errors has the error of each peer whose probe failed.
	Errors map[string]error

	survey          *Survey
	unreached       []string
	isOwnerRejected bool
}

// Run finds the first node that reaches the most hosts. It probes from one node at a time, so that
// a rejected login is not repeated by the next one.
func (s *Survey) Run(probeFrom func(Member) (unreached []string, err error)) Result {
	r := Result{survey: s, Errors: map[string]error{}}
	for _, node := range s.nodes {
		unreached, err := probeFrom(node)
		if err != nil {
			r.Errors[node.Node] = err
			if isRejection(err) {
				r.Rejected = node
				break
			}
			continue
		}
		if r.Reached == (Member{}) || len(unreached) < len(r.unreached) {
			r.Reached, r.unreached = node, unreached
		}
		if len(unreached) == 0 {
			break
		}
	}
	if s.Cause == Takeover && r.Reached != (Member{}) {
		// A hypervisor that was down for everyone may have come back since the owner last tried.
		if _, err := probeFrom(s.owner); !IsNetworkFault(err) {
			r.Reached, r.isOwnerRejected = Member{}, isRejection(err)
		}
	}
	return r
}

// IsNetworkFault reports whether a probe failed in a way that can depend on the node that sent it.
func IsNetworkFault(err error) bool {
	return hcp.IsCode(err, hcp.CodeProviderTimeout) || hcp.IsCode(err, hcp.CodeProviderUnavailable) && hcp.AsError(err).Reason == "unreachable"
}

func isRejection(err error) bool {
	if err == nil {
		return false
	}
	reason := hcp.AsError(err).Reason
	return reason == "auth_failed" || reason == "forbidden"
}

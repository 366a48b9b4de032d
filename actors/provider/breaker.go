package provider

import (
	"time"

	"github.com/sony/gobreaker/v2"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// breakerTrips is how many failures in a row open the circuit; half-open, one
// piece of work may try each second.
const breakerTrips = 5

func newBreaker() *gobreaker.TwoStepCircuitBreaker[any] {
	return gobreaker.NewTwoStepCircuitBreaker[any](gobreaker.Settings{
		MaxRequests: 1, Timeout: time.Second,
		ReadyToTrip:  func(c gobreaker.Counts) bool { return c.ConsecutiveFailures >= breakerTrips },
		IsSuccessful: func(err error) bool { return !isAway(err) || drivers.IsLocal(err) },
	})
}

// isAway reports whether the error says that the provider itself does not answer.
func isAway(err error) bool {
	if err == nil {
		return false
	}
	e := hcp.AsError(err)
	return e.Code == hcp.CodeProviderTimeout || e.Code == hcp.CodeProviderUnavailable &&
		e.Reason != "busy" && e.Reason != "cancelled" && e.Reason != drivers.ReasonStorageOffline
}

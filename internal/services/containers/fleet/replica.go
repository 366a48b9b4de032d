package fleet

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/internal/services/containers/activator"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
)

const (
	checkEvery, checkTimeout = 2 * time.Second, 2 * time.Second
	// failuresToDown is how many checks in a row a healthy replica may fail.
	failuresToDown = 3
	// replaceAfter is how long a replica that has been healthy may be down. It leaves time for one restart of its container.
	replaceAfter = 10 * time.Second
)

// replica is a pod. Only the fleet's passes use its fields, but for the atomic ones.
type replica struct {
	pod        pod
	appID, key string
	// served is nil until the pod has an address.
	served atomic.Pointer[activator.Replica]
	// stop ends its health checks, and stopLog the reading of its log.
	stop, stopLog context.CancelFunc
	checkError    atomic.Pointer[error]
	isRetired     atomic.Bool
	// keptUntil delays the delete of a pod that its kubelet is stopping, whose status will name the cause.
	keptUntil atomic.Int64

	wasHealthy bool
	// downSince and runningSince are zero while the times of symptoms are.
	downSince, runningSince time.Duration
}

func (r *replica) state() activator.State {
	state := r.served.Load().State()
	state.IsRetired = state.IsRetired || r.isRetired.Load()
	return state
}

func (r *replica) retire() {
	r.isRetired.Store(true)
	if served := r.served.Load(); served != nil {
		served.Retire()
	}
}

// disconnect ends its checks and its requests.
func (r *replica) disconnect() {
	if served := r.served.Swap(nil); served != nil {
		r.stop()
		served.Remove()
	}
}

// examine also notes the times.
func (r *replica) examine(now time.Duration) symptoms {
	lasting := func(since *time.Duration, holds bool) time.Duration {
		if !holds {
			*since = 0
			return 0
		}
		if *since == 0 {
			*since = now
		}
		return now - *since
	}
	s := symptoms{pod: r.pod, isHealthy: r.state().IsHealthy}
	r.wasHealthy = r.wasHealthy || s.isHealthy
	s.wasHealthy = r.wasHealthy
	s.downFor = lasting(&r.downSince, !s.isHealthy && r.pod.Spec.NodeName != "")
	s.runningFor = lasting(&r.runningSince, !s.isHealthy && r.pod.container().State.Running != nil)
	if err := r.checkError.Load(); err != nil {
		s.checkError = *err
	}
	return s
}

// connect starts the health checks of a pod that has just got its address.
func (f *Fleet) connect(ctx context.Context, r *replica, app *activator.App, revision workload.Revision) {
	address := net.JoinHostPort(r.pod.Status.PodIP, strconv.Itoa(revision.Port))
	served := app.Add(r.key, address, f.Dial)
	r.served.Store(served)
	if r.isRetired.Load() {
		served.Retire()
	}
	ctx, r.stop = context.WithCancel(ctx)
	go func() {
		// The checks are frequent at first, because requests may be waiting.
		for failures := 0; ctx.Err() == nil; {
			err := f.check(ctx, address, revision.HealthPath)
			r.checkError.Store(&err)
			pause := checkEvery
			if err == nil {
				failures = 0
				served.SetHealthy(true)
			} else if failures++; failures >= failuresToDown {
				served.SetHealthy(false)
			}
			if !served.State().IsHealthy {
				pause = min(10*time.Millisecond+time.Duration(failures)*time.Millisecond, checkEvery/2)
			}
			Pause(ctx, f.Clock, pause, nil)
		}
	}()
}

// check only connects if there is no path.
func (f *Fleet) check(ctx context.Context, address, path string) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	if path == "" {
		conn, err := f.Dial(ctx, "tcp", address)
		if err != nil {
			return withoutAddresses(err)
		}
		return conn.Close()
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+path, nil)
	if err != nil {
		return err
	}
	request.Header.Set("User-Agent", "hcp-health-check")
	response, err := (&http.Transport{DialContext: f.Dial, DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return withoutAddresses(err)
	}
	if response.StatusCode >= http.StatusBadRequest {
		err = fmt.Errorf("GET %s has the status %d", (&url.URL{Path: request.URL.Path}).EscapedPath(), response.StatusCode)
	}
	return errors.Join(err, response.Body.Close())
}

// withoutAddresses keeps a report from changing with each connection's port.
func withoutAddresses(err error) error {
	if operation, isOperation := errors.AsType[*net.OpError](err); isOperation {
		return operation.Err
	}
	return err
}

//go:build linux

package guest

import (
	"context"
	"errors"
	"time"

	"github.com/lotuscloud/hcp/internal/services/edge/balancer"
	"github.com/lotuscloud/hcp/internal/services/edge/haproxy"
)

const wafUnit = "hcp-waf"

func hasWAF(c balancer.Config) bool { return c.Shield != nil && c.Shield.Mode != balancer.Off }

func hasCache(c balancer.Config) bool {
	for id := range c.Routes {
		if haproxy.IsCached(c, id) {
			return true
		}
	}
	return false
}

// startOptional readies the cache and the WAF, if a configuration needs them.
func (r *role) startOptional(ctx context.Context, c balancer.Config) (err error) {
	r.mayHaveUnused = false
	if hasCache(c) {
		err = r.cache.Apply(ctx, c)
	}
	if hasWAF(c) {
		err = errors.Join(err, systemctl(ctx, "start", wafUnit))
	}
	return err
}

// stopUnused does nothing while a replaced worker of HAProxy runs, because its requests may still need those engines.
func (r *role) stopUnused() {
	if !r.applying.TryLock() {
		return
	}
	defer r.applying.Unlock()
	if !r.mayHaveUnused || r.monitor.hasOldWorkers() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	var err error
	c := r.inForce.Load().Config
	if !hasCache(c) {
		err = r.cache.Apply(ctx, c)
	}
	if !hasWAF(c) {
		err = errors.Join(err, systemctl(ctx, "stop", wafUnit))
	}
	r.mayHaveUnused = err != nil
	if err != nil {
		r.log.Warn("an unused engine has not stopped", "error", err)
	}
}

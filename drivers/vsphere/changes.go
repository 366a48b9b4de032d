package vsphere

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/vmware/govmomi/vim25/methods"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/inventory"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
)

var _ inventory.ConditionalLister = (*Driver)(nil)

// pagesPerPoll spreads the initial updates of a large vCenter over several scans, which list every VM meanwhile.
const pagesPerPoll = 10

// pauseAfterTimeout is how long scans list without polling after a poll has timed out.
const pauseAfterTimeout = 10 * time.Minute

// changes is a subscription to the properties that Inventory reads. It is polled, so it cannot break unnoticed.
type changes struct {
	mu           sync.Mutex
	subscription *subscription
	cursor       string
	updates      int // received over all subscriptions
	pausedUntil  time.Time
}

// InventorySince is Inventory, but yields nothing if no VM and no host has changed since that version.
func (d *Driver) InventorySince(ctx context.Context, since string,
	yield func(drivers.Observation) error) (version string, unreached []string, err error) {
	began := d.now()
	version, pollErr := d.inventoryVersion(ctx)
	if version != "" && version == since {
		d.facts.mu.Lock()
		defer d.facts.mu.Unlock()
		d.facts.at = began
		return version, nil, nil
	}
	if unreached, err = d.Inventory(ctx, yield); err != nil {
		return "", unreached, err
	}
	if version != "" { // The listing may show a change that is undone before the next scan polls.
		var after string
		if after, pollErr = d.inventoryVersion(ctx); after != version {
			version = ""
		}
	}
	faultlog.Warn(d.log, pollErr, "failed to poll for inventory changes; listing all VMs instead")
	return version, unreached, nil
}

// inventoryVersion returns an empty version while updates are outstanding.
func (d *Driver) inventoryVersion(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, d.timeout/4) // The listing must still fit into the scan.
	defer cancel()
	updates, isCurrent, err := d.pollChanges(ctx)
	if !isCurrent {
		return "", err
	}
	_, hosts, err := d.inventoryHosts(ctx)
	if err != nil {
		return "", err
	}
	var states []string
	for _, h := range hosts {
		states = append(states, fmt.Sprintln(h.Self, h.Name, isUp(h), bootOf(h)))
	}
	slices.Sort(states)
	return fmt.Sprintln(updates) + strings.Join(states, ""), nil
}

// pollChanges counts the pending updates without waiting for more. After a failure, the next poll subscribes again.
func (d *Driver) pollChanges(ctx context.Context) (updates int, isCurrent bool, err error) {
	c := &d.changes
	c.mu.Lock()
	defer c.mu.Unlock()
	if d.now().Before(c.pausedUntil) {
		return 0, false, nil
	}
	defer func() {
		if err != nil && ctx.Err() != nil {
			c.pausedUntil = d.now().Add(pauseAfterTimeout)
		}
	}()
	if c.subscription == nil {
		if c.subscription, err = d.subscribe(ctx, inventoryProperties()); err != nil {
			return 0, false, err
		}
		c.cursor, c.updates = "", c.updates+1
	}
	for range pagesPerPoll {
		res, err := methods.WaitForUpdatesEx(ctx, d.api.reads, &types.WaitForUpdatesEx{This: c.subscription.collector, Version: c.cursor,
			Options: &types.WaitOptions{MaxWaitSeconds: new(int32(0)), MaxObjectUpdates: pageOf}})
		if err != nil {
			go d.unsubscribe(c.subscription)
			c.subscription = nil
			return 0, false, err
		}
		set := res.Returnval
		if set != nil {
			c.cursor, c.updates = set.Version, c.updates+1
		}
		if set == nil || set.Truncated == nil || !*set.Truncated {
			return c.updates, true, nil
		}
	}
	return 0, false, nil
}

package service

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/platform/config"
	"github.com/lotuscloud/hcp/internal/platform/metric"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/persistence"
)

// Set is the instances of all services on one node, merged in the order of their registration.
type Set struct {
	Drivers map[string]backend.Driver
	Guards  map[string]admission.Guard
	Checks  map[string]admission.Check

	CreateGuards map[string]admission.Guard

	Workers    []StartWorker
	Shared     []any
	DevRecords []func(context.Context) ([]persistence.Record, error)
	Synced     []netsync.Model

	ApplyFirewall drivers.ApplyFirewall
	Keyring       drivers.Keyring

	instances []Instance
}

// CheckSettings returns the first error in the settings of the services.
func CheckSettings(services []Service, cfg config.Config) error {
	for _, s := range services {
		for _, f := range s.Facades {
			if err := f.check(cfg); err != nil {
				return err
			}
		}
		if s.CheckSettings == nil {
			continue
		}
		if err := s.CheckSettings(cfg); err != nil {
			return err
		}
	}
	return nil
}

// Open opens the services. It is an error if two of them have a driver, a guard or a check of the same name.
func Open(services []Service, deps Deps) (*Set, error) {
	set := &Set{
		Drivers:      map[string]backend.Driver{},
		Guards:       map[string]admission.Guard{},
		CreateGuards: map[string]admission.Guard{},
		Checks:       map[string]admission.Check{},
	}
	deps.Shared = func() []any { return set.Shared }
	for _, s := range services {
		instance, err := s.Open(deps)
		if err == nil {
			err = set.add(instance)
		}
		if err != nil {
			return nil, err
		}
	}
	return set, nil
}

func (s *Set) add(in Instance) error {
	s.instances = append(s.instances, in)
	s.Workers = append(s.Workers, in.Workers...)
	if in.Synced.Service != "" {
		s.Synced = append(s.Synced, in.Synced)
	}
	if in.ApplyFirewall != nil {
		s.ApplyFirewall = in.ApplyFirewall
	}
	if in.Keyring != nil {
		s.Keyring = in.Keyring
	}
	if in.Shared != nil {
		s.Shared = append(s.Shared, in.Shared)
	}
	if in.DevRecords != nil {
		s.DevRecords = append(s.DevRecords, in.DevRecords)
	}
	return errors.Join(
		merge("driver", s.Drivers, in.Drivers),
		merge("guard", s.Guards, in.Guards),
		merge("create guard", s.CreateGuards, in.CreateGuards),
		merge("check", s.Checks, in.Checks),
	)
}

func merge[T any](what string, into, from map[string]T) error {
	for name, value := range from {
		if _, isTaken := into[name]; isTaken {
			return fmt.Errorf("two services register the %s %q", what, name)
		}
		into[name] = value
	}
	return nil
}

// OldestUnread returns the time of the oldest event that any service still needs if that is before limit, and else limit.
func (s *Set) OldestUnread(ctx context.Context, store persistence.Store, limit time.Time) (_ time.Time, err error) {
	for _, in := range s.instances {
		if in.OldestUnread != nil && err == nil {
			limit, err = in.OldestUnread(ctx, store, limit)
		}
	}
	return limit, err
}

// Measure reads the gauges of all services.
func (s *Set) Measure(ctx context.Context) (all []metric.Sample, _ error) {
	for _, in := range s.instances {
		if in.Measure == nil {
			continue
		}
		samples, err := in.Measure(ctx)
		if err != nil {
			return nil, err
		}
		all = append(all, samples...)
	}
	return all, nil
}

// Close closes all services.
func (s *Set) Close() (err error) {
	for _, in := range s.instances {
		if in.Close != nil {
			err = errors.Join(err, in.Close())
		}
	}
	return err
}

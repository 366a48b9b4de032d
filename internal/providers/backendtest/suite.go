// Package backendtest is the conformance suite of backend.Backend. It uses only that interface, so every provider,
// real or simulated, runs the same tests. Start reading at Run.
package backendtest

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/providers/backend"
)

// Fixture is the objects that the suite creates.
type Fixture struct {
	// Objects has each object after those that it needs. At least one needs another.
	Objects []backend.Object
	// Updates are different versions of some of the objects, valid when applied in this order. There is at least one.
	Updates []backend.Object
}

// Suite describes the provider under test.
type Suite struct {
	Driver backend.Driver
	// Config reaches a working provider, and Unreachable does not. The suite sets Installation and Clock.
	Config, Unreachable backend.Config
	// Fixture returns the objects of an installation, whose name is a DNS label. The objects of two installations must
	// not share IDs or any name that is unique at the provider.
	Fixture func(installation string) Fixture
}

// Run runs each test as an installation of its own, and leaves the provider as it was.
func Run(t *testing.T, s Suite) {
	for _, test := range []struct {
		name string
		run  func(*installation)
	}{
		{"Check", (*installation).check},
		{"UnknownSettings", (*installation).unknownSettings},
		{"Idempotence", (*installation).idempotence},
		{"Update", (*installation).update},
		{"Removal", (*installation).removal},
		{"Missing", (*installation).missing},
		{"FailedWant", (*installation).failedWant},
		{"TwoInstallations", (*installation).twoInstallations},
		{"LastWantWins", (*installation).lastWantWins},
		{"ConcurrentCreates", (*installation).concurrentCreates},
		{"Permissions", (*installation).permissions},
		{"Outage", (*installation).outage},
	} {
		t.Run(test.name, func(t *testing.T) { test.run(s.install(t, strings.ToLower(test.name))) })
	}
}

// Want returns a backend.Want that always returns o, which may be nil.
func Want(o backend.Object) backend.Want {
	return func(context.Context) (backend.Object, error) { return o, nil }
}

type installation struct {
	*testing.T
	Fixture
	suite   Suite
	name    string
	backend backend.Backend
}

func (s Suite) install(t *testing.T, name string) *installation {
	in := &installation{T: t, Fixture: s.Fixture(name), suite: s, name: name}
	in.backend = in.open(s.Config)
	t.Cleanup(func() {
		for _, o := range slices.Backward(in.Objects) {
			in.sync(o.ObjectID(), nil)
		}
		in.expectDrift(nil)
	})
	return in
}

func (in *installation) open(c backend.Config) backend.Backend {
	in.Helper()
	c.Installation, c.Clock = in.name, clock.Real()
	b, err := in.suite.Driver.Open(c)
	if err != nil {
		in.Fatalf("Open: %v", err)
	}
	in.Cleanup(func() {
		if err := b.Close(); err != nil {
			in.Errorf("Close: %v", err)
		}
	})
	return b
}

func (in *installation) sync(id string, o backend.Object) (changed bool) {
	in.Helper()
	changed, err := in.backend.Sync(context.Background(), id, Want(o))
	if err != nil {
		in.Fatalf("Sync(%s): %v", id, err)
	}
	return changed
}

// change expects the first Sync to change something, and the second not to.
func (in *installation) change(id string, o backend.Object) {
	in.Helper()
	if first, second := in.sync(id, o), in.sync(id, o); !first || second {
		in.Errorf("two Syncs of %s reported changed = %t and %t, want true and false", id, first, second)
	}
}

func (in *installation) createAll() {
	in.Helper()
	for _, o := range in.Objects {
		in.sync(o.ObjectID(), o)
	}
}

func (in *installation) expectDrift(all []backend.Object, drifted ...backend.Object) {
	in.Helper()
	got, err := in.backend.Drifted(context.Background(), all)
	var want []string
	for _, o := range drifted {
		want = append(want, o.ObjectID())
	}
	slices.Sort(got)
	slices.Sort(want)
	if err != nil || !slices.Equal(got, want) {
		in.Errorf("Drifted = %v, %v; want %v", got, err, want)
	}
}

func (in *installation) indexOf(id string) int {
	return slices.IndexFunc(in.Objects, func(o backend.Object) bool { return o.ObjectID() == id })
}

func (in *installation) check() {
	if version, _, err := in.backend.Check(in.Context()); version == "" || err != nil {
		in.Errorf("Check = %q, %v; want a version", version, err)
	}
}

func (in *installation) unknownSettings() {
	option, credential := in.suite.Config, in.suite.Config
	option.Options, credential.Credentials = map[string]string{"colour": "red"}, map[string]hcp.Secret{"pin": "s3cret"}
	for k, v := range in.suite.Config.Options {
		option.Options[k] = v
	}
	for k, v := range in.suite.Config.Credentials {
		credential.Credentials[k] = v
	}
	for what, c := range map[string]backend.Config{"option": option, "credential": credential} {
		c.Installation, c.Clock = in.name, clock.Real()
		if _, err := in.suite.Driver.Open(c); !hcp.IsCode(err, hcp.CodeInvalidRequest) || strings.Contains(err.Error(), "s3cret") {
			in.Errorf("Open with an unknown %s: %v; want INVALID_REQUEST without the secret", what, err)
		}
	}
}

func (in *installation) idempotence() {
	for i, o := range in.Objects {
		in.expectDrift(in.Objects, in.Objects[i:]...)
		in.change(o.ObjectID(), o)
	}
	other := in.open(in.suite.Config)
	for _, o := range in.Objects {
		if changed, err := other.Sync(in.Context(), o.ObjectID(), Want(o)); changed || err != nil {
			in.Errorf("Sync(%s) on a new connection = %t, %v; want no change", o.ObjectID(), changed, err)
		}
	}
	in.expectDrift(in.Objects)
}

func (in *installation) update() {
	in.createAll()
	all := slices.Clone(in.Objects)
	apply := func(o backend.Object) {
		all[in.indexOf(o.ObjectID())] = o
		in.expectDrift(all, o)
		in.change(o.ObjectID(), o)
		in.expectDrift(all)
	}
	var undo []backend.Object
	for _, o := range in.Updates {
		undo = append(undo, all[in.indexOf(o.ObjectID())])
		apply(o)
	}
	for _, o := range slices.Backward(undo) {
		apply(o)
	}
}

func (in *installation) removal() {
	in.createAll()
	in.expectDrift(nil, in.Objects...)
	for i, o := range slices.Backward(in.Objects) {
		in.expectDrift(in.Objects[:i], o)
		in.change(o.ObjectID(), nil)
	}
}

func (in *installation) missing() {
	for _, o := range in.Objects {
		if len(o.Needs()) == 0 {
			continue
		}
		_, err := in.backend.Sync(in.Context(), o.ObjectID(), Want(o))
		if m, isMissing := errors.AsType[backend.Missing](err); !isMissing || !slices.Contains(o.Needs(), m.ID) {
			in.Errorf("Sync(%s): %v; want Missing for one of %v", o.ObjectID(), err, o.Needs())
		}
	}
	in.expectDrift(nil)
}

func (in *installation) failedWant() {
	in.createAll()
	failure := errors.New("the store is unavailable")
	want := func(context.Context) (backend.Object, error) { return nil, failure }
	if _, err := in.backend.Sync(in.Context(), in.Objects[len(in.Objects)-1].ObjectID(), want); !errors.Is(err, failure) {
		in.Errorf("Sync: %v; want the error of want", err)
	}
	in.expectDrift(in.Objects)
}

func (in *installation) twoInstallations() {
	other := in.suite.install(in.T, "other")
	in.createAll()
	other.expectDrift(nil)
	other.createAll()
	for _, o := range slices.Backward(in.Objects) {
		if other.sync(o.ObjectID(), nil) {
			in.Errorf("another installation removed %s", o.ObjectID())
		}
	}
	in.expectDrift(in.Objects)
	for _, o := range slices.Backward(in.Objects) {
		in.sync(o.ObjectID(), nil)
	}
	other.expectDrift(other.Objects)
}

// lastWantWins includes the cases in which the later Sync finds nothing to change.
func (in *installation) lastWantWins() {
	i := in.indexOf(in.Updates[0].ObjectID())
	needed, id, one, two := in.Objects[:i:i], in.Objects[i].ObjectID(), in.Objects[i], in.Updates[0]
	for _, o := range needed {
		in.sync(o.ObjectID(), o)
	}
	for _, c := range []struct{ before, stale, last backend.Object }{
		{nil, one, two}, {nil, one, nil}, {one, two, nil}, {one, two, one}, {one, nil, two}, {one, nil, one},
	} {
		in.sync(id, c.before)
		in.overtake(id, c.stale, c.last)
		if c.last == nil {
			in.expectDrift(needed)
		} else {
			in.expectDrift(append(needed, c.last))
		}
	}
}

// overtake runs a Sync on another connection just after the first Sync has read the stale object.
func (in *installation) overtake(id string, stale, last backend.Object) {
	other, done := in.open(in.suite.Config), make(chan struct{})
	var otherErr error
	isStarted := false
	_, err := in.backend.Sync(in.Context(), id, func(ctx context.Context) (backend.Object, error) {
		if isStarted {
			return last, nil
		}
		isStarted = true
		go func() {
			defer close(done)
			_, otherErr = other.Sync(in.Context(), id, Want(last))
		}()
		select {
		case <-done:
		case <-time.After(200 * time.Millisecond): // A provider may make the second Sync wait for the first.
		}
		return stale, nil
	})
	if isStarted {
		<-done
	}
	if err = errors.Join(err, otherErr); err != nil {
		in.Fatalf("Sync(%s): %v", id, err)
	}
}

func (in *installation) concurrentCreates() {
	var wg sync.WaitGroup
	for _, b := range []backend.Backend{in.backend, in.backend, in.open(in.suite.Config), in.open(in.suite.Config)} {
		wg.Go(func() {
			for _, o := range in.Objects {
				if _, err := b.Sync(in.Context(), o.ObjectID(), Want(o)); err != nil {
					in.Errorf("Sync(%s): %v", o.ObjectID(), err)
				}
			}
		})
	}
	wg.Wait()
	in.expectDrift(in.Objects)
}

func (in *installation) outage() {
	down, first := in.open(in.suite.Unreachable), in.Objects[0]
	_, _, checkErr := down.Check(in.Context())
	_, syncErr := down.Sync(in.Context(), first.ObjectID(), Want(first))
	_, removeErr := down.Sync(in.Context(), first.ObjectID(), Want(nil))
	_, driftErr := down.Drifted(in.Context(), in.Objects)
	for call, err := range map[string]error{"Check": checkErr, "Sync": syncErr, "Sync to remove": removeErr, "Drifted": driftErr} {
		if !hcp.IsCode(err, hcp.CodeProviderUnavailable) {
			in.Errorf("%s: %v; want PROVIDER_UNAVAILABLE", call, err)
		} else if at := in.suite.Unreachable.Endpoint; call != "Check" && at != "" && strings.Contains(hcp.AsError(err).Message, at) {
			in.Errorf("%s shows the endpoint to tenants: %v", call, err)
		}
	}
}

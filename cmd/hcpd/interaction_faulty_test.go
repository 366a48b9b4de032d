package main

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services"
	"github.com/lotuscloud/hcp/internal/services/volumes"
	"github.com/lotuscloud/hcp/persistence"
)

type faultySpec struct {
	Volume string `json:"volume" names:"volume,volume_id" doc:"A volume"`
	Key    string `json:"key,omitempty" ref:"ssh-key" doc:"The key that has access"`
	Token  string `json:"token,omitempty" kind:"secret" doc:"A secret"`
}

type faultyStatus struct {
	VolumeID string `json:"volume_id,omitempty" doc:"The ID of the volume"`
	Note     string `json:"note,omitempty" doc:"Any text"`
}

type (
	faulty           = kind.Object[faultySpec, faultyStatus]
	faultyDefinition = kind.Definition[faultySpec, faultyStatus]
	faultySteps      = []kind.Step[faultySpec, faultyStatus]
)

func findVolume(ctx context.Context, o *faulty, env kind.Env) error {
	found, err := volumes.Find(ctx, env.Store, o.Project, o.Spec.Volume)
	o.Status.VolumeID = found.Resource.ID
	return err
}

// soundDefinition passes the suite.
func soundDefinition(web *webServer, name string) faultyDefinition {
	return faultyDefinition{
		Name: name, Summary: "A kind with one fault", Example: faultySpec{Volume: "data", Key: "deploy"},
		Prepare: func(ctx context.Context, o *faulty, env kind.Env) error {
			if o.Stored != nil && o.Stored.Volume == o.Spec.Volume {
				return nil
			}
			return findVolume(ctx, o, env)
		},
		Create: faultySteps{{Name: "put", Do: func(_ context.Context, o *faulty) error { return web.put(o.ID, o.Spec.Key) }}},
		Delete: faultySteps{{Name: "remove", Do: func(_ context.Context, o *faulty) error { return web.remove(o.ID) }}},
	}
}

// defect spoils a sound kind in a way that one scenario must find.
type defect struct {
	kind, scenario, finding string
	spoil                   func(*faultyDefinition, *webServer)
}

func defects() []defect {
	createWith := func(d *faultyDefinition, do func(context.Context, *faulty) error) {
		d.Create = append(d.Create, faultySteps{{Name: "spoil", Do: do}}...)
	}
	return []defect{
		{"bad-example", "export", "the example is refused", func(d *faultyDefinition, _ *webServer) {
			d.Admit = func(*faulty) error { return hcp.InvalidField("/volume", "invalid", "no volume will do") }
		}},
		{"secret-in-status", "secrets", "token is in a viewer's", func(d *faultyDefinition, _ *webServer) {
			createWith(d, func(_ context.Context, o *faulty) error {
				o.Status.Note = "logged in with " + o.Spec.Token
				return nil
			})
		}},
		{"secret-in-error", "secrets", "(?s)token is in the events.*token is in the jobs", func(d *faultyDefinition, _ *webServer) {
			logIn := func(_ context.Context, o *faulty) error {
				return hcp.Errorf(hcp.CodeConflict, "wrong_token_"+o.Spec.Token, "the login has failed")
			}
			d.Verbs = []kind.Verb[faultySpec, faultyStatus]{{Name: "login", Summary: "Log in", Steps: faultySteps{{Name: "login", Do: logIn}}}}
		}},
		{"by-spelling", "reference volume", "no longer refers to its volume", func(d *faultyDefinition, _ *webServer) { d.Prepare = findVolume }},
		{"eager", "freeze", "the dry run of POST .* has changed the providers", func(d *faultyDefinition, web *webServer) {
			d.Admit = func(o *faulty) error { return web.put(o.ID, "reserved") }
		}},
		{"empty-is-all", "empty", "an empty key reaches the unrelated sshkey_", func(d *faultyDefinition, web *webServer) {
			createWith(d, func(ctx context.Context, o *faulty) error {
				filter := persistence.ResourceFilter{Project: o.Project, Kind: "ssh-key", Page: persistence.Page{Limit: 10}}
				keys, err := persistence.ResourcesOf(o.Job.Store).ListResources(ctx, filter)
				if err != nil || o.Spec.Key != "" {
					return err
				}
				return web.put(o.ID, fmt.Sprint(keys))
			})
		}},
		{"litter", "delete", "the deleted project has changed the providers", func(d *faultyDefinition, _ *webServer) { d.Delete = nil }},
		{"unguarded-copy", "restore", "a delete from the backup has removed map.web", func(d *faultyDefinition, _ *webServer) {
			d.CopyOf = []string{"volume"} // without HasData
		}},
	}
}

func faultyKinds(web *webServer) kind.Registry {
	all := services.All()
	for _, f := range defects() {
		d := soundDefinition(web, f.kind)
		f.spoil(&d, web)
		all = append(all, kind.Define(d))
	}
	return all
}

// credulous is a provider that claims to enforce every permission, so that none is withheld after a restore.
type credulous struct{ backend.Backend }

func (credulous) Permitted(_ context.Context, o backend.Permitting) ([]string, error) {
	return o.Permissions(), nil
}

func TestTheInteractionSuiteFindsFaults(t *testing.T) {
	t.Parallel()
	l := newLab(t, faultyKinds)
	expect := func(f defect) {
		k, _ := l.kinds.Named(f.kind)
		all := scenariosOf(k)
		s := all[slices.IndexFunc(all, func(s scenario) bool { return s.name == f.scenario })]
		findings := strings.Join(l.collect(func() { s.run(l) }), "\n")
		if !regexp.MustCompile(f.finding).MatchString(findings) {
			t.Errorf("%s: the scenario %s has not found %q, but:\n%s", f.kind, f.scenario, f.finding, findings)
		}
	}
	for _, f := range defects() {
		expect(f)
	}

	honest := l.drivers["sim-network"]
	l.drivers["sim-network"] = backend.Driver{Service: honest.Service, Open: func(c backend.Config) (backend.Backend, error) {
		b, err := honest.Open(c)
		return credulous{b}, err
	}}
	expect(defect{kind: "security-group-rule", scenario: "restore", finding: "the restore has opened access: .*inbound tcp ports 443"})
}

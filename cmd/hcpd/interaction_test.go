package main

import (
	"slices"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/containers"
	"github.com/lotuscloud/hcp/internal/services/databases"
	"github.com/lotuscloud/hcp/internal/services/edge"
	"github.com/lotuscloud/hcp/internal/services/kubernetes"
	"github.com/lotuscloud/hcp/internal/services/shares"
	"github.com/lotuscloud/hcp/internal/services/vpn"
)

// The interaction suite takes each kind through the features that all kinds share. It knows a kind only by its descriptor,
// and checks what the simulated providers contain. Each scenario has a project of its own.

func suiteKinds(web *webServer) kind.Registry {
	return append(exampleKinds(web), datastoreKind(&guests{}, time.Hour))
}

func TestInteractions(t *testing.T) {
	runInteractions(t, suiteKinds, slices.DeleteFunc(suiteKinds(nil), func(k kind.Kind) bool {
		_, isOnVMs := slices.Concat(databases.Kinds(), kubernetes.Kinds(), edge.Kinds(), vpn.Kinds(), containers.Kinds(),
			shares.Kinds()).Named(k.Name)
		return isOnVMs
	}))
}

// Each scenario of these kinds needs a group of VMs.
func TestDatabaseInteractions(t *testing.T)   { runInteractions(t, suiteKinds, databases.Kinds()) }
func TestKubernetesInteractions(t *testing.T) { runInteractions(t, suiteKinds, kubernetes.Kinds()) }
func TestEdgeInteractions(t *testing.T)       { runInteractions(t, suiteKinds, edge.Kinds()) }
func TestVPNInteractions(t *testing.T)        { runInteractions(t, suiteKinds, vpn.Kinds()) }
func TestContainerInteractions(t *testing.T)  { runInteractions(t, suiteKinds, containers.Kinds()) }
func TestShareInteractions(t *testing.T)      { runInteractions(t, suiteKinds, shares.Kinds()) }

func TestOperatorKindInteractions(t *testing.T) {
	runInteractions(t, func(*webServer) kind.Registry { return opsKinds() }, opsKinds())
}

func runInteractions(t *testing.T, kinds func(*webServer) kind.Registry, tested kind.Registry) {
	t.Parallel()
	for _, k := range tested {
		t.Run(k.Name, func(t *testing.T) {
			t.Parallel()
			if k.Ops { // It is one job, and no resource remains that a scenario could use.
				if k.HasSecrets() || len(referencesOf(k)) > 0 {
					t.Error("the suite has no scenario for the secrets or references of an operation")
				}
				return
			}
			l := newLab(t, kinds)
			for _, s := range scenariosOf(k) {
				t.Run(s.name, func(t *testing.T) {
					for _, finding := range l.collect(func() { s.run(l) }) {
						t.Error(finding)
					}
				})
			}
		})
	}
}

type scenario struct {
	name string
	run  func(*lab)
}

func scenariosOf(k kind.Kind) (all []scenario) {
	add := func(name string, v variant, check func(*project, variant)) {
		all = append(all, scenario{strings.TrimSpace(name + " " + v.field.Name), func(l *lab) { check(l.newProject(), v) }})
	}
	for _, v := range referencesOf(k) {
		add("reference", v, checkReference)
	}
	for _, v := range variantsOf(k) {
		add("empty", v, checkEmptyValues)
		add("export", v, checkExport)
	}
	add("health", variant{Kind: k}, checkHealth)
	add("freeze", variant{Kind: k}, checkFreeze)
	add("delete", variant{Kind: k}, checkDeletes)
	add("busy", variant{Kind: k}, checkDeleteWhileBusy)
	add("compare", variant{Kind: k}, checkComparison)
	add("secrets", variant{Kind: k}, checkSecrets)
	all = append(all, scenario{"restore", func(l *lab) { checkRestore(l, k) }})
	add("parallel", variant{Kind: k}, checkParallelCreates) // It comes last, because it may leave jobs running.
	return all
}

// referencesOf returns a variant for each field that refers to something.
func referencesOf(k kind.Kind) (all []variant) {
	for _, f := range k.Fields {
		if targetKindOf(f) != "" {
			all = append(all, variant{k, f})
		}
	}
	return all
}

// variantsOf returns the example, and a variant for each reference that it lacks.
func variantsOf(k kind.Kind) []variant {
	isInExample := func(v variant) bool { return k.Example[v.field.Name] != nil }
	return append([]variant{{Kind: k}}, slices.DeleteFunc(referencesOf(k), isInExample)...)
}

// emptyValues are the ways to say nothing, by the type of a field.
func emptyValues() map[v1.FieldType]any {
	return map[v1.FieldType]any{
		v1.FieldString:  "",
		v1.FieldStrings: []string{},
		v1.FieldObjects: []string{},
		v1.FieldMap:     nil,
		v1.FieldObject:  nil,
	}
}

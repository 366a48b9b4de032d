package main

import (
	"context"
	"fmt"
	"sync"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/kindtest"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services"
)

// This file is the example of docs/how-to/add-a-kind.md. A site has jobs, a reference, its own verb and owned
// children, which are pages. No other file of HCP knows either kind.

type siteSpec struct {
	Domain string   `json:"domain" kind:"immutable,column" minLength:"1" doc:"The DNS name that the site is served under"`
	Pages  []string `json:"pages,omitempty" kind:"immutable" doc:"The pages to create with the site"`
	GiB    int      `json:"disk_gib,omitempty" minimum:"0" doc:"The disk space to reserve, in GiB"`
	Key    string   `json:"deploy_key,omitempty" ref:"ssh-key" edge:"connected_to" doc:"The stored SSH key that may upload files"`
}

type siteStatus struct {
	URL string `json:"url,omitempty" kind:"column" doc:"Where the site is served"`
}

type site = kind.Object[siteSpec, siteStatus]

func siteKind(server *webServer) kind.Kind {
	publish := func(_ context.Context, s *site) error {
		s.Status.URL = "https://" + s.Spec.Domain
		return server.put(s.ID, s.Spec.Domain)
	}
	withdraw := func(_ context.Context, s *site) error {
		s.Status.URL = ""
		return server.remove(s.ID)
	}
	pages := func(s site) (children []kind.Child) {
		for _, name := range s.Spec.Pages {
			children = append(children, kind.Child{Slot: name, Kind: "site-page", Body: map[string]any{"name": s.Name + "-" + name, "path": "/" + name}})
		}
		return children
	}
	return kind.Define(kind.Definition[siteSpec, siteStatus]{
		Name:    "site",
		Summary: "A static website",
		Example: siteSpec{Domain: "www.example.org", Pages: []string{"index"}, Key: "deploy"},
		Usage:   map[hcp.Resource]func(siteSpec) int64{"site_gib": func(s siteSpec) int64 { return int64(s.GiB) }},
		Meters:  map[hcp.Meter]func(siteSpec) int64{hcp.MeterStorageGiB: func(s siteSpec) int64 { return int64(s.GiB) }},
		Create: []kind.Step[siteSpec, siteStatus]{
			{Name: "publish", Do: publish, Undo: withdraw},
			{Name: "create_pages", Children: pages},
		},
		Update: []kind.Step[siteSpec, siteStatus]{{Name: "publish", Do: publish}},
		Delete: []kind.Step[siteSpec, siteStatus]{{Name: "withdraw", Do: withdraw}},
		Verbs: []kind.Verb[siteSpec, siteStatus]{
			{Name: "republish", Summary: "Publish a site again", Operator: true, Steps: []kind.Step[siteSpec, siteStatus]{{Name: "publish", Do: publish}}},
		},
	})
}

type pageSpec struct {
	Path string `json:"path" kind:"immutable,column" doc:"The path of the page"`
}

type page = kind.Object[pageSpec, struct{}]

func pageKind(server *webServer) kind.Kind {
	upload := func(_ context.Context, p *page) error { return server.put(p.ID, p.Spec.Path) }
	remove := func(_ context.Context, p *page) error { return server.remove(p.ID) }
	return kind.Define(kind.Definition[pageSpec, struct{}]{
		Name:    "site-page",
		Summary: "A page of a static website",
		Example: pageSpec{Path: "/index"},
		Create:  []kind.Step[pageSpec, struct{}]{{Name: "upload", Do: upload, Undo: remove}},
		Delete:  []kind.Step[pageSpec, struct{}]{{Name: "remove", Do: remove}},
	})
}

// exampleKinds stands for the registration lines in kinds.All.
func exampleKinds(server *webServer) kind.Registry {
	return append(services.All(), pageKind(server), siteKind(server))
}

// webServer is the fake back end. It stores each object under the ID of its resource, so every call is idempotent.
type webServer struct {
	objects  sync.Map
	failures sync.Map // The error to return for a content.
}

func (w *webServer) put(id, content string) error {
	if err, fails := w.failures.Load(content); fails {
		return err.(error)
	}
	w.objects.Store(id, content)
	return nil
}

func (w *webServer) remove(id string) error {
	w.objects.Delete(id)
	return nil
}

// check expects an object for each active site and page, and none for a resource that is gone or was never created.
func (w *webServer) check(all []resource.Resource) error {
	created := map[any]bool{}
	for _, r := range all {
		created[r.ID] = r.ObservedGeneration > 0
		if _, exists := w.objects.Load(r.ID); !exists && r.State == hcp.ResourceActive && r.Kind != "ssh-key" {
			return fmt.Errorf("the active %s is missing on the server", r.Kind)
		}
	}
	for id := range w.objects.Range {
		if !created[id] {
			return fmt.Errorf("%s was left on the server", id)
		}
	}
	return nil
}

func TestExampleKindSurvivesCrashes(t *testing.T) {
	t.Parallel()
	server := &webServer{}
	kindtest.Prove(t, exampleKinds(server), "site", server.check)
	kindtest.Prove(t, exampleKinds(server), "site-page", server.check)
}

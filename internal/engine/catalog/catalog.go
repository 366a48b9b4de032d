// Package catalog caches the records that most requests read, and resolves references to them. The API and admission
// share one Catalog, so a node sees its own changes at once. It never writes. Start reading at Catalog.
package catalog

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/persistence"
)

// Catalog has one cache for each kind of record. Whoever changes a record calls Forget on its cache.
type Catalog struct {
	Orgs     *Table[hcp.Org]
	Projects *Table[hcp.Project]
	Zones    *Table[hcp.Zone]
	Images   *Table[hcp.Image]
	Flavors  *Table[hcp.Flavor]
	Freezes  *Table[hcp.Freeze]
	Policies *Table[hcp.Policy]
	Groups   *Table[hcp.PlacementGroup]
	Networks *Table[hcp.Network]
	GPUPools *Table[hcp.GPUPool]
	// Reservations tell only whether a project had any, because what is left changes with each create.
	Reservations *Table[hcp.Reservation]
	Infra        *Infra
}

// New returns a catalog with empty caches.
func New(store persistence.Store, c clock.Clock) *Catalog {
	images := NewTable[hcp.Image](store, c, persistence.RecordImage, "image")
	images.records = imageVersions{store}
	return &Catalog{
		Orgs:         NewTable[hcp.Org](store, c, persistence.RecordOrg, "org"),
		Projects:     NewTable[hcp.Project](store, c, persistence.RecordProject, "project"),
		Zones:        NewTable[hcp.Zone](store, c, persistence.RecordZone, "zone"),
		Images:       images,
		Flavors:      NewTable[hcp.Flavor](store, c, persistence.RecordFlavor, "flavor"),
		Freezes:      NewTable[hcp.Freeze](store, c, persistence.RecordFreeze, "freeze"),
		Policies:     NewTable[hcp.Policy](store, c, persistence.RecordPolicy, "policy"),
		Groups:       NewTable[hcp.PlacementGroup](store, c, persistence.RecordPlacementGroup, "placement group"),
		Networks:     NewTable[hcp.Network](store, c, persistence.RecordNetwork, "network"),
		GPUPools:     NewTable[hcp.GPUPool](store, c, persistence.RecordGPUPool, "GPU pool"),
		Reservations: NewTable[hcp.Reservation](store, c, persistence.RecordReservation, "reservation"),
		Infra:        &Infra{store: store, now: clock.WithoutSteps(c).Now},
	}
}

// StandingFreezes returns the freezes that are in effect.
func (c *Catalog) StandingFreezes(ctx context.Context) (hcp.Freezes, error) {
	rows, err := c.Freezes.List(ctx)
	if err != nil {
		return nil, err
	}
	list := make(hcp.Freezes, len(rows))
	for i, r := range rows {
		list[i] = r.Value
	}
	return list, nil
}

// ReservationsOf reads the store: what is left changes with each create.
func (c *Catalog) ReservationsOf(ctx context.Context, project hcp.ProjectID, now time.Time) ([]Row[hcp.Reservation], error) {
	records, err := c.Reservations.store.ListRecords(ctx, persistence.RecordReservation, string(project))
	if err != nil {
		return nil, err
	}
	rows := make([]Row[hcp.Reservation], 0, len(records))
	for _, rec := range records {
		r, err := c.Reservations.Decode(rec)
		if err != nil {
			return nil, err
		}
		if now.Before(r.Value.ExpiresAt) {
			rows = append(rows, r)
		}
	}
	slices.SortFunc(rows, func(a, b Row[hcp.Reservation]) int { return hcp.SoonestFirst(a.Value, b.Value) })
	return rows, nil
}

// imageVersions also finds the current version of an image as NAME@VERSION.
type imageVersions struct{ persistence.Catalogue }

func (c imageVersions) GetRecord(ctx context.Context, kind persistence.RecordKind, ref string) (persistence.Record, error) {
	r, notFound := c.Catalogue.GetRecord(ctx, kind, ref)
	at := strings.LastIndexByte(ref, '@')
	if at < 1 || !hcp.IsCode(notFound, hcp.CodeNotFound) {
		return r, notFound
	}
	r, err := c.Catalogue.GetRecord(ctx, kind, ref[:at])
	if err != nil {
		return r, err
	}
	var i hcp.Image
	if err := json.Unmarshal(r.Body, &i); err != nil || i.VersionedName() != ref {
		return persistence.Record{}, cmp.Or(err, notFound)
	}
	return r, nil
}

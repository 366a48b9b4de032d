package netsync

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/persistence"
)

// KindVM stands for VMs in Source.Kind and Model.Follows.
const KindVM = "vm"

// Model says how the store appears at one type of provider. Only Service and Sources are required.
type Model struct {
	Service backend.Service
	// Sources lists each kind after those that it needs. A kind, including KindVM, has a source in only one model.
	Sources []Source
	// Follows has the kinds whose changes no job of this model syncs. An event of a VM syncs what refers to it or selects
	// it, and an event of another model's resource syncs the whole project.
	Follows []string

	// Enforce ends Syncer.Sync, for what something other than the provider enforces. It may return kind.Pending.
	Enforce func(ctx context.Context, id string) error

	// WantOfVM is the Want of KindVM for a VM that a scan has read. It skips projects without a resource of the kind VMsNeed.
	WantOfVM func(context.Context, Reader, hcp.VM) (backend.Object, error)
	VMsNeed  string

	// ReasonNotEmpty and ReasonLost are the reasons with which the provider refuses to remove an object that holds data,
	// and to create one again that it has lost. RecordLost is where the lost ones are stored.
	ReasonNotEmpty, ReasonLost string
	RecordLost                 persistence.RecordKind
	// Survey looks for data that the store does not know, at the interval of the scans. It also runs in observe mode, so
	// it must change nothing at the provider.
	Survey func(context.Context, *backend.Registry, backend.Provider) error
}

// Source says how the resources of a kind, or VMs, appear at a provider. Only Kind is required.
type Source struct {
	Kind string
	// Want returns a resource's object, or nil if it should have none. Without Want, the kind is only part of other objects.
	Want func(ctx context.Context, r Reader, id string) (backend.Object, error)
	// Affects returns the IDs of the other objects that a job of the resource must update.
	// They follow the resource's own object, unless its ID is among them.
	Affects func(ctx context.Context, r Reader, id string) ([]string, error)
	// Peers returns objects, possibly of other tenants, whose hosts enforce the resource too and have to confirm its jobs.
	// Only a kind with Peers may affect objects of another tenant.
	Peers func(ctx context.Context, r Reader, id string) ([]string, error)
	// OnlyAdds is set if a new resource refers to the objects that it affects, and adds the same to them whatever else refers
	// to them. Its create then reads no other referrer.
	OnlyAdds bool
	// Selector returns the labels by which a resource chooses VMs that it does not refer to.
	Selector func(resource.Resource) (map[string]string, error)
	// ListsVMs is set if any VM of the project can be part of an object.
	ListsVMs bool
	// ReadsGuest is set if the kind uses an address that a guest reports. No event tells of that, so it is synced
	// repeatedly after the VM's start.
	ReadsGuest bool
	// Settles is set if a backend.Settler may need further syncs of its objects.
	Settles bool
	// IsPermitting is set if its objects are backend.Permitting.
	IsPermitting bool
	// Dormant returns permissions that the object can lack for a while although its resource asks for them.
	Dormant func(ctx context.Context, r Reader, id string) ([]string, error)
	// HoldsData is set if an object that the store does not know must never be removed.
	HoldsData bool
}

// ErrLeftAlone is the result of Source.Want for an object that must be neither changed nor removed.
var ErrLeftAlone = errors.New("the object is left as it is")

// source is a Source with its model. Both are zero for an ID that no model has.
type source struct {
	Source
	model Model
}

func (s *Syncer) sourceOf(id string) source {
	for _, m := range s.Models {
		if i := m.rankOf(id); i >= 0 {
			return source{m.Sources[i], m}
		}
	}
	return source{}
}

// rankOf returns the index of an ID's source, or -1.
func (m Model) rankOf(id string) int {
	prefix := hcp.IDKind(prefixOf(id))
	return slices.IndexFunc(m.Sources, func(s Source) bool { return hcp.IDKindOf(s.Kind) == prefix })
}

func prefixOf(id string) string {
	prefix, _, _ := strings.Cut(id, "_")
	return prefix
}

func (m Model) isPermitting() bool {
	return slices.ContainsFunc(m.Sources, func(s Source) bool { return s.IsPermitting })
}

func (m Model) readsGuests() bool {
	return slices.ContainsFunc(m.Sources, func(s Source) bool { return s.ReadsGuest })
}

func hasReason(err error, reason string) bool {
	return err != nil && reason != "" && hcp.AsError(err).Reason == reason
}

// isAboutData reports whether an error is about the data of one object, which must not fail the job of another.
func (m Model) isAboutData(err error) bool {
	return hasReason(err, m.ReasonLost) || hasReason(err, m.ReasonNotEmpty)
}

// objectsOfJob returns a resource's ID and those that it affects, in the order in which to sync them.
func (s Source) objectsOfJob(ctx context.Context, r Reader, id string) (ids []string, err error) {
	if s.Affects != nil {
		ids, err = s.Affects(ctx, r, id)
	}
	if !slices.Contains(ids, id) {
		ids = slices.Insert(ids, 0, id)
	}
	return ids, err
}

package cascade

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence"
)

// fakeStore lists records and notes which ones a commit changes.
type fakeStore struct {
	persistence.Store
	records    []persistence.Record
	unreadable persistence.RecordKind
	afterList  func()
	changed    []string
}

var errRead = errors.New("read failed")

func (s *fakeStore) ListRecords(_ context.Context, kind persistence.RecordKind, _ string) ([]persistence.Record, error) {
	if kind == s.unreadable {
		return nil, errRead
	}
	list := slices.DeleteFunc(slices.Clone(s.records), func(r persistence.Record) bool { return r.Kind != kind })
	if s.afterList != nil {
		s.afterList()
	}
	return list, nil
}

// GetRecord is asked only for the region, and this installation has joined no cloud.
func (s *fakeStore) GetRecord(context.Context, persistence.RecordKind, string) (persistence.Record, error) {
	return persistence.Record{}, hcp.NotFound("record")
}

func (s *fakeStore) ListClusters(context.Context) ([]persistence.ClusterState, error) {
	if s.unreadable == persistence.RecordCluster {
		return nil, errRead
	}
	return nil, nil
}

func (s *fakeStore) Commit(_ context.Context, c persistence.Commit) error {
	for _, r := range c.Records {
		if r.Kind != "region" { // It guards every change of a shared record.
			s.changed = append(s.changed, r.ID)
		}
	}
	return nil
}

func (s *fakeStore) add(kind persistence.RecordKind, id, body string) {
	s.records = append(s.records, persistence.Record{Kind: kind, ID: id, Body: []byte(body)})
}

// addProject adds a project with a policy, a role binding and a freeze. Its own body cannot be decoded.
func (s *fakeStore) addProject() {
	id := ident.Random().New(hcp.KindProject)
	s.add(persistence.RecordProject, id, "{")
	s.add(persistence.RecordPolicy, "policy", fmt.Sprintf(`{"project":%q}`, id))
	s.add(persistence.RecordBinding, "binding", fmt.Sprintf(`{"project":%q}`, id))
	s.add(persistence.RecordFreeze, "freeze", fmt.Sprintf(`{"scope":%q,"target":%q}`, hcp.FreezeProject, id))
}

func (s *fakeStore) clean(t *testing.T) error {
	return Cleaner{Store: s, NewID: ident.Random().New, Now: time.Now}.Run(t.Context())
}

// CP2: an owner that cannot be read must not count as deleted.
func TestAFailedReadRemovesNothing(t *testing.T) {
	for _, kind := range []persistence.RecordKind{persistence.RecordOrg, persistence.RecordProject, persistence.RecordZone,
		persistence.RecordFlavor, persistence.RecordCluster} {
		s := &fakeStore{unreadable: kind}
		s.addProject()
		if err := s.clean(t); !errors.Is(err, errRead) || len(s.changed) > 0 {
			t.Errorf("with unreadable %s records: got %v and changed %v", kind, err, s.changed)
		}
	}
}

// CP2: removing a global or damaged policy or freeze would widen access.
func TestOnlyRecordsOfADeletedOwnerAreRemoved(t *testing.T) {
	s, deleted := &fakeStore{}, ident.Random().New(hcp.KindProject)
	s.addProject()
	s.add(persistence.RecordPolicy, "global policy", `{}`)
	s.add(persistence.RecordFreeze, "global freeze", fmt.Sprintf(`{"scope":%q}`, hcp.FreezeAll))
	s.add(persistence.RecordPolicy, "damaged", fmt.Sprintf(`{"project":%q,"org":1}`, deleted))
	s.add(persistence.RecordPolicy, "stranded", fmt.Sprintf(`{"project":%q}`, deleted))
	if err := s.clean(t); err == nil || !slices.Equal(s.changed, []string{"stranded"}) {
		t.Errorf("got %v and changed %v, want a decoding error and only the stranded policy", err, s.changed)
	}
}

// CP2: a project that is created between two reads of a run must keep its records.
func TestRecordsCreatedDuringARunAreKept(t *testing.T) {
	s := &fakeStore{}
	s.afterList = s.addProject
	if err := s.clean(t); err != nil || len(s.changed) > 0 {
		t.Errorf("got %v and changed %v", err, s.changed)
	}
}

package sqlstore_test

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

// oracle finds a row only where it was told to, and notes every question.
type oracle struct {
	row   map[string][]any // first words of a query to what it finds
	asked []string
	wrote int
}

func question(query string, args []any) string { return fmt.Sprint(query, args) }

func (o *oracle) find(query string) []any {
	for words, row := range o.row {
		if len(query) >= len(words) && query[:len(words)] == words {
			return row
		}
	}
	return nil
}

func (o *oracle) Later(error, string, ...any) { o.wrote++ }

func (o *oracle) Exec(context.Context, string, ...any) (int64, error) { return 1, nil }

func (o *oracle) Query(_ context.Context, query string, args ...any) (sqlstore.Rows, error) {
	o.asked = append(o.asked, question(query, args))
	return &found{row: o.find(query)}, nil
}

func (o *oracle) QueryRow(_ context.Context, query string, args ...any) sqlstore.Row {
	o.asked = append(o.asked, question(query, args))
	return &found{row: o.find(query), once: true}
}

type found struct {
	row  []any
	once bool
}

func (f *found) Next() bool   { more := f.row != nil && !f.once; f.once = true; return more }
func (f *found) Err() error   { return nil }
func (f *found) Close() error { return nil }

func (f *found) Scan(dest ...any) error {
	if f.row == nil {
		return sqlstore.ErrNoRows
	}
	for i, v := range f.row {
		d := reflect.ValueOf(dest[i]).Elem()
		d.Set(reflect.ValueOf(v).Convert(d.Type()))
	}
	return nil
}

func TestWhatACommitAsksWasForeseen(t *testing.T) {
	// A read that nobody foresaw costs a group a round trip for each of its members.
	at := time.UnixMicro(1_000_000).UTC()
	v := hcp.VM{ID: "vm_1", Name: "a", Org: "o", Project: "p", Owner: "u", Cluster: "c", Lifecycle: hcp.LifecycleCreating,
		Ref: &hcp.ProviderRef{ID: "1"}, Labels: map[string]string{"a": "b"}, Flavor: hcp.FlavorPin{VCPUs: 1, MemoryMiB: 1}, CreatedAt: at}
	actor := persistence.ActorRef{Kind: persistence.ActorVM, ID: "vm_1"}
	head := []any{1, 1, 0, "a", true, false, "c", "1", `{"a":"b"}`, "creating", "p", int64(1_000_000)}
	create := persistence.Commit{Actor: actor, VM: &v, Jobs: []hcp.Job{{ID: "job_1", VM: v.ID, State: hcp.JobRunning, CreatedAt: at}}, Events: []hcp.Event{{ID: "evt_1"}},
		Holds:  []persistence.QuotaChange{{VM: v.ID, Subjects: hcp.SubjectsOf("o", "p", "u"), Amounts: hcp.HoldsOf(v.Flavor)}},
		Claims: []persistence.CapacityChange{{Cluster: "c", VM: v.ID, Sizes: v.Flavor.Sizes()}},
		Key:    &persistence.IdempotencyRecord{IdempotencyKey: hcp.IdempotencyKey{Principal: "u", Key: "k"}}, Audit: []hcp.AuditRecord{{ID: "aud_1"}}}
	turn := create
	turn.Epoch, turn.Seq, turn.Key, turn.Turn = 1, 1, nil, &persistence.Turn{Job: "job_1", Step: "create"}
	cl := hcp.Cluster{ID: "c", Name: "c"}
	cluster := persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorCluster, ID: "c"}, Cluster: &cl}
	for name, c := range map[string]struct {
		commit persistence.Commit
		row    map[string][]any
	}{
		"create":  {create, map[string][]any{"select limited": {true, 9, 9, 9, 0, 0, 0}}},
		"turn":    {turn, map[string][]any{"select limited": {true, 9, 9, 9, 0, 0, 0}, "select epoch": head}},
		"cluster": {cluster, nil},
	} {
		p, err := sqlstore.Prepare(c.commit)
		if err != nil {
			t.Fatal(err)
		}
		var foreseen []string
		p.Foresee(func(query string, args ...any) { foreseen = append(foreseen, question(query, args)) })
		o := &oracle{row: c.row}
		n := int64(0)
		if err := sqlstore.NewGroup(o, &sqlstore.Notary{}, func() int64 { n++; return n }).Apply(t.Context(), p); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		for _, q := range o.asked {
			if !slices.Contains(foreseen, q) {
				t.Errorf("%s: nobody foresaw %s", name, q)
			}
		}
		if len(foreseen) > len(o.asked)+1 {
			t.Errorf("%s: %d reads were foreseen and %d asked", name, len(foreseen), len(o.asked))
		}
		if o.wrote == 0 {
			t.Errorf("%s: nothing was written behind", name)
		}
	}
}

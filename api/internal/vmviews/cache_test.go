package vmviews

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

func decodeName(row persistence.StoredVM) (hcp.Known, error) {
	return hcp.Known{VM: hcp.VM{Name: row.VM}}, nil
}

func TestOnlyChangedRowsAreDecoded(t *testing.T) {
	var cache Cache
	decoded := 0
	decode := func(row persistence.StoredVM) (hcp.Known, error) {
		decoded++
		return decodeName(row)
	}
	for i, row := range []persistence.StoredVM{
		{ID: "a", VM: "1"},
		{ID: "a", VM: "2"},
		{ID: "a", VM: "2", Observed: "1"},
		{ID: "a", VM: "2", Observed: "1", Reachability: "1"},
		{ID: "a", VM: "1"}, // A restore brings back an earlier row.
		{ID: "b", VM: "1"},
	} {
		for range 2 {
			if _, err := cache.View(row, decode); err != nil || decoded != i+1 {
				t.Fatalf("%+v: %d rows were decoded, want %d: %v", row, decoded, i+1, err)
			}
		}
	}
}

func TestConcurrentReadersGetTheirOwnVersionWithinTheLimit(t *testing.T) {
	var cache Cache
	var readers sync.WaitGroup
	padding := strings.Repeat("x", maxBytes/10)
	for reader := range 4 {
		readers.Go(func() {
			for i := range 100 {
				row := persistence.StoredVM{ID: hcp.VMID(fmt.Sprint(i % 20)), VM: fmt.Sprint(reader, "-", i), Observed: padding}
				view, err := cache.View(row, decodeName)
				if err != nil || !strings.Contains(string(view.JSON), `"name":"`+row.VM+`"`) {
					t.Errorf("row %s did not get its own view: %v", row.VM, err)
				}
			}
		})
	}
	readers.Wait()
	total := 0
	for _, view := range cache.views {
		total += view.size()
	}
	if len(cache.views) != 9 || total != cache.bytes {
		t.Errorf("the cache has %d views, want 9; it counts %d bytes, want %d", len(cache.views), cache.bytes, total)
	}
}

package vms

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"

	"github.com/lotuscloud/hcp/api/internal/vmviews"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

// cachedVMPage builds the same body as paged from cached views, or returns errors.ErrUnsupported.
func (s *handlers) cachedVMPage(c *rest.Call, f persistence.VMFilter, filter string) (rest.Answer, error) {
	store, has := s.Store.(persistence.StoredVMs)
	if !has {
		return rest.Answer{}, errors.ErrUnsupported
	}
	rows, err := store.ListStoredVMs(c.Ctx, f)
	if err != nil {
		return rest.Answer{}, err
	}
	page := v1.Page[hcp.VMView]{Items: []hcp.VMView{}}
	if len(rows) == f.Page.Limit {
		rows = rows[:len(rows)-1]
		last, err := store.DecodeVM(rows[len(rows)-1])
		if err != nil {
			return rest.Answer{}, err
		}
		page.NextPageToken = s.Pages.Seal(rest.PositionIn(f.Order)(last), c.PageScope(filter))
	}
	envelope, err := json.Marshal(page)
	if err != nil {
		return rest.Answer{}, err
	}
	// The ETag is computed from the digests, because hashing the body would cost as much as reading the rows.
	digests := append(make([]byte, 0, len(envelope)+8*len(rows)), envelope...)
	items, comma := bytes.IndexByte(envelope, ']'), []byte(",")
	parts := append(make([][]byte, 0, 2*len(rows)+2), envelope[:items])
	public, examiner := floatingIPs{}, rest.VMExaminer{Server: c.Server}
	for i, row := range rows {
		view, err := s.vmViews.View(row, store.DecodeVM)
		if err == nil && view.Wiring != (rest.Wiring{}) {
			view, err = withConditions(c, &examiner, view, row, store)
		}
		if err == nil && view.IsOnSubnet {
			err = public.read(c, f.Project)
			view = view.WithFloatingIPs(public[f.Project][row.ID])
		}
		if err != nil {
			return rest.Answer{}, err
		}
		if i > 0 {
			parts = append(parts, comma)
		}
		parts = append(parts, view.JSON)
		digests = binary.BigEndian.AppendUint64(digests, view.Digest)
	}
	parts = append(parts, envelope[items:])
	sum := sha256.Sum256(digests)
	return c.Conditional(rest.Answer{Stream: func() error { return c.SendJoined(parts) }}, sum[:]), nil
}

// withConditions returns the cached view unless the VM's firewall or its ports have a fault.
func withConditions(c *rest.Call, examiner *rest.VMExaminer, view *vmviews.View, row persistence.StoredVM, store persistence.StoredVMs,
) (*vmviews.View, error) {
	conditions, err := examiner.Conditions(c.Ctx, row.ID, view.Wiring)
	if err != nil || len(conditions) == 0 {
		return view, err
	}
	known, err := store.DecodeVM(row)
	if err != nil {
		return nil, err
	}
	return vmviews.Encode(known, conditions...)
}

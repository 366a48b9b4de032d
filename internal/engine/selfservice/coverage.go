package selfservice

import (
	"context"
	"encoding/json"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/persistence"
)

const recordCoverage persistence.RecordKind = "restore_coverage"

const coverageID = "restore-coverage"

// Coverage says whether the revocation journal had everything that the latest restore has undone. An observe mode without
// one counts as not covered.
type Coverage struct {
	// Freeze and Generation identify the restore.
	Freeze     hcp.FreezeID `json:"freeze"`
	Generation string       `json:"generation"`
	IsCovered  bool         `json:"covered"`
	// Reason tells an operator why not, or else where the journal ended.
	Reason string `json:"reason"`

	version int64
}

// ReadCoverage returns the zero value if the store has never been restored.
func ReadCoverage(ctx context.Context, store persistence.Catalogue) (c Coverage, _ error) {
	r, err := store.GetRecord(ctx, recordCoverage, coverageID)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return c, nil
	}
	if err == nil {
		c.version = r.Version
		err = json.Unmarshal(r.Body, &c)
	}
	return c, err
}

// Change returns the change that stores the coverage in place of the one that was read.
func (c Coverage) Change() persistence.RecordChange {
	return region.Put(recordCoverage, coverageID, c.version, c)
}

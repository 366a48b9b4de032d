package hcp

import (
	"encoding/json"
	"fmt"
	"time"
)

// AuditRow is the stored text of a row that a seal names. IsMissing: there is none;
// IsTwisted: what the log is searched by says something else than the text.
type AuditRow struct {
	Text      string `json:"text,omitempty"`
	IsMissing bool   `json:"is_missing,omitempty"`
	IsTwisted bool   `json:"is_twisted,omitempty"`
}

// SealedAudit is a seal with the rows it names, as they are now, in its order.
type SealedAudit struct {
	Seal AuditSeal  `json:"seal"`
	Rows []AuditRow `json:"rows"`
}

// AuditFault is the first thing that is wrong with an audit log.
type AuditFault struct {
	// Kind: row_changed, row_missing, row_unsealed, seal_changed, seal_missing,
	// bad_signature, tail_cut, rewritten.
	Kind string    `json:"kind"`
	Seal int64     `json:"seal,omitempty"`
	Row  AuditID   `json:"row,omitempty"`
	Time time.Time `json:"time,omitzero"` // of the row
	Text string    `json:"text"`
}

// AuditVerifier walks a chain from its beginning, or from where retention cut it,
// and stops at the first fault. It needs nothing but what it is given: the same
// code judges a live log and an export.
type AuditVerifier struct {
	key   string
	last  AuditHead
	heads []AuditHead
	Rows  int64 // looked at
}

// NewAuditVerifier begins behind the cut, nil: at the first seal. Heads kept
// elsewhere tell whether the tail was cut off or the whole chain written anew; the
// key is theirs, or else the one that the log itself names.
func NewAuditVerifier(publicKey string, cut *AuditCut, heads []AuditHead) (*AuditVerifier, *AuditFault) {
	v := &AuditVerifier{key: publicKey, heads: heads}
	for _, h := range heads {
		if !h.isSigned("head", h.PublicKey) {
			return nil, &AuditFault{Kind: "bad_signature", Seal: h.N, Text: fmt.Sprintf("the saved head for seal %d has an invalid signature", h.N)}
		}
		if publicKey != "" && h.PublicKey != publicKey {
			return nil, &AuditFault{Kind: "rewritten", Seal: h.N, Text: "the log and the saved heads are signed with different keys"}
		}
		v.key = h.PublicKey
	}
	if cut != nil {
		if !cut.isSigned(cut.word(), v.key) {
			return nil, &AuditFault{Kind: "bad_signature", Seal: cut.N, Text: fmt.Sprintf("rows up to seal %d were removed without a signed retention record", cut.N)}
		}
		v.last = cut.AuditHead
	}
	return v, nil
}

// Next judges one seal with its rows; nil: they are as they were sealed.
func (v *AuditVerifier) Next(s SealedAudit) *AuditFault {
	seal := &s.Seal
	switch {
	case seal.N != v.last.N+1:
		return &AuditFault{Kind: "seal_missing", Seal: v.last.N + 1, Text: fmt.Sprintf("seal %d and the rows it covered are missing", v.last.N+1)}
	case seal.Prev != v.last.Hash, seal.Count != v.last.Count+int64(len(seal.Marks)), seal.Hash != seal.link():
		return v.blame(s, &AuditFault{Kind: "seal_changed", Seal: seal.N, Text: fmt.Sprintf("seal %d or an earlier seal was modified", seal.N)})
	case !seal.isSigned("head", v.key):
		return &AuditFault{Kind: "bad_signature", Seal: seal.N, Text: fmt.Sprintf("seal %d is not signed with the log's key", seal.N)}
	}
	if fault := v.judgeRows(s); fault != nil {
		return fault
	}
	for _, h := range v.heads {
		if h.N == seal.N && h.Hash != seal.Hash {
			return &AuditFault{Kind: "rewritten", Seal: seal.N, Text: fmt.Sprintf("seal %d does not match the saved head: the log was rewritten", seal.N)}
		}
	}
	v.last = seal.AuditHead
	return nil
}

// blame prefers a row that is wrong to the seal that is: it says more.
func (v *AuditVerifier) blame(s SealedAudit, otherwise *AuditFault) *AuditFault {
	if fault := v.judgeRows(s); fault != nil {
		return fault
	}
	return otherwise
}

func (v *AuditVerifier) judgeRows(s SealedAudit) *AuditFault {
	for i, m := range s.Seal.Marks {
		v.Rows++
		fault := &AuditFault{Seal: s.Seal.N, Row: m.ID, Time: time.UnixMicro(m.At).UTC()}
		switch {
		case i >= len(s.Rows), s.Rows[i].IsMissing, m.Hash == "":
			fault.Kind, fault.Text = "row_missing", fmt.Sprintf("row %s from %s is missing", m.ID, fault.Time.Format(time.RFC3339Nano))
			return fault
		case HashAudit(s.Rows[i].Text) != m.Hash, s.Rows[i].IsTwisted:
			fault.Kind, fault.Text = "row_changed", fmt.Sprintf("row %s from %s was modified%s", m.ID, fault.Time.Format(time.RFC3339Nano), isNow(m.ID, s.Rows[i].Text))
			return fault
		}
	}
	return nil
}

// isNow says whose text stands in a row, when it is another row's.
func isNow(id AuditID, text string) string {
	var r AuditRecord
	if json.Unmarshal([]byte(text), &r) != nil || r.ID == id || r.ID == "" {
		return ""
	}
	return fmt.Sprintf(": it now has the content of %.60q", string(r.ID))
}

// Last is the newest seal that was found good.
func (v *AuditVerifier) Last() AuditHead { return v.last }

// End judges the tail when there is nothing more: what a kept head has seen must be there.
func (v *AuditVerifier) End() *AuditFault {
	for _, h := range v.heads {
		if h.N > v.last.N {
			return &AuditFault{Kind: "tail_cut", Seal: v.last.N + 1, Text: fmt.Sprintf(
				"the log ends at seal %d with %d rows, but a saved head records seal %d with %d rows", v.last.N, v.last.Count, h.N, h.Count)}
		}
	}
	return nil
}

package backup

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// Findings are what a store holds that can be proven.
type Findings struct {
	Opened   int64         // sealed values, 0 without a key
	Audited  int64         // rows that are as they were sealed
	Unsealed int64         // rows of the audit log that were waiting for a seal
	Last     hcp.AuditHead // of the audit log
	// Drift are counters of quota and capacity that differ from what is held.
	Drift []persistence.QuotaDrift
}

// atOnce is how much is read before it is looked at.
const atOnce = 500

// Examine proves what can be proven of a store that was restored: that its secrets open
// with the sealer, nil: no key was given, and that its audit log is whole. auditKey signed
// the log, "": the key that the log itself names. plain names sealed values that no sealer
// opens.
func Examine(ctx context.Context, s persistence.Store, sealer persistence.Sealer, auditKey string, plain ...string) (f Findings, err error) {
	if sealer != nil {
		if err := f.openAll(ctx, s, sealer, plain); err != nil {
			return f, err
		}
	}
	if err := f.walkAudit(ctx, s, auditKey); err != nil {
		return f, err
	}
	quota, err := s.VerifyQuota(ctx, "")
	if err != nil {
		return f, err
	}
	capacity, err := s.VerifyCapacity(ctx)
	f.Drift = append(quota, capacity...)
	return f, err
}

func (f *Findings) openAll(ctx context.Context, s persistence.Store, sealer persistence.Sealer, plain []string) error {
	for after := (persistence.SealedValue{}); ; {
		page, err := s.ListSealed(ctx, after, atOnce)
		if err != nil || len(page) == 0 {
			return err
		}
		for _, v := range page {
			if v.Kind == persistence.SealedRingKey && slices.Contains(plain, v.ID) {
				continue
			}
			if _, err := sealer.Open(v.Sealed, v.Context); err != nil {
				return hcp.Errorf(hcp.CodeVerificationFailed, "unseal_failed", "the %s %s cannot be decrypted with this database's keys", v.Kind, v.ID).
					WithHint("save the secret again in the live database, then create a new backup").WithCause(err)
			}
			f.Opened++
		}
		after = page[len(page)-1]
	}
}

func (f *Findings) walkAudit(ctx context.Context, s persistence.Store, key string) error {
	span, err := s.AuditSpan(ctx)
	if err != nil {
		return err
	}
	f.Unsealed = span.Unsealed
	var v *hcp.AuditVerifier
	var bad *hcp.AuditFault
	for after := int64(0); bad == nil; after = f.Last.N {
		seals, err := s.AuditSeals(ctx, after, atOnce)
		if err != nil {
			return err
		}
		if v == nil {
			if key == "" && len(seals) > 0 {
				key = seals[0].Seal.PublicKey
			}
			if v, bad = hcp.NewAuditVerifier(key, span.Cut, nil); bad != nil {
				break
			}
		}
		if len(seals) == 0 {
			f.Audited = v.Rows
			break
		}
		for _, seal := range seals {
			if bad = v.Next(seal); bad != nil {
				break
			}
		}
		f.Last = v.Last()
	}
	if bad == nil && span.Strays > 0 {
		bad = &hcp.AuditFault{Kind: "row_unsealed", Text: "it contains rows that HCP did not write"}
	}
	if bad != nil {
		return hcp.Errorf(hcp.CodeVerificationFailed, bad.Kind, "the audit log failed verification: %s", bad.Text).
			WithHint("compare it with the live database (hcpctl audit verify) and with an earlier backup")
	}
	return nil
}

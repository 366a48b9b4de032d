package sqlstore

import (
	"context"
	"encoding/base64"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/text/packjson"
	"github.com/lotuscloud/hcp/persistence"
)

// ListSealed reads one kind after the other. User data stands in the body of its VM.
func (r Reads) ListSealed(ctx context.Context, after persistence.SealedValue, limit int) (all []persistence.SealedValue, err error) {
	kinds := persistence.SealedKinds()
	if after.Kind != "" {
		kinds = kinds[max(slices.Index(kinds, after.Kind), 0):]
	}
	for _, kind := range kinds {
		if len(all) >= limit {
			break
		}
		id := ""
		if kind == after.Kind {
			id = after.ID
		}
		found, err := r.listSealed(ctx, kind, id, limit-len(all))
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

func (r Reads) listSealed(ctx context.Context, kind persistence.SealedKind, after string, limit int) ([]persistence.SealedValue, error) {
	query := map[persistence.SealedKind]string{
		persistence.SealedSecret:   `select name, sealed from secrets where name > $1 order by name limit $2`,
		persistence.SealedRingKey:  `select purpose, sealed from ring_keys where purpose > $1 order by purpose limit $2`,
		persistence.SealedUserData: `select id, body from vms where id > $1 and body like '%"user_data":%' order by id limit $2`,
	}[kind]
	rows, err := r.DB.Query(ctx, query, after, limit)
	found, err := collect(rows, err, func(rows Rows) (persistence.SealedValue, error) {
		v := persistence.SealedValue{Kind: kind}
		var b []byte
		if err := rows.Scan(&v.ID, &b); err != nil {
			return v, err
		}
		v.Context, v.Sealed = v.ID, b
		switch {
		case kind == persistence.SealedRingKey && !strings.HasPrefix(v.ID, "ring/"):
			v.Context = "ring/" + v.ID
		case kind == persistence.SealedUserData:
			var vm struct {
				UserData []byte `json:"user_data"`
			}
			if err := parse(b, &vm); err != nil {
				return v, damaged("VM", err)
			}
			v.Context, v.Sealed = hcp.UserDataContext(hcp.VMID(v.ID)), vm.UserData
		}
		return v, nil
	})
	if err != nil || len(found) == 0 {
		return nil, err
	}
	last, isFull := found[len(found)-1].ID, len(found) == limit
	found = slices.DeleteFunc(found, func(v persistence.SealedValue) bool { return len(v.Sealed) == 0 }) // a label is called user_data
	if len(found) == 0 && isFull {
		return r.listSealed(ctx, kind, last, limit)
	}
	return found, nil
}

// ReplaceSealed compares and sets. Of a VM's body only the ciphertext changes: fields
// that this release does not know stay, and so does the actor's turn.
func ReplaceSealed(ctx context.Context, q Querier, old persistence.SealedValue, next hcp.Sealed) (err error) {
	var n int64
	switch old.Kind {
	case persistence.SealedSecret:
		n, err = q.Exec(ctx, `update secrets set sealed = $1 where name = $2 and sealed = $3`, []byte(next), old.ID, []byte(old.Sealed))
	case persistence.SealedRingKey:
		return ReplaceRingKey(ctx, q, old.ID, old.Sealed, next)
	case persistence.SealedUserData:
		var body string
		if err = q.QueryRow(ctx, `select body from vms where id = $1`, old.ID).Scan(&body); err == ErrNoRows {
			break
		} else if err != nil {
			return err
		}
		var doc []byte
		if doc, err = packjson.Unpack([]byte(body)); err != nil {
			return damaged("VM", err)
		}
		inBody := func(s hcp.Sealed) string { return `"user_data":"` + base64.StdEncoding.EncodeToString(s) + `"` }
		if changed := strings.Replace(string(doc), inBody(old.Sealed), inBody(next), 1); changed != string(doc) {
			n, err = q.Exec(ctx, `update vms set body = $1 where id = $2 and body = $3`, changed, old.ID, body)
		}
	default:
		return malformed("unknown kind of encrypted value")
	}
	if err == ErrNoRows || err == nil && n == 0 {
		return &persistence.Refusal{Kind: persistence.RefusedVersion, Err: hcp.Errorf(hcp.CodeConflict, "secret_moved", "the secret was modified concurrently")}
	}
	return err
}

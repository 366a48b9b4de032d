package servicevms

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/recovery"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
	"github.com/lotuscloud/hcp/persistence"
)

const (
	// recordGroup has a roster. Its ID is that of the resource that owns the group.
	recordGroup persistence.RecordKind = "service_group"
	// recordMember has a contact. Its Parent is the group.
	recordMember persistence.RecordKind = "service_member"
)

// roster is the part of a group's documents that is not secret.
type roster struct {
	// Generations are the latest ones in order. They are times, so a restored store never issues one a second time.
	Generations []int64 `json:"generations"`
	// Floor is the generation up to which members may be overwritten although Generations does not list it.
	Floor int64 `json:"floor,omitempty"`
	// OverruledAt is when the owner last chose the store's documents over the members'.
	OverruledAt time.Time `json:"overruled_at,omitzero"`

	Seats      []seat            `json:"seats"`
	Labels     map[string]string `json:"labels,omitempty"`
	Simulation *Simulation       `json:"simulation,omitempty"`
}

// seat is a member and its present VM.
type seat struct {
	Name         string           `json:"name"`
	VM           hcp.VMID         `json:"vm"`
	TokenHash    string           `json:"token_hash"`
	Network      protocol.Network `json:"network"`
	VolumeSerial string           `json:"volume_serial"`
	CertifiedAt  time.Time        `json:"certified_at"`
}

// dossier is all that a group's documents derive from. It is stored sealed, in the commit that stores its roster.
type dossier struct {
	roster
	Service      string                `json:"service"`
	Secret       string                `json:"secret"`
	Authority    KeyPair               `json:"authority"`
	Certificates map[string]KeyPair    `json:"certificates"` // by member
	ObjectStore  *protocol.ObjectStore `json:"object_store,omitempty"`
	Config       json.RawMessage       `json:"config,omitempty"`

	Notes map[string]json.RawMessage `json:"notes,omitempty"`
}

// contact is the last report of a member that was worth a commit.
type contact struct {
	VM     hcp.VMID        `json:"vm"`
	Key    string          `json:"key"` // the fingerprint of the agent's
	At     time.Time       `json:"at"`
	Report protocol.Report `json:"report"`
	// MovedAt is when the member last reported progress, or used notably more of its volume than MovedTo bytes.
	MovedAt time.Time `json:"moved_at,omitzero"`
	MovedTo int64     `json:"moved_to,omitempty"`
}

// Generation returns that of the newest documents.
func (r roster) Generation() int64 {
	if len(r.Generations) == 0 {
		return 0
	}
	return r.Generations[len(r.Generations)-1]
}

// descendsFrom is false for a generation that was issued after the backup from which the store has been restored.
func (r roster) descendsFrom(generation int64) bool {
	return generation <= r.Floor || slices.Contains(r.Generations, generation)
}

func (r *roster) advance(v View) {
	const kept = 64
	r.Generations = append(r.Generations, max(v.now.UnixMilli(), r.Generation()+1, r.Floor+1))
	for len(r.Generations) > kept && !v.IsAhead() {
		r.Floor, r.Generations = max(r.Floor, r.Generations[0]), r.Generations[1:]
	}
}

// seatOf returns zero for a name that is no member's.
func (r roster) seatOf(name string) seat {
	if i := slices.IndexFunc(r.Seats, func(s seat) bool { return s.Name == name }); i >= 0 {
		return r.Seats[i]
	}
	return seat{}
}

func memberID(group, member string) string { return group + "/" + member }

func secretName(kind persistence.RecordKind, id string) string { return string(kind) + "/" + id }

// Attachment declares what the recovery log keeps of a group, so that its members are accepted again after an adoption.
func Attachment() recovery.Attachment {
	return recovery.Attachment{Kind: recordGroup, Children: recordMember, SecretName: secretName}
}

// read returns the version 0 if there is no such record.
func read[T any](ctx context.Context, store persistence.Store, kind persistence.RecordKind, id string) (value T, version int64, _ error) {
	r, err := store.GetRecord(ctx, kind, id)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return value, 0, nil
	} else if err != nil {
		return value, 0, err
	}
	err = json.Unmarshal(r.Body, &value)
	return value, r.Version, err
}

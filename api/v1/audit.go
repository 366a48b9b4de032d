package v1

import (
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// AuditChain is a piece of the audit log as it was sealed. Ask again with after set to
// the number of the last seal until there are none.
type AuditChain struct {
	PublicKey string        `json:"public_key" doc:"Base64-encoded Ed25519 public key that verifies the seals"`
	After     int64         `json:"after"`
	Cut       *hcp.AuditCut `json:"cut,omitempty" doc:"The point up to which retention has removed rows"`
	Rows      int64         `json:"rows,omitempty" doc:"Total number of rows in the log. First page only"`
	Unsealed  int64         `json:"unsealed,omitempty" doc:"Number of rows not yet sealed. First page only"`
	Strays    int64         `json:"strays,omitempty" doc:"Number of rows not written by HCP. First page only"`
	Spoiled   int64         `json:"spoiled,omitempty" doc:"Number of pending seal records that were forged or modified. First page only"`
	// WaitingSince is absent while the log is sealed as it should be.
	WaitingSince *time.Time        `json:"waiting_since,omitempty" doc:"When sealing stalled. First page only, and only if sealing is overdue"`
	Items        []hcp.SealedAudit `json:"items" nullable:"false"`
}

// RotateKey changes the key-encryption key.
type RotateKey struct {
	Reason string `json:"reason" minLength:"1" maxLength:"500"`
	Forget bool   `json:"forget,omitempty" doc:"Discard the old keys instead of creating a new one. Every node must already have the new key"`
}

// KeyRotated names the key that wraps the data keys now.
type KeyRotated struct {
	Key string `json:"key"`
}

// RotateDataKeys changes the keys that secrets are sealed with.
type RotateDataKeys struct {
	Reason string `json:"reason" minLength:"1" maxLength:"500"`
}

// DataKeysPhase is how far a change of the data keys is.
type DataKeysPhase string

const (
	DataKeysSteady    DataKeysPhase = "steady"    // no change is under way
	DataKeysSpreading DataKeysPhase = "spreading" // all nodes load the new key
	DataKeysResealing DataKeysPhase = "resealing" // what older keys have sealed is sealed anew
)

// DataKeys tells which key seals secrets, and how far its change is.
type DataKeys struct {
	Key   string        `json:"key"`
	Phase DataKeysPhase `json:"phase" enum:"steady,spreading,resealing"`
	Since *time.Time    `json:"since,omitempty" doc:"When the current phase started"`
	// Waiting is never null.
	Waiting  []string `json:"waiting" doc:"Nodes that have not yet loaded the keys for this phase"`
	Resealed int64    `json:"resealed" doc:"Number of secrets re-encrypted by this rotation"`
	HeldBy   string   `json:"held_by,omitempty" doc:"What is blocking the rotation"`
}

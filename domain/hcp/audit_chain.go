package hcp

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"strings"
	"time"
)

// AuditMark is one row of the audit log as a seal remembers it.
type AuditMark struct {
	ID AuditID `json:"id"`
	At int64   `json:"at"` // the row's time in microseconds since 1970
	// Hash of the row's text as it was appended.
	Hash string `json:"hash"`
}

// AuditHead says how far the log was sealed, signed: who has one can tell later
// whether anything up to it was changed or cut off.
type AuditHead struct {
	N         int64     `json:"n"`     // seals are numbered from 1, without a gap
	Count     int64     `json:"count"` // rows sealed by this and all seals before
	Time      time.Time `json:"time"`
	Hash      string    `json:"hash"`
	PublicKey string    `json:"public_key"`
	Signature string    `json:"signature"`
}

// AuditSeal is one link of the chain over the audit log: some rows in order, and
// the hash of the seal before.
type AuditSeal struct {
	AuditHead
	Prev  string      `json:"prev"`
	Marks []AuditMark `json:"marks"`
}

// AuditCut says that retention dropped everything up to and with one seal, signed
// like a head: a hole that anybody else made has none.
type AuditCut struct {
	AuditHead
	Before time.Time `json:"before"` // rows older than this were to go
}

// HashAudit is the hash of a row's text.
func HashAudit(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:])
}

// SealAudit links rows to the seal before; the zero head begins a chain.
func SealAudit(prev AuditHead, marks []AuditMark, at time.Time, key ed25519.PrivateKey) AuditSeal {
	s := AuditSeal{Prev: prev.Hash, Marks: marks, AuditHead: AuditHead{N: prev.N + 1, Count: prev.Count + int64(len(marks)), Time: at.UTC().Truncate(time.Microsecond)}}
	s.Hash = s.link()
	s.AuditHead = s.signed(key, "head")
	return s
}

// CutAudit signs that everything up to and with head was dropped.
func CutAudit(head AuditHead, before, at time.Time, key ed25519.PrivateKey) AuditCut {
	c := AuditCut{AuditHead: head, Before: before.UTC().Truncate(time.Microsecond)}
	c.Time = at.UTC().Truncate(time.Microsecond)
	c.AuditHead = c.signed(key, c.word())
	return c
}

// word binds a cut's signature to what it says beside its head.
func (c AuditCut) word() string { return fmt.Sprintf("cut before %d", c.Before.UnixMicro()) }

// link is the seal's hash: over its place, its rows and the seal before.
func (s AuditSeal) link() string {
	var b strings.Builder
	fmt.Fprintf(&b, "hcp audit seal\n%d\n%d\n%d\n%s\n", s.N, s.Count, s.Time.UnixMicro(), s.Prev)
	for _, m := range s.Marks {
		fmt.Fprintf(&b, "%d %s %s\n", m.At, m.ID, m.Hash)
	}
	return HashAudit(b.String())
}

func (h AuditHead) text(word string) []byte {
	return fmt.Appendf(nil, "hcp audit %s\n%d\n%d\n%d\n%s\n", word, h.N, h.Count, h.Time.UnixMicro(), h.Hash)
}

func (h AuditHead) signed(key ed25519.PrivateKey, word string) AuditHead {
	h.PublicKey = base64.StdEncoding.EncodeToString(key.Public().(ed25519.PublicKey))
	h.Signature = base64.StdEncoding.EncodeToString(ed25519.Sign(key, h.text(word)))
	return h
}

func (h AuditHead) isSigned(word, publicKey string) bool {
	key, err := base64.StdEncoding.DecodeString(publicKey)
	if err != nil || len(key) != ed25519.PublicKeySize || h.PublicKey != publicKey {
		return false
	}
	signature, err := base64.StdEncoding.DecodeString(h.Signature)
	return err == nil && ed25519.Verify(key, h.text(word), signature)
}

package wire

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/base64"
	"encoding/binary"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Cursors seal a position in the event log together with the generation of the
// store: after a restore the same number means something else.
type Cursors struct {
	aead       cipher.AEAD
	generation string
}

// NewCursors takes a key of 32 bytes.
func NewCursors(key []byte, generation string) (*Cursors, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	aead, err := cipher.NewGCM(block)
	if err != nil {
		return nil, err
	}
	return &Cursors{aead, generation}, nil
}

// Seal hides the position: its steps would tell how busy other projects are.
func (c *Cursors) Seal(pos int64) string {
	nonce := make([]byte, c.aead.NonceSize())
	rand.Read(nonce)
	plain := binary.BigEndian.AppendUint64(nil, uint64(pos))
	plain = append(plain, c.generation...)
	return base64.RawURLEncoding.EncodeToString(c.aead.Seal(nonce, nonce, plain, nil))
}

// Open is INVALID_REQUEST for what is no cursor, CURSOR_EXPIRED for one of
// another generation.
func (c *Cursors) Open(cursor string) (int64, error) {
	b, ok := unpack(cursor)
	if !ok || len(b) < c.aead.NonceSize() {
		return 0, BadField("?cursor", "bad_cursor", "the cursor is not valid")
	}
	plain, err := c.aead.Open(nil, b[:c.aead.NonceSize()], b[c.aead.NonceSize():], nil)
	if err != nil || len(plain) < 8 {
		return 0, BadField("?cursor", "bad_cursor", "the cursor is not valid")
	}
	if string(plain[8:]) != c.generation {
		return 0, hcp.Errorf(hcp.CodeCursorExpired, "other_generation", "the cursor was issued before the database was restored")
	}
	return int64(binary.BigEndian.Uint64(plain)), nil
}

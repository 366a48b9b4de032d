package bucket

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"io"

	"github.com/tink-crypto/tink-go/v2/streamingaead/subtle/noncebased"
)

// The sizes of the salt, and of the content of a segment.
const SaltSize, SegmentSize = 32, 64 << 10

// ErrDamaged is the error for a sealed stream that does not decrypt.
var ErrDamaged = errors.New("it is damaged, or was encrypted with another key")

// Seal is the encryption of one stream: Magic, a salt, and the gzip of the content in segments of AES-256-GCM, whose key
// depends on all fields and on the salt.
type Seal struct{ Magic, Passphrase, Name string }

// segments is a cipher for Tink's streams. Its own would add Protocol Buffers to the memory of every service's agent.
type segments struct{ cipher.AEAD }

func newSegments(passphrase, name string, header []byte) (segments, error) {
	key, err := hkdf.Key(sha256.New, []byte(passphrase), header, name, 32) // HCP generates the passphrase, so it needs no stretching.
	if err != nil {
		return segments{}, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return segments{}, err
	}
	aead, err := cipher.NewGCM(block)
	return segments{aead}, err
}

func (s segments) EncryptSegment(segment, nonce []byte) ([]byte, error) {
	return s.Seal(nil, nonce, segment, nil), nil
}

func (s segments) DecryptSegment(segment, nonce []byte) ([]byte, error) {
	plain, err := s.Open(nil, nonce, segment, nil)
	if err != nil {
		return nil, ErrDamaged
	}
	return plain, nil
}

// Write seals what content writes.
func (seal Seal) Write(w io.Writer, content func(io.Writer) error) error {
	header := make([]byte, len(seal.Magic)+SaltSize)
	_, _ = rand.Read(header[copy(header, seal.Magic):]) // It never fails.
	if _, err := w.Write(header); err != nil {
		return err
	}
	s, err := newSegments(seal.Passphrase, seal.Name, header)
	if err != nil {
		return err
	}
	encrypted, err := noncebased.NewWriter(noncebased.WriterParams{
		W:                    w,
		SegmentEncrypter:     s,
		NonceSize:            s.NonceSize(),
		PlaintextSegmentSize: SegmentSize,
	})
	if err != nil {
		return err
	}
	compressed, _ := gzip.NewWriterLevel(encrypted, gzip.BestSpeed) // The level is valid.
	return cmp.Or(content(compressed), compressed.Close(), encrypted.Close())
}

// Open returns the content, which is whole only if it ends with io.EOF.
func (seal Seal) Open(r io.Reader) (io.Reader, error) {
	header := make([]byte, len(seal.Magic)+SaltSize)
	if _, err := io.ReadFull(r, header); err != nil || !bytes.HasPrefix(header, []byte(seal.Magic)) {
		return nil, errors.New("it is damaged, or has the format of a newer release")
	}
	s, err := newSegments(seal.Passphrase, seal.Name, header)
	if err != nil {
		return nil, err
	}
	decrypted, err := noncebased.NewReader(noncebased.ReaderParams{
		R:                     r,
		SegmentDecrypter:      s,
		NonceSize:             s.NonceSize(),
		CiphertextSegmentSize: SegmentSize + s.Overhead(),
	})
	if err != nil {
		return nil, err
	}
	return gzip.NewReader(decrypted)
}

package snapshots

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"io"

	"github.com/tink-crypto/tink-go/v2/streamingaead/subtle/noncebased"
)

// A backup is magic, a salt, and segments in AES-256-GCM whose key depends on both and on the backup's name. They hold
// the gzip of a line with the Source in JSON, the database and its SHA-256.
const (
	magic       = "hcp-etcd-1\n"
	headerSize  = len(magic) + 32
	segmentSize = 64 << 10
)

// Source is the cluster that a snapshot was taken of.
type Source struct {
	Version     string `json:"version"`
	PodCIDR     string `json:"pod_cidr"`
	ServiceCIDR string `json:"service_cidr"`
	Revision    int64  `json:"revision"` // shortly before
}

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
		return nil, errors.New("it is damaged, or was encrypted with another key")
	}
	return plain, nil
}

func seal(w io.Writer, passphrase, name string, source Source, snapshot func(io.Writer) error) error {
	header := make([]byte, headerSize)
	_, _ = rand.Read(header[copy(header, magic):]) // It never fails.
	if _, err := w.Write(header); err != nil {
		return err
	}
	s, err := newSegments(passphrase, name, header)
	if err != nil {
		return err
	}
	encrypted, err := noncebased.NewWriter(noncebased.WriterParams{
		W:                    w,
		SegmentEncrypter:     s,
		NonceSize:            s.NonceSize(),
		PlaintextSegmentSize: segmentSize,
	})
	if err != nil {
		return err
	}
	compressed, _ := gzip.NewWriterLevel(encrypted, gzip.BestSpeed) // The level is valid.
	return cmp.Or(json.NewEncoder(compressed).Encode(source), snapshot(compressed), compressed.Close(), encrypted.Close())
}

func unseal(r io.Reader, passphrase, name string, database io.Writer) (source Source, _ error) {
	header := make([]byte, headerSize)
	if _, err := io.ReadFull(r, header); err != nil || !bytes.HasPrefix(header, []byte(magic)) {
		return source, errors.New("it is damaged, or has the format of a newer release")
	}
	s, err := newSegments(passphrase, name, header)
	if err != nil {
		return source, err
	}
	decrypted, err := noncebased.NewReader(noncebased.ReaderParams{
		R:                     r,
		SegmentDecrypter:      s,
		NonceSize:             s.NonceSize(),
		CiphertextSegmentSize: segmentSize + s.Overhead(),
	})
	if err != nil {
		return source, err
	}
	expanded, err := gzip.NewReader(decrypted)
	if err != nil {
		return source, err
	}
	content := bufio.NewReaderSize(expanded, segmentSize)
	line, err := content.ReadSlice('\n')
	if err := cmp.Or(err, json.Unmarshal(line, &source)); err != nil {
		return source, err
	}
	return source, copyChecked(database, content)
}

// copyChecked copies all but the checksum at the end.
func copyChecked(w io.Writer, r *bufio.Reader) error {
	hash := sha256.New()
	for {
		ahead, err := r.Peek(r.Size())
		switch {
		case err != nil && !errors.Is(err, io.EOF):
			return err
		case bytes.Equal(ahead, hash.Sum(nil)):
			return nil
		case len(ahead) <= sha256.Size:
			return errors.New("the snapshot does not match etcd's checksum")
		}
		if _, err := io.CopyN(io.MultiWriter(w, hash), r, int64(len(ahead)-sha256.Size)); err != nil {
			return err
		}
	}
}

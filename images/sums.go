package images

import (
	"crypto/sha256"
	"crypto/sha512"
	"encoding"
	"encoding/hex"
	"hash"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// sums hashes the published file as it arrives. SHA-256 is always computed, because it
// identifies the image.
type sums struct {
	sha256, sha512   hash.Hash // sha512 is nil unless the image has one
	want256, want512 string
}

func newSums(i hcp.Image) sums {
	s := sums{sha256: sha256.New(), want256: i.SHA256, want512: i.SHA512}
	if i.SHA512 != "" {
		s.sha512 = sha512.New()
	}
	return s
}

func (s sums) add(block []byte) {
	s.sha256.Write(block)
	if s.sha512 != nil {
		s.sha512.Write(block)
	}
}

func (s sums) save(f *hcp.ImageFile) (err error) {
	if f.Sum, err = s.sha256.(encoding.BinaryMarshaler).MarshalBinary(); err == nil && s.sha512 != nil {
		f.Sum512, err = s.sha512.(encoding.BinaryMarshaler).MarshalBinary()
	}
	return err
}

func (s sums) restore(f *hcp.ImageFile) error {
	if err := s.sha256.(encoding.BinaryUnmarshaler).UnmarshalBinary(f.Sum); err != nil || s.sha512 == nil {
		return err
	}
	return s.sha512.(encoding.BinaryUnmarshaler).UnmarshalBinary(f.Sum512)
}

// verify also fails if the record has no checksum, because an older node dropped the SHA-512.
func (s sums) verify() error {
	if s.sha512 != nil && hexSum(s.sha512) != s.want512 {
		return checksumMismatch("SHA-512", hexSum(s.sha512), s.want512)
	}
	if (s.want256 != "" || s.sha512 == nil) && hexSum(s.sha256) != s.want256 {
		return checksumMismatch("SHA-256", hexSum(s.sha256), s.want256)
	}
	return nil
}

func checksumMismatch(algorithm, got, want string) error {
	return hcp.Errorf(hcp.CodeInvalidRequest, "checksum_mismatch", "checksum mismatch: the file has %s %s, expected %s", algorithm, got, want).
		WithHint("the checksum must be that of the file as published, before it is decompressed")
}

func hexSum(h hash.Hash) string { return hex.EncodeToString(h.Sum(nil)) }

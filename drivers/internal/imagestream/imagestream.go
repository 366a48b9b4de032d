// Package imagestream checks the arguments of drivers.ImageImporter for the drivers that stream an
// image to their hosts. It knows no disk format. Start reading at Copy.
package imagestream

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Invalid is the error for an image that no retry can import.
func Invalid(why string) *hcp.Error {
	return hcp.Errorf(hcp.CodeInvalidRequest, "invalid_image", "the image cannot be used: %s", why)
}

// Unreadable is the error for a source that fails.
func Unreadable(cause error) *hcp.Error {
	return hcp.Errorf(hcp.CodeUnavailable, "image_source", "the image cannot be read").WithCause(cause)
}

// CheckSum validates a checksum, which becomes part of a file name.
func CheckSum(sha string) error {
	if raw, err := hex.DecodeString(sha); err != nil || len(raw) != sha256.Size || strings.ToLower(sha) != sha {
		return Invalid("its sha256 must be 64 lowercase hex digits")
	}
	return nil
}

// Copy writes at most size bytes, and fails unless in has exactly that size and the checksum sha.
// An *hcp.Error of the reader or the writer is returned as it is.
func Copy(to io.Writer, in io.Reader, sha string, size int64) error {
	sum := sha256.New()
	n, err := io.Copy(io.MultiWriter(sum, to), io.LimitReader(in, size))
	var extra int64
	if err == nil {
		extra, err = io.Copy(io.Discard, io.LimitReader(in, 1))
	}
	_, isOurs := errors.AsType[*hcp.Error](err)
	switch {
	case isOurs:
		return err
	case err != nil:
		return Unreadable(err)
	case n != size || extra > 0:
		return Invalid("its size does not match the declared size")
	case hex.EncodeToString(sum.Sum(nil)) != sha:
		return Invalid("its content does not match the declared sha256 checksum")
	}
	return nil
}

package images

import (
	"cmp"
	"context"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/text/checksum"
)

// checksumFetcher is optional for an implementation of Images.
type checksumFetcher interface {
	FetchChecksums(ctx context.Context, url string) (string, error)
}

// imageChecksum resolves the sha256 or checksum field of a request.
func imageChecksum(s *rest.Server, ctx context.Context, in v1.CreateImage) (checksum.Sum, error) {
	text, pointer, want := in.Checksum, "/checksum", checksum.Any
	switch {
	case in.SHA256 != "" && in.Checksum != "":
		return checksum.Sum{}, rest.BadField(pointer, "not_both", "sha256 and checksum are mutually exclusive")
	case in.SHA256 == "" && in.Checksum == "":
		return checksum.Sum{}, rest.BadField("/sha256", "required", "sha256 or checksum is required")
	case in.SHA256 != "":
		text, pointer, want = in.SHA256, "/sha256", checksum.SHA256
	}
	if fetcher, ok := s.Images.(checksumFetcher); ok && checksum.IsURL(text) {
		var err error
		if text, err = fetcher.FetchChecksums(ctx, text); err != nil {
			return checksum.Sum{}, catalog.InField(err, pointer)
		}
	}
	sum, err := checksum.Find(text, cmp.Or(in.FileName, checksum.FileOfURL(in.URL)), want)
	switch e := hcp.AsError(err); {
	case err != nil && e.Reason == checksum.ReasonSHA512:
		err = e.WithHint("send it in the checksum field")
	case err != nil && e.Reason == "invalid_checksum" && in.SHA256 != "":
		return sum, rest.BadField(pointer, "wrong_format", e.Message) // Clients know this reason for the field.
	case sum.Algorithm == checksum.SHA512 && in.URL == "" && in.SizeBytes == 0:
		return sum, rest.BadField(pointer, "no_file", "an image without size_bytes or url requires a SHA-256")
	}
	return sum, catalog.InField(err, pointer)
}

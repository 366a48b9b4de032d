package image

import (
	"context"
	"encoding/hex"
	"errors"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
	"github.com/lotuscloud/hcp/internal/text/checksum"
)

// findChecksum resolves the value of --checksum or --sha256 for the image file of that name.
func findChecksum(ctx context.Context, a *command.App, value, file string, want checksum.Algorithm) (checksum.Sum, error) {
	text, err := checksumText(ctx, a, value)
	if err != nil {
		return checksum.Sum{}, err
	}
	return checksum.Find(text, file, want)
}

// checksumText returns value itself, or the checksum file that it names.
func checksumText(ctx context.Context, a *command.App, value string) (string, error) {
	if checksum.IsURL(value) {
		return downloadChecksums(ctx, value)
	}
	if len(checksum.Parse(value)) > 0 {
		return value, nil
	}
	f, err := command.OpenFile(a.ExpandHome(value))
	if err != nil {
		return "", failure.Usage("invalid_checksum",
			"the checksum is not a SHA-256 (64 hexadecimal digits), a SHA-512 (128) or a readable file: %v", err)
	}
	defer func() { _ = f.Close() }()
	text, err := checksum.Read(f)
	if err != nil && !hcp.IsCode(err, hcp.CodeInvalidRequest) {
		return "", failure.Usage("unreadable", "cannot read the checksum file: %v", err)
	}
	return text, err
}

func downloadChecksums(ctx context.Context, address string) (string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return "", failure.Usage("invalid_url", "the URL of the checksum file is not valid")
	}
	client := &http.Client{Timeout: time.Minute, CheckRedirect: func(next *http.Request, via []*http.Request) error {
		if len(via) > 5 || via[len(via)-1].URL.Scheme == "https" && next.URL.Scheme != "https" {
			return errors.New("it redirects more than 5 times, or from HTTPS to HTTP")
		}
		return nil
	}}
	defer client.CloseIdleConnections()
	text, err := checksum.Download(client, req)
	if u, ok := errors.AsType[*url.Error](err); ok {
		err = u.Err // The URL may contain a secret.
	}
	if err != nil && !hcp.IsCode(err, hcp.CodeInvalidRequest) {
		return "", hcp.Errorf(hcp.CodeUnavailable, "source_unreachable", "cannot download the checksum file: %v", err).
			WithHint("check the URL, or download the file and pass its path")
	}
	return text, err
}

// sumOfFile returns the SHA-256 of a file, after it has verified want unless that is zero.
func sumOfFile(name string, want checksum.Sum) (string, error) {
	f, err := command.OpenFile(name)
	if err != nil {
		return "", failure.Usage("unreadable", "cannot read the image file: %v", err)
	}
	defer func() { _ = f.Close() }()
	return sumOf(f, want)
}

// sumOf is sumOfFile for an open file.
func sumOf(f io.Reader, want checksum.Sum) (string, error) {
	sha256 := checksum.SHA256.New()
	verified, out := sha256, io.Writer(sha256)
	if want.Algorithm == checksum.SHA512 {
		verified = want.Algorithm.New()
		out = io.MultiWriter(sha256, verified)
	}
	if _, err := io.Copy(out, f); err != nil {
		return "", failure.Usage("unreadable", "cannot read the image file: %v", err)
	}
	if got := hex.EncodeToString(verified.Sum(nil)); want.Hex != "" && got != want.Hex {
		return "", failure.Usage("checksum_mismatch", "checksum mismatch: the file has %s %s, expected %s", want.Algorithm, got, want.Hex)
	}
	return hex.EncodeToString(sha256.Sum(nil)), nil
}

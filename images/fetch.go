package images

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/text/checksum"
)

// Expect is what the record of a new image says of its file: size bytes that somebody
// will send to this node, or what is at address. An address that leads into a private
// network is refused here already when it shows.
func (k *Keeper) Expect(ctx context.Context, size int64, address string) (hcp.ImageFile, error) {
	f := hcp.ImageFile{Node: k.deps.Node, Size: size, URL: address, ExpiresAt: k.deps.Clock.Now().Add(k.deps.Limits.Patience)}
	if size > k.deps.Limits.Size {
		return f, k.tooLarge()
	}
	if address == "" {
		return f, nil
	}
	u, err := url.Parse(address)
	if err != nil {
		return f, hcp.Errorf(hcp.CodeInvalidRequest, "invalid_url", "the URL is not valid")
	}
	if err := checkURL(u); err != nil {
		return f, err
	}
	if addr, err := netip.ParseAddr(u.Hostname()); err == nil && !k.guard().permits(addr) {
		return f, forbiddenAddress()
	}
	return f, nil
}

func (k *Keeper) guard() guard { return guard{k.deps.Limits.Networks} }

// fetch gets the file of an image, from where it stopped, until it is whole, is surely not
// to be had, or the import expires.
func (k *Keeper) fetch(ctx context.Context, id hcp.ImageID) {
	client := k.guard().client()
	defer client.CloseIdleConnections()
	// A server without range requests starts over after each failure. Receiving the same bytes
	// again must not postpone the expiry, or a full disk would repeat the download forever.
	furthest, expiry := int64(0), time.Time{}
	for pause := time.Second; ; pause = min(2*pause, time.Minute) {
		i, err := k.get(ctx, id)
		if err != nil || i.State != hcp.ImageImporting || i.File == nil || i.File.URL == "" {
			return
		}
		err = k.fetchOnce(ctx, client, i)
		switch e := hcp.AsError(err); {
		case err == nil || ctx.Err() != nil:
			return
		case e.Code == hcp.CodeInvalidRequest && e.Reason != "body_cut", e.Code == hcp.CodePayloadTooLarge, e.Code == hcp.CodeNotFound:
			k.fail(ctx, id, e)
			return
		default:
			k.deps.Log.Info("image download failed and will be retried", "image", id, "why", e.Message, "cause", e.Err)
			_, _ = k.change(ctx, id, false, func(i *hcp.Image) error { // for whoever looks; the next try says it again
				if i.State != hcp.ImageImporting {
					return errSame
				}
				if info, err := os.Stat(k.path(id)); err == nil && info.Size() > furthest {
					furthest, expiry = info.Size(), i.File.ExpiresAt
				}
				i.Fault, i.File.ExpiresAt = e.Fault(), cmp.Or(expiry, i.File.ExpiresAt)
				return nil
			})
		}
		if !k.pause(ctx, pause) {
			return
		}
	}
}

func (k *Keeper) fetchOnce(ctx context.Context, client *http.Client, i hcp.Image) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, i.File.URL, nil)
	if err != nil {
		return hcp.Errorf(hcp.CodeInvalidRequest, "invalid_url", "the URL is not valid")
	}
	req.Header.Set("User-Agent", "hcp")
	offset := i.File.Offset
	if offset > 0 {
		req.Header.Set("Range", "bytes="+strconv.FormatInt(offset, 10)+"-")
	}
	resp, err := client.Do(req)
	if err != nil {
		return downloadError(err)
	}
	defer resp.Body.Close()
	whole := resp.ContentLength
	switch {
	case resp.StatusCode == http.StatusPartialContent && strings.HasPrefix(resp.Header.Get("Content-Range"), fmt.Sprintf("bytes %d-", offset)) && whole >= 0:
		whole += offset
	case resp.StatusCode == http.StatusOK:
		offset = 0 // the server sends it all
	case resp.StatusCode >= 500, resp.StatusCode == http.StatusTooManyRequests:
		return hcp.Errorf(hcp.CodeUnavailable, "source_unreachable", "the download server responded with HTTP %d", resp.StatusCode)
	case resp.StatusCode == http.StatusRequestedRangeNotSatisfiable && offset > 0: // all came, or the source has changed
		return k.beginAnew(ctx, i.ID)
	default:
		return hcp.Errorf(hcp.CodeInvalidRequest, "source_refused", "the download server responded with HTTP %d", resp.StatusCode).
			WithHint("check the URL; if it redirects to mirrors, import again or use one mirror directly")
	}
	if whole > k.deps.Limits.Size {
		return k.tooLarge()
	}
	t := k.take(i.ID)
	defer k.release(i.ID, t)
	i.File.Size = max(whole, 0)
	w, err := k.open(i, t, offset)
	if err != nil {
		if hcp.AsError(err).Reason == "wrong_offset" {
			return k.beginAnew(ctx, i.ID)
		}
		return err
	}
	defer w.close()
	// A source that sends nothing for as long as an import may live is given up.
	body := &patient{r: resp.Body, watch: func() func() bool { return k.deps.Clock.AfterFunc(k.deps.Limits.Patience, cancel) }}
	return w.receive(ctx, max(whole-offset, 0), body)
}

func downloadError(err error) error {
	if refused, is := errors.AsType[*hcp.Error](err); is {
		return refused
	}
	if u, is := errors.AsType[*url.Error](err); is {
		err = u.Err // without the address: it may hold a secret
	}
	return hcp.Errorf(hcp.CodeUnavailable, "source_unreachable", "the download server is unreachable").WithCause(err)
}

// FetchChecksums downloads a checksum file, under the same network restrictions as an image.
func (k *Keeper) FetchChecksums(ctx context.Context, address string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return "", hcp.Errorf(hcp.CodeInvalidRequest, "invalid_url", "the URL is not valid")
	}
	if err := checkURL(req.URL); err != nil {
		return "", err
	}
	text, err := checksum.Download(k.guard().client(), req)
	if err != nil {
		return "", downloadError(err)
	}
	return text, nil
}

// beginAnew forgets what the record says of the file and the disk does not have.
func (k *Keeper) beginAnew(ctx context.Context, id hcp.ImageID) error {
	_, err := k.change(ctx, id, false, func(i *hcp.Image) error {
		if i.File.IsWhole() || i.File == nil {
			return errSame
		}
		f := *i.File
		f.Offset, f.Sum, f.Sum512 = 0, nil, nil
		i.File = &f
		return nil
	})
	return errors.Join(err, hcp.Errorf(hcp.CodeUnavailable, "begins_anew", "the download restarts from the beginning"))
}

// patient watches each read.
type patient struct {
	r     io.Reader
	watch func() (stop func() bool)
}

func (p *patient) Read(b []byte) (int, error) {
	defer p.watch()()
	return p.r.Read(b)
}

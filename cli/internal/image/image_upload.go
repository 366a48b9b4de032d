package image

import (
	"context"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

const (
	// maxChunk equals the server's checkpoint interval, so chunks of this size need no additional flush.
	maxChunk = 64 << 20
	minChunk = 16 << 10
	// growAfter is how many chunks in a row must succeed before a reduced size is doubled.
	growAfter = 8
)

// chunkSize adapts the size of an upload's requests to what the gateway lets through.
type chunkSize struct {
	bytes     int64
	limit     int64 // the largest size that no gateway has rejected
	successes int
}

func (c *chunkSize) succeeded() {
	if c.successes++; c.successes == growAfter {
		c.bytes, c.successes = min(2*c.bytes, c.limit), 0
	}
}

// shrink chooses the largest size below that of a failed request. It reports false if there is none.
func (c *chunkSize) shrink(failed int64) bool {
	for c.bytes >= failed && c.bytes > minChunk {
		c.bytes /= 2
	}
	c.successes = 0
	return c.bytes < failed
}

// send uploads the rest of the file in chunks. After a failure it asks the server where to resume.
func (i importing) send(ctx context.Context, image v1.OpsImage) (v1.OpsImage, error) {
	id, offset, total := string(image.ID), image.File.Offset, i.in.SizeBytes
	chunk := chunkSize{bytes: maxChunk, limit: maxChunk}
	var failingSince time.Time // zero while the upload makes progress
	for offset < total {
		start, size := offset, min(chunk.bytes, total-offset)
		body := &counted{r: io.NewSectionReader(i.file, start, size), tell: func(n int64) { i.line.bytes("sending", start+n, total) }}
		sent, err := i.ops.UploadImage(ctx, id, start, body, size)
		body.stop()
		switch {
		case err == nil:
			image, offset, failingSince = sent, start+size, time.Time{}
			chunk.succeeded()
			continue
		case isGatewayBodyLimit(err) && chunk.shrink(size):
			chunk.limit = chunk.bytes
			continue
		case ctx.Err() != nil || !isResumable(err):
			return image, err
		}
		i.line.say("upload interrupted, resuming")
		now, pollErr := pollImage(ctx, i.a, i.ops, image)
		switch {
		case pollErr != nil:
			return image, pollErr
		case now.State == hcp.ImageFailed:
			return now, importFailed(now)
		case now.State != hcp.ImageImporting || now.File == nil:
			return now, nil // Only the response to the last chunk was lost.
		}
		image, offset = now, now.File.Offset
		switch e := hcp.AsError(err); {
		case e.Reason == "wrong_offset" && e.Details["offset"] == 0.0: // The node has lost the partial file.
			offset = 0
		case offset > start:
			failingSince = time.Time{}
		case e.Code == hcp.CodeUnavailable && (e.Reason == command.ReasonUnreachable || e.Reason == command.ReasonNotHCP):
			chunk.shrink(size) // Some gateways reset or time out a large request instead of responding 413.
		}
		if failingSince.IsZero() {
			failingSince = i.a.Clock.Now()
		} else if i.a.Clock.Now().Sub(failingSince) > command.Patience {
			return image, err
		}
		if wait := hcp.AsError(err).RetryAfter; wait > 0 {
			i.a.Pause(ctx, min(wait, command.Patience))
		}
	}
	return image, nil
}

func isGatewayBodyLimit(err error) bool {
	return hcp.IsCode(err, hcp.CodePayloadTooLarge) && hcp.AsError(err).Reason == command.ReasonNotHCP
}

// isResumable reports whether an upload can continue after the error. That includes an expired token,
// because the request for the offset renews the token or fails.
func isResumable(err error) bool {
	e := hcp.AsError(err)
	return command.IsPassing(err) || e.Code == hcp.CodeUnauthorized && e.Reason != command.ReasonNotHCP ||
		slices.Contains([]string{"wrong_offset", "body_cut", "not_importing"}, e.Reason)
}

// pollImage reads the image again after a pause, and keeps trying while the server restarts.
func pollImage(ctx context.Context, a *command.App, o *client.Ops, image v1.OpsImage) (v1.OpsImage, error) {
	for began := a.Clock.Now(); ; {
		a.Pause(ctx, a.RetryPause())
		next, err := o.GetImage(ctx, string(image.ID))
		switch {
		case err == nil:
			return next, nil
		case ctx.Err() != nil || !command.IsPassing(err) || a.Clock.Now().Sub(began) > command.Patience:
			return image, err
		}
	}
}

// counted reports how much has been read from it.
type counted struct {
	r    io.Reader
	tell func(int64)

	mu      sync.Mutex
	n       int64
	stopped bool
}

func (c *counted) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.n += int64(n); !c.stopped {
		c.tell(c.n)
	}
	return n, err
}

// stop ends the reports. The HTTP transport can still be reading a body after an early response.
func (c *counted) stop() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stopped = true
}

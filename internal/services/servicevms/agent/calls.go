package agent

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// caller sends the calls of a role. It has its own connections, so that no call delays a report.
type caller struct {
	seed    protocol.Seed
	http    *http.Client
	current atomic.Int64
}

// Refusal is the error of a call that hcpd has understood, and that no other node would accept.
type Refusal string

func (r Refusal) Error() string { return string(r) }

func newCaller(c *client) *caller {
	transport := c.transport.Clone()
	transport.MaxIdleConnsPerHost, transport.IdleConnTimeout = 64, 20*time.Second
	return &caller{seed: c.seed, http: &http.Client{Transport: transport, Timeout: 35 * time.Second}}
}

func (c *caller) call(ctx context.Context, name string, in, out any) error {
	content, contentErr := json.Marshal(in)
	body, err := json.Marshal(protocol.Call{Group: c.seed.Group, Member: c.seed.Member, Token: c.seed.Token, Name: name, Body: content})
	if err := errors.Join(contentErr, err); err != nil {
		return err
	}
	first, count := c.current.Load(), int64(len(c.seed.Endpoints))
	for i := range count {
		err = c.post(ctx, c.seed.Endpoints[(first+i)%count], body, out)
		if _, isRefused := errors.AsType[Refusal](err); err == nil || isRefused {
			c.current.Store((first + i) % count)
			break
		}
	}
	return err
}

func (c *caller) post(ctx context.Context, endpoint string, body []byte, out any) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+endpoint+protocol.CallPath, bytes.NewReader(body))
	if err != nil {
		return err
	}
	response, err := c.http.Do(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	answer, err := io.ReadAll(http.MaxBytesReader(nil, response.Body, protocol.MaxAnswerBytes))
	switch {
	case err != nil:
		return err
	case response.StatusCode == http.StatusUnprocessableEntity:
		return Refusal(clip(string(bytes.TrimSpace(answer))))
	case response.StatusCode != http.StatusOK:
		return fmt.Errorf("%s answered %s", endpoint, response.Status)
	case out == nil:
		return nil
	}
	return json.Unmarshal(answer, out)
}

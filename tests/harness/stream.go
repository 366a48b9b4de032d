package harness

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// StreamEvent is one event of a stream; Cursor resumes behind it. A bookmark has
// only a cursor.
type StreamEvent struct {
	Cursor string
	Event  v1.Event
}

// Stream reads the project's events behind the cursor ("": from now on) until
// yield says false, the stream ends, or nothing came for that long.
func (c *Client) Stream(ctx context.Context, cursor string, silence time.Duration, yield func(StreamEvent) bool) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	quiet := time.AfterFunc(silence, cancel)
	defer quiet.Stop()
	c.mu.Lock()
	base, token, project := c.url, c.token, c.project
	c.mu.Unlock()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, base+"/v1/projects/"+project+"/events?cursor="+url.QueryEscape(cursor), nil)
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+token)
	res, err := c.streams().Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		body, _ := io.ReadAll(res.Body)
		return fmt.Errorf("%d %s", res.StatusCode, body)
	}
	lines := bufio.NewScanner(res.Body)
	lines.Buffer(nil, 1<<20)
	var e StreamEvent
	var kind string
	for lines.Scan() {
		quiet.Reset(silence)
		field, value, _ := strings.Cut(lines.Text(), ": ")
		switch field {
		case "id":
			e.Cursor = value
		case "event":
			kind = value
		case "data":
			if kind == "bookmark" {
				break
			}
			if err := json.Unmarshal([]byte(value), &e.Event); err != nil {
				return fmt.Errorf("event %q: %w", value, err)
			}
		case "":
			if e.Cursor != "" && !yield(e) {
				return nil
			}
			e, kind = StreamEvent{}, ""
		}
	}
	return lines.Err()
}

// streams is a client without a bound on the whole answer.
func (c *Client) streams() *http.Client { return &http.Client{Transport: c.http.Transport} }

// Follower reads a project's events all the time, from whichever node answers.
type Follower struct {
	stop func()
	done sync.WaitGroup

	mu     sync.Mutex
	seen   []hcp.EventID
	resume int // how often it went to another node
}

// followSilence is how long a Follower believes in a stream without a word.
const followSilence = 2 * time.Second

// Follow starts one; every event from its first bookmark on is kept.
func (p *ControlPlane) Follow() *Follower {
	p.T.Helper()
	f := &Follower{}
	ctx, cancel := context.WithCancel(p.Context())
	f.stop = cancel
	begun := make(chan struct{})
	f.done.Go(func() {
		cursor := ""
		for at := 0; ctx.Err() == nil; at++ {
			// An error is a node that is out: the next one goes on behind the last cursor.
			_ = p.Nodes[at%len(p.Nodes)].P.Stream(ctx, cursor, followSilence, func(e StreamEvent) bool {
				if cursor == "" {
					close(begun)
				}
				cursor = e.Cursor
				if e.Event.ID != "" {
					f.mu.Lock()
					f.seen = append(f.seen, e.Event.ID)
					f.mu.Unlock()
				}
				return true
			})
			f.mu.Lock()
			f.resume++
			f.mu.Unlock()
			if at%len(p.Nodes) == len(p.Nodes)-1 {
				Pause(100 * time.Millisecond)
			}
		}
	})
	select {
	case <-begun:
	case <-time.After(30 * time.Second):
		p.T.Fatal("no node streams events")
	}
	return f
}

// Seen are the events so far, and how often another node went on with them.
func (f *Follower) Seen() (ids []hcp.EventID, resumed int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return append([]hcp.EventID{}, f.seen...), f.resume
}

// Stop ends the reading.
func (f *Follower) Stop() { f.stop(); f.done.Wait() }

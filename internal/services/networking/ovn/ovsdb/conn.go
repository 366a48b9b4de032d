package ovsdb

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
)

// conn is one JSON-RPC session. It ends with its first failure.
type conn struct {
	life    context.Context
	end     context.CancelCauseFunc
	out     chan []byte
	changed atomic.Pointer[func(tables []string)] // see Monitor

	mu      sync.Mutex
	lastID  uint64
	pending map[uint64]chan message
}

type message struct {
	ID     json.RawMessage `json:"id"`
	Method string          `json:"method"`
	Params json.RawMessage `json:"params"`
	Result json.RawMessage `json:"result"`
	Error  json.RawMessage `json:"error"`
}

func newConn(life context.Context, socket net.Conn) *conn {
	c := &conn{out: make(chan []byte, 16), pending: map[uint64]chan message{}}
	c.life, c.end = context.WithCancelCause(life)
	context.AfterFunc(c.life, func() { _ = socket.Close() })
	for _, pump := range []func(net.Conn) error{c.read, c.write} {
		go func() { c.end(fmt.Errorf("the connection was lost: %w", pump(socket))) }()
	}
	return c
}

func (c *conn) write(socket net.Conn) error {
	for {
		select {
		case data := <-c.out:
			if _, err := socket.Write(data); err != nil {
				return err
			}
		case <-c.life.Done():
			return net.ErrClosed
		}
	}
}

func (c *conn) read(socket net.Conn) error {
	for decoder := json.NewDecoder(socket); ; {
		var m message
		if err := decoder.Decode(&m); err != nil {
			return err
		}
		var id uint64
		if m.Method == "echo" {
			// If the queue is full, the server is about to receive other messages, which also show that we are alive.
			select {
			case c.out <- fmt.Appendf(nil, `{"id":%s,"result":%s,"error":null}`, m.ID, m.Params):
			default:
			}
		} else if m.Method == "update2" {
			if err := c.notify(m.Params); err != nil {
				return err
			}
		} else if m.Method == "" && json.Unmarshal(m.ID, &id) == nil {
			if caller := c.take(id); caller != nil {
				caller <- m
			}
		}
	}
}

func (c *conn) take(id uint64) chan message {
	c.mu.Lock()
	defer c.mu.Unlock()
	caller := c.pending[id]
	delete(c.pending, id)
	return caller
}

// call sends a request and decodes its response into result. The requests in also, whose responses are ignored, are
// sent in the same write.
func (c *conn) call(ctx context.Context, result any, method string, params []any, also ...map[string]any) error {
	response := make(chan message, 1)
	c.mu.Lock()
	c.lastID++
	id := c.lastID
	c.pending[id] = response
	c.mu.Unlock()
	defer c.take(id)

	var data []byte
	for _, request := range append([]map[string]any{{"id": id, "method": method, "params": params}}, also...) {
		encoded, err := json.Marshal(request)
		if err != nil {
			return err
		}
		data = append(data, encoded...)
	}
	for out := c.out; ctx.Err() == nil; {
		select {
		case out <- data:
			out = nil
		case m := <-response:
			return m.decode(result)
		case <-c.life.Done():
			return context.Cause(c.life)
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

func (m message) decode(result any) error {
	if len(m.Error) == 0 || string(m.Error) == "null" {
		return json.Unmarshal(m.Result, result)
	}
	refusal := new(Error)
	if json.Unmarshal(m.Error, refusal) != nil && json.Unmarshal(m.Error, &refusal.Kind) != nil {
		refusal.Kind = string(m.Error)
	}
	return refusal
}

func (c *conn) transact(ctx context.Context, database string, ops ...Op) ([]Result, error) {
	params := []any{database}
	for _, o := range ops {
		params = append(params, o)
	}
	var outcomes []struct {
		Result
		Error
	}
	if err := c.call(ctx, &outcomes, "transact", params); err != nil {
		return nil, err
	}
	results := make([]Result, len(outcomes))
	for i, o := range outcomes { // A failed commit adds one more outcome.
		if results[i] = o.Result; o.Kind != "" {
			return nil, &o.Error
		}
	}
	if len(results) != len(ops) {
		return nil, fmt.Errorf("the server returned %d results for %d operations", len(results), len(ops))
	}
	return results, nil
}

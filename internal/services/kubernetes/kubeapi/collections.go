package kubeapi

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// maxListBytes bounds the memory that the users of a cluster can make a client spend.
const maxListBytes = 128 << 20

// List reads a whole collection as of one moment. The path may have a query. Only one item at a time is in memory as JSON.
func List[T any](ctx context.Context, c *Client, path string) ([]T, error) {
	return (&list[T]{accept: "application/json"}).read(ctx, c, path)
}

// ListMetadata is a List for which the server sends only the metadata of each item.
func ListMetadata[T any](ctx context.Context, c *Client, path string) ([]T, error) {
	return (&list[T]{accept: "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1"}).read(ctx, c, path)
}

type list[T any] struct {
	accept string
	items  []T
	next   string
	bytes  int64
}

func (l *list[T]) read(ctx context.Context, c *Client, path string) ([]T, error) {
	for {
		if err := l.readPage(ctx, c, path); err != nil {
			return nil, fmt.Errorf("listing %s: %w", path, err)
		}
		if l.next == "" {
			return l.items, nil
		}
	}
}

func (l *list[T]) readPage(ctx context.Context, c *Client, path string) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	body, err := c.open(ctx, http.MethodGet, withQuery(path, "limit=500&continue="+url.QueryEscape(l.next)), l.accept, nil)
	if err != nil {
		return err
	}
	defer func() { _ = body.Close() }()
	var metadata struct{ Continue string }
	decoder := json.NewDecoder(body)
	err = eachElement(decoder, func() error {
		switch key, err := decoder.Token(); {
		case err != nil:
			return err
		case key == "metadata":
			return decoder.Decode(&metadata)
		case key == "items":
			return eachElement(decoder, func() error { return l.readItem(decoder) })
		default:
			return decoder.Decode(new(json.RawMessage))
		}
	})
	l.next = metadata.Continue
	l.bytes += decoder.InputOffset()
	return err
}

func (l *list[T]) readItem(decoder *json.Decoder) error {
	if l.bytes+decoder.InputOffset() > maxListBytes {
		return fmt.Errorf("the objects exceed %d MiB", maxListBytes>>20)
	}
	var item T
	err := decoder.Decode(&item)
	l.items = append(l.items, item)
	return err
}

// eachElement consumes an array, an object or null.
func eachElement(decoder *json.Decoder, read func() error) error {
	if opening, err := decoder.Token(); err != nil || opening == nil {
		return err
	}
	for decoder.More() {
		if err := read(); err != nil {
			return err
		}
	}
	_, err := decoder.Token()
	return err
}

// Watch signals whenever a collection may have changed, until ctx ends. It never waits for the receiver, so the channel
// needs a buffer. It reconnects by itself and reports no errors, so callers should also list now and then.
func (c *Client) Watch(ctx context.Context, path string, changed chan<- struct{}) {
	for ctx.Err() == nil {
		c.watchOnce(ctx, path, changed)
		pause, cancel := context.WithTimeout(ctx, time.Second)
		<-pause.Done()
		cancel()
	}
}

func (c *Client) watchOnce(ctx context.Context, path string, changed chan<- struct{}) {
	const onlyMetadata = "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1"
	body, err := c.open(ctx, http.MethodGet, withQuery(path, "watch=true&resourceVersion=0"), onlyMetadata, nil)
	if err != nil {
		return
	}
	defer func() { _ = body.Close() }()
	for buffer := make([]byte, 8<<10); err == nil; _, err = body.Read(buffer) {
		select {
		case changed <- struct{}{}:
		default:
		}
	}
}

func withQuery(path, query string) string {
	if strings.Contains(path, "?") {
		return path + "&" + query
	}
	return path + "?" + query
}

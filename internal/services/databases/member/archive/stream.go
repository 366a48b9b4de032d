package archive

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/bucket"
)

const (
	magic = "hcp-database-1\n"
	// partBytes bounds the memory of a transfer, which needs no space on the volume.
	partBytes = 8 << 20
	// partTimeout is the limit for stalling.
	partTimeout = 2 * time.Minute
	attempts    = 3
)

// Store is a bucket.Bucket.
type Store interface {
	Put(ctx context.Context, key string, content *io.SectionReader) error
	Get(ctx context.Context, key string, read func(io.Reader) error) error
	Delete(ctx context.Context, key string) error
	List(ctx context.Context, prefix string) ([]bucket.Object, error)
}

// errDamaged is the error for an entry that the store delivers, but not as it was written.
var errDamaged = errors.New("is damaged, or has another passphrase")

func (a *Archive) seal(e entry) bucket.Seal {
	return bucket.Seal{Magic: magic, Passphrase: a.Passphrase, Name: e.key()}
}

// transfer repeats a request that the store has not answered or was too busy for, because one failure would lose all earlier parts.
func (a *Archive) transfer(ctx context.Context, request func(context.Context) error) error {
	defer a.transferred.Add(1)
	for i := 1; ; i++ {
		attempt, cancel := context.WithTimeout(ctx, partTimeout)
		err := request(attempt)
		cancel()
		refusal, isRefused := errors.AsType[bucket.Refusal](err)
		if err == nil || i == attempts || isRefused && !refusal.IsTemporary() {
			return err
		}
		pause, end := context.WithCancel(ctx)
		a.Clock.AfterFunc(time.Duration(i)*time.Second, end)
		<-pause.Done()
	}
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

// write adds an entry, which exists only once its last object does.
func (a *Archive) write(ctx context.Context, e entry, content func(io.Writer) error) (entry, error) {
	var part []byte
	var storeErr error // content may report only a broken pipe.
	flush := func(key string) error {
		storeErr = cmp.Or(storeErr, a.transfer(ctx, func(ctx context.Context) error {
			return a.Store.Put(ctx, key, io.NewSectionReader(bytes.NewReader(part), 0, int64(len(part))))
		}))
		e.bytes, part = e.bytes+int64(len(part)), part[:0]
		return storeErr
	}
	err := a.seal(e).Write(writerFunc(func(p []byte) (int, error) {
		if len(part)+len(p) > partBytes {
			e.parts++
			if err := flush(e.partKey(e.parts - 1)); err != nil {
				return 0, err
			}
		}
		part = append(part, p...)
		return len(p), nil
	}), content)
	if err = cmp.Or(storeErr, err); err == nil {
		err = flush(e.key())
	}
	if err != nil {
		_ = a.remove(ctx, e) // What stays expires later.
		return e, err
	}
	e.isComplete = true
	return e, nil
}

// remove deletes the entry's own key first, so that no entry ever lacks parts.
func (a *Archive) remove(ctx context.Context, e entry) error {
	keys := []string{e.key()}
	for i := range e.parts {
		keys = append(keys, e.partKey(i))
	}
	for _, key := range keys {
		if err := a.transfer(ctx, func(ctx context.Context) error { return a.Store.Delete(ctx, key) }); err != nil {
			return err
		}
	}
	return nil
}

// reader is the content of an entry. It keeps its first error, which an engine's program would not pass on.
type reader struct {
	entry
	content io.Reader
	open    func() (io.Reader, error)

	storeErr, err error
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

func (a *Archive) read(ctx context.Context, e entry) *reader {
	r := &reader{entry: e}
	var part bytes.Buffer
	next := 0
	sealed := readerFunc(func(p []byte) (int, error) {
		for part.Len() == 0 && next <= e.parts && r.storeErr == nil {
			r.storeErr = a.transfer(ctx, func(ctx context.Context) error {
				part.Reset()
				return a.Store.Get(ctx, e.partKey(next), func(body io.Reader) error {
					_, err := part.ReadFrom(io.LimitReader(body, partBytes))
					return err
				})
			})
			next++
		}
		if r.storeErr != nil {
			return 0, r.storeErr
		}
		return part.Read(p)
	})
	r.open = func() (io.Reader, error) { return a.seal(e).Open(sealed) }
	return r
}

func (r *reader) Read(p []byte) (n int, err error) {
	if r.err != nil {
		return 0, r.err
	}
	if r.content == nil {
		r.content, err = r.open()
	}
	if err == nil {
		if n, err = r.content.Read(p); err == nil || err == io.EOF {
			return n, err
		}
	}
	r.err = r.storeErr
	if r.err == nil || errors.Is(r.err, bucket.Refusal("NoSuchKey")) {
		r.err = fmt.Errorf("%s of %s %w", r.folder, format(r.at), errDamaged)
	}
	return n, r.err
}

// drain reads the rest, because only the end proves that nothing was cut off.
func (r *reader) drain() error {
	_, err := io.Copy(io.Discard, r)
	return err
}

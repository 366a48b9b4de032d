package restic

import (
	"errors"
	"io"
	"os"
	"syscall"
)

// feed returns a pipe from which restic reads what send writes. Call finish once restic has ended.
//
// restic stores a stream that breaks off as if it were complete. So if send fails, feed calls abort and keeps the pipe
// open, and finish returns the error.
func feed(send func(io.Writer) error, abort func()) (pipe *os.File, finish func() error, err error) {
	pipe, w, err := os.Pipe()
	if err != nil {
		return nil, nil, err
	}
	enlargePipe(w)
	sent := make(chan error, 1)
	go func() {
		err := send(w)
		if err == nil || errors.Is(err, syscall.EPIPE) { // restic has its own reason for ending early.
			err = w.Close()
		} else {
			abort()
		}
		sent <- err
	}()
	return pipe, func() error {
		_ = pipe.Close()
		defer func() { _ = w.Close() }()
		return <-sent
	}, nil
}

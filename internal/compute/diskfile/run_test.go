package diskfile

import (
	"context"
	"io"
	"os"
	"testing"
	"time"
)

// virt-v2v starts qemu-nbd, which would keep the space of a deleted disk for ever.
func TestCancelingAToolEndsItsChildren(t *testing.T) {
	output, toolSide, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = output.Close() }()
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		tool := Tool{Path: "/bin/sh", Timeout: time.Minute, Memory: 1 << 30, Stdout: toolSide}
		_ = tool.Run(ctx, "-c", "(echo; sleep 20; echo the child survived) & wait")
		_ = toolSide.Close()
	}()
	_, err = output.Read(make([]byte, 1))
	cancel()
	if rest, _ := io.ReadAll(output); err != nil || len(rest) > 0 {
		t.Errorf("%s (%v)", rest, err)
	}
}

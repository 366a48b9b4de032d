//go:build linux

package guest

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/lotuscloud/hcp/internal/services/shares/nfs"
)

// errExport is the probe's result if the server answers, but not with the share.
var errExport = errors.New("the export does not work")

// probeCall is an NFS 4.0 request for the share's capacity, which goes to Ceph, though to no OSD, and leaves no state in the server.
func probeCall() []byte {
	const (
		program, compound, authSys        = 100003, 1, 1
		putRootFH, lookup, getAttr, total = 24, 15, 9, 1 << (44 - 32)
	)
	words := func(values ...uint32) (encoded []byte) {
		for _, v := range values {
			encoded = binary.BigEndian.AppendUint32(encoded, v)
		}
		return encoded
	}
	call := words(1, 0, 2, program, 4, compound)                    // ID, call, RPC version, and the procedure
	call = append(call, words(authSys, 20, 0, 0, 0, 0, 0, 0, 0)...) // root without a host name, and no verifier
	call = append(call, words(0, 0, 3, putRootFH, lookup, uint32(len(nfs.Export)))...)
	call = append(append(call, nfs.Export...), make([]byte, -len(nfs.Export)&3)...)
	call = append(call, words(getAttr, 2, 0, total)...)
	return append(words(1<<31|uint32(len(call))), call...)
}

// probe exists because Ganesha also runs if it could not open the export, and then calls every file handle stale.
func (g ganesha) probe(ctx context.Context) error {
	conn, err := g.dial(ctx, nfs.Access{IsReadOnly: true})
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	if _, err := conn.Write(probeCall()); err != nil {
		return err
	}
	var reply struct{ Length, ID, Type, Denial, Verifier, VerifierLength, Rejection, Status uint32 }
	if err := binary.Read(conn, binary.BigEndian, &reply); err != nil {
		return err
	}
	// Closing with unread bytes would reset the connection, which Ganesha logs. The length lacks its own word.
	_, _ = io.CopyN(io.Discard, conn, int64(reply.Length&^(1<<31))-int64(binary.Size(reply)-4))
	const delay = 10008
	switch {
	case reply.Status == delay:
		return errors.New("the server is busy")
	case reply.Denial|reply.Rejection|reply.Status != 0:
		return fmt.Errorf("%w: %+v", errExport, reply)
	}
	return nil
}

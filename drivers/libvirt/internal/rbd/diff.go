package rbd

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os/exec"

	"github.com/lotuscloud/hcp/drivers"
)

// Snapshots returns the size of each snapshot of an image, by name.
func (p *Pool) Snapshots(ctx context.Context, image string) (map[string]uint64, error) {
	var all []struct {
		Name string
		Size uint64
	}
	err := p.read(ctx, command{args: []string{"snap", "ls", p.spec(image)}}, &all)
	sizes := map[string]uint64{}
	for _, s := range all {
		sizes[s.Name] = s.Size
	}
	return sizes, err
}

// Parts returns the content of an image or a snapshot.
func (p *Pool) Parts(ctx context.Context, image string) drivers.DiskParts {
	return func(visit func(int64, []byte) error) error {
		return p.parse(ctx, []string{"export", p.spec(image)}, func(r io.Reader) error {
			buffer := make([]byte, partBytes)
			for offset := int64(0); ; offset += partBytes {
				n, err := io.ReadFull(r, buffer)
				if err == io.EOF {
					return nil
				} else if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) {
					return err
				}
				if err := visit(offset, buffer[:n]); err != nil || n < partBytes {
					return err
				}
			}
		})
	}
}

// Changes returns what was written to IMAGE@SNAPSHOT, or discarded, after the snapshot since. Without --whole-object, rbd
// asks the OSDs, so an invalid object map does not matter.
func (p *Pool) Changes(ctx context.Context, snapshot, since string) drivers.DiskParts {
	return func(visit func(int64, []byte) error) error {
		return p.parse(ctx, []string{"export-diff", "--from-snap", since, p.spec(snapshot)}, func(r io.Reader) error {
			return readDiff(bufio.NewReader(r), visit)
		})
	}
}

// HasExactDiffs reports whether this node's rbd is recent enough for Changes. An older one can report an object with data
// as zeros (Ceph issue 63654).
func HasExactDiffs(ctx context.Context) bool {
	out, err := exec.CommandContext(ctx, "rbd", "--version").Output()
	return err == nil && isFixed(string(out))
}

func isFixed(version string) bool {
	var major, minor, patch int
	if _, err := fmt.Sscanf(version, "ceph version %d.%d.%d", &major, &minor, &patch); err != nil {
		return false
	}
	first, isOld := map[int]int{16: 15, 17: 8, 18: 4}[major]
	return major > 18 || isOld && minor == 2 && patch >= first
}

const partBytes = 1 << 20

// parse passes the output of a transfer to read, whose reads fail if the command does.
func (p *Pool) parse(ctx context.Context, args []string, read func(io.Reader) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	content, out := io.Pipe()
	ended := make(chan error, 1)
	go func() {
		err := p.run(ctx, command{args: append(args, "-", "--no-progress"), isTransfer: true, out: out})
		_ = out.CloseWithError(err)
		ended <- err
	}()
	err := read(content)
	if err != nil {
		cancel()
	}
	_ = content.Close()
	return cmp.Or(err, <-ended)
}

// readDiff reads the format of doc/dev/rbd-diff.rst in Ceph's source.
func readDiff(r *bufio.Reader, visit func(int64, []byte) error) error {
	if line, err := r.ReadString('\n'); err != nil || line != "rbd diff v1\n" {
		return cmp.Or(err, fmt.Errorf("rbd export-diff wrote the unknown header %.20q", line))
	}
	buffer := make([]byte, partBytes)
	for {
		tag, err := r.ReadByte()
		switch {
		case err != nil:
		case tag == 'e':
			return nil
		case tag == 'f', tag == 't': // The name of a snapshot follows.
			var length uint32
			if err = binary.Read(r, binary.LittleEndian, &length); err == nil {
				_, err = r.Discard(int(length))
			}
		case tag == 's':
			_, err = r.Discard(8)
		case tag == 'w':
			err = readExtent(r, r, buffer, visit)
		case tag == 'z':
			err = readExtent(r, zeros{}, buffer, visit)
		default:
			err = fmt.Errorf("rbd export-diff wrote the unknown record %q", tag)
		}
		if err != nil {
			return err
		}
	}
}

func readExtent(r, content io.Reader, buffer []byte, visit func(int64, []byte) error) error {
	var extent struct{ Offset, Length int64 }
	err := binary.Read(r, binary.LittleEndian, &extent)
	for done := int64(0); done < extent.Length && err == nil; done += partBytes {
		part := buffer[:min(partBytes, extent.Length-done)]
		if _, err = io.ReadFull(content, part); err == nil {
			err = visit(extent.Offset+done, part)
		}
	}
	return err
}

type zeros struct{}

func (zeros) Read(p []byte) (int, error) {
	clear(p)
	return len(p), nil
}

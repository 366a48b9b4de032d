package guest

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"time"
)

// The archived log is a series of the events of MySQL's binary log, without the magic number that starts a file.
const binlogMagic = "\xfebin"

// The layout of an event, which ends with a checksum.
const (
	typeOffset, sizeOffset, headerBytes, checksumBytes = 4, 9, 19, 4
	// These are in a GTID event.
	uuidOffset, numberOffset, commitTimeOffset, gtidEventBytes = headerBytes + 1, headerBytes + 17, headerBytes + 42, headerBytes + 56
)

// The types of events that belong to no transaction, and the one that starts a transaction.
const stopEvent, rotateEvent, formatEvent, previousGTIDsEvent, gtidEvent = 3, 4, 15, 35, 33

// event is the start of one.
type event struct {
	kind byte
	size int64

	// Only a GTID event has the rest.
	uuid        serverUUID
	number      uint64
	committedAt time.Time
}

func (e event) isIn(set gtidSet) bool { return set.has(e.uuid, gtidRange{e.number, e.number}) }

func (e event) startsFile() bool { return e.kind == formatEvent || e.kind == previousGTIDsEvent }

func (e event) endsFile() bool { return e.kind == stopEvent || e.kind == rotateEvent }

// peekEvent returns io.EOF only between two events.
func peekEvent(log *bufio.Reader) (event, error) {
	start, err := log.Peek(gtidEventBytes)
	if len(start) == 0 {
		return event{}, err
	}
	if len(start) < headerBytes || start[typeOffset] == gtidEvent && len(start) < gtidEventBytes {
		return event{}, truncated(err)
	}
	e := event{kind: start[typeOffset], size: int64(binary.LittleEndian.Uint32(start[sizeOffset:]))}
	if e.size < headerBytes+checksumBytes {
		return e, fmt.Errorf("the binary log is damaged: an event has only %d bytes", e.size)
	}
	if e.kind == gtidEvent {
		e.uuid, e.number = serverUUID(start[uuidOffset:]), binary.LittleEndian.Uint64(start[numberOffset:])
		// A time has 55 bits. The next one says that this server is a replica, and that the primary's time follows.
		const mask = 1<<55 - 1
		micros := binary.LittleEndian.Uint64(start[commitTimeOffset:])
		if micros&(mask+1) != 0 {
			micros = binary.LittleEndian.Uint64(start[commitTimeOffset+6:]) >> 8
		}
		e.committedAt = time.UnixMicro(int64(micros & mask))
	}
	return e, nil
}

func truncated(err error) error {
	if errors.Is(err, io.EOF) {
		return fmt.Errorf("the binary log ends within an event: %w", io.ErrUnexpectedEOF)
	}
	return err
}

// copyEvent verifies the checksum, except that of a format event, which does not hold while its file is open.
func copyEvent(w io.Writer, log *bufio.Reader, e event) error {
	var sum uint32
	for left := e.size - checksumBytes; left > 0; {
		part, err := log.Peek(int(min(left, int64(log.Size()))))
		if err != nil {
			return truncated(err)
		}
		if _, err := w.Write(part); err != nil {
			return err
		}
		sum, left = crc32.Update(sum, crc32.IEEETable, part), left-int64(len(part))
		_, _ = log.Discard(len(part))
	}
	var stored [checksumBytes]byte
	if _, err := io.ReadFull(log, stored[:]); err != nil {
		return truncated(err)
	}
	if e.kind != formatEvent && binary.LittleEndian.Uint32(stored[:]) != sum {
		return errors.New("the binary log is damaged: an event has a wrong checksum")
	}
	_, err := w.Write(stored[:])
	return err
}

// copyTransactions copies the start of a file, and its transactions that are in to but not in from. It counts them.
func copyTransactions(w io.Writer, log *bufio.Reader, from, to gtidSet) (n uint64, _ error) {
	isWanted := false
	for {
		e, err := peekEvent(log)
		if errors.Is(err, io.EOF) {
			return n, nil
		} else if err != nil {
			return n, err
		}
		if e.kind == gtidEvent {
			isWanted = e.isIn(to) && !e.isIn(from)
			if isWanted {
				n++
			}
		}
		if e.startsFile() || isWanted && !e.endsFile() {
			err = copyEvent(w, log, e)
		} else {
			_, err = log.Discard(int(e.size))
		}
		if err != nil {
			return n, truncated(err)
		}
	}
}

package guest

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"slices"
	"strings"
	"testing"
)

const firstUUID, secondUUID = "11111111-1111-1111-1111-111111111111", "22222222-2222-2222-2222-222222222222"

func gtids(t *testing.T, text string) gtidSet {
	t.Helper()
	set, err := parseGTIDs(strings.NewReplacer("A", firstUUID, "B", secondUUID).Replace(text))
	if err != nil {
		t.Fatal(err)
	}
	return set
}

func TestGTIDSets(t *testing.T) {
	set := gtids(t, "A:1-5:7,\nB:3")
	if n := set.count(); n != 7 {
		t.Errorf("the set has %d transactions, want 7", n)
	}
	for other, want := range map[string]bool{"": true, "A:2-5:7,B:3": true, "A:5-7": false, "A:8": false, "B:2-3": false} {
		if set.includes(gtids(t, other)) != want {
			t.Errorf("includes(%q) is %t", other, !want)
		}
	}
	for _, text := range []string{"1111:1", firstUUID + ":tag:1", firstUUID + ":1-"} {
		if _, err := parseGTIDs(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func encodeEvent(kind byte, body []byte) []byte {
	e := append(make([]byte, headerBytes), body...)
	e[typeOffset] = kind
	binary.LittleEndian.PutUint32(e[sizeOffset:], uint32(len(e)+checksumBytes))
	return binary.LittleEndian.AppendUint32(e, crc32.ChecksumIEEE(e))
}

// transaction has an event that is larger than a reader's buffer.
func transaction(number uint64, commitTimes ...uint64) []byte {
	body := binary.LittleEndian.AppendUint64(append([]byte{0}, bytes.Repeat([]byte{0x11}, 16)...), number)
	body = append(body, make([]byte, 17)...)
	for _, micros := range commitTimes {
		body = append(body, binary.LittleEndian.AppendUint64(nil, micros)[:7]...)
	}
	return append(encodeEvent(gtidEvent, append(body, 1, 2, 3, 4, 5)), encodeEvent(30, make([]byte, 10000))...)
}

func reader(parts ...[]byte) *bufio.Reader {
	return bufio.NewReader(bytes.NewReader(slices.Concat(parts...)))
}

func TestOnlyTheTransactionsBetweenTwoPositionsAreCopied(t *testing.T) {
	start := slices.Concat(encodeEvent(formatEvent, nil), encodeEvent(previousGTIDsEvent, nil))
	second, third := transaction(2, 0), transaction(3, 0)
	for _, end := range [][]byte{transaction(4, 0), encodeEvent(rotateEvent, nil)} {
		var copied bytes.Buffer
		log := reader(start, transaction(1, 0), second, third, end)
		n, err := copyTransactions(&copied, log, gtids(t, "A:1"), gtids(t, "A:1-3"))
		if n != 2 || err != nil || !bytes.Equal(copied.Bytes(), slices.Concat(start, second, third)) {
			t.Errorf("it copied %d transactions in %d bytes, with the error %v", n, copied.Len(), err)
		}
	}
}

func TestADamagedLogIsNotCopied(t *testing.T) {
	whole := transaction(1, 0)
	for _, size := range []int{5, 30, 100, len(whole) - checksumBytes, len(whole) - 1} {
		if _, err := copyTransactions(io.Discard, reader(whole[:size]), nil, gtids(t, "A:1")); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("the error for the first %d bytes is %v", size, err)
		}
	}
	whole[500]++
	if _, err := copyTransactions(io.Discard, reader(whole), nil, gtids(t, "A:1")); err == nil {
		t.Error("a changed byte goes unnoticed")
	}
}

func TestACommitHasThePrimarysTime(t *testing.T) {
	const onPrimary, onReplica = 1799082229024940, 1799082299000000
	for _, times := range [][]uint64{{onPrimary}, {onReplica | 1<<55, onPrimary}} {
		if e, err := peekEvent(reader(transaction(1, times...))); err != nil || e.committedAt.UnixMicro() != onPrimary {
			t.Errorf("the time of %v is %v, with the error %v", times, e.committedAt, err)
		}
	}
}

func TestTheNewestLogStays(t *testing.T) {
	files := []row{{"File_size": "30"}, {"File_size": "30"}, {"File_size": "5"}}
	for budget, want := range map[int64]int{1: 2, 35: 1, 36: 0, 1000: 0} {
		if got := oldestWithin(files, budget); got != want {
			t.Errorf("%d bytes begin in file %d, want %d", budget, got, want)
		}
	}
}

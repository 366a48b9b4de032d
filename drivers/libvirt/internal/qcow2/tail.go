package qcow2

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// A shrink removes the end of a disk without marking that in a bitmap, even if the disk then grows to its former size.
// So the changes are complete only if the last cluster that had content and is not dirty is still where it was.

const (
	// tailExtents is so many that a guest seldom writes all of them again, which leaves no proof.
	tailExtents = 128
	// tailTables limits the work on a large disk. Each table costs a request to the host, and a trimmed disk has all its tables.
	tailTables = 128
	// entryCopied changes with the snapshots of an image.
	entryCopied = 1 << 63
	extentForm  = "%x:%x:%x"
	// noExtents is the tail of an image without content.
	noExtents Tail = "0:0:0"
)

// Tail lists the last extents of an image's own data, and the last ones that it leaves to its backing file.
// The empty string is an unknown tail, which proves nothing.
type Tail string

// extent is a row of clusters that follow each other in the file too. entry is that of the first, or 0 for the backing file.
type extent struct {
	first, count int64
	entry        uint64
}

// extents is in descending order. It has all extents of its kind in the last tables unless it has tailExtents.
type extents []extent

func (img *Image) entryIn(e extent, cluster int64) uint64 {
	if e.entry == 0 {
		return 0
	}
	return e.entry + uint64(cluster-e.first)<<img.ClusterBits
}

// prepend adds a cluster that precedes those of a list, unless that is full.
func (img *Image) prepend(list extents, cluster int64, entry uint64) extents {
	added := extent{cluster, 1, entry}
	switch last := len(list) - 1; {
	case len(list) == tailExtents:
		return list
	case last >= 0 && list[last].first == cluster+1 && list[last].entry == img.entryIn(added, cluster+1):
		added.count += list[last].count
		list = list[:last]
	}
	return append(list, added)
}

// Tail reads the end of the image.
func (img *Image) Tail() (Tail, error) {
	var own, inherited extents
	last, perTable := (img.DiskBytes()-1)>>img.ClusterBits, img.clusterBytes()/entryBytes
	for index, read := last/perTable, 0; last >= 0 && index >= 0 && read < tailTables && len(own) < tailExtents; index-- {
		at, err := img.tableOffset(uint64(index))
		if err != nil {
			return "", err
		}
		inherits := img.HasBacking() && index > last/perTable-tailTables
		if at != 0 {
			read++
		} else if !inherits {
			continue
		}
		for cluster := min(last, (index+1)*perTable-1); cluster >= index*perTable; cluster-- {
			switch entry, err := img.entry(cluster << img.ClusterBits); {
			case err != nil:
				return "", err
			case hasData(entry):
				own = img.prepend(own, cluster, entry&^entryCopied)
			case !isPresent(entry) && inherits:
				inherited = img.prepend(inherited, cluster, 0)
			}
		}
	}
	var fields []string
	for _, e := range slices.Concat(own, inherited) {
		fields = append(fields, fmt.Sprintf(extentForm, e.first, e.count, e.entry))
	}
	return cmp.Or(Tail(strings.Join(fields, " ")), noExtents), nil
}

// MayHaveShrunk reports whether the image may have lost content outside of its changes since an earlier tail.
func (img *Image) MayHaveShrunk(earlier Tail, isDirty Changes) (bool, error) {
	if earlier == "" {
		return true, nil
	}
	var own, inherited extents
	for field := range strings.FieldsSeq(string(earlier)) {
		var e extent
		switch _, err := fmt.Sscanf(field, extentForm, &e.first, &e.count, &e.entry); {
		case err != nil || e.first < 0 || e.count > (img.DiskBytes()-1)>>img.ClusterBits+1-e.first:
			return true, nil
		case e.entry == 0:
			inherited = append(inherited, e)
		default:
			own = append(own, e)
		}
	}
	// Both are needed. Where the disk grows again, QEMU writes zeros only if the backing file reaches that far.
	for _, list := range []extents{own, inherited} {
		if isKept, err := img.hasKept(list, isDirty); !isKept {
			return true, err
		}
	}
	return false, nil
}

func (img *Image) hasKept(list extents, isDirty Changes) (bool, error) {
	for _, e := range list {
		for cluster := e.first + e.count - 1; cluster >= e.first; cluster-- {
			at := Range{cluster << img.ClusterBits, img.clusterBytes()}
			if isChanged, err := isDirty(at); err != nil {
				return false, err
			} else if isChanged {
				continue
			}
			entry, err := img.entry(at.Offset)
			if e.entry == 0 && hasData(entry) { // A running QEMU had not yet stored this entry.
				continue
			}
			return err == nil && entry&^entryCopied == img.entryIn(e, cluster), err
		}
	}
	return len(list) < tailExtents, nil
}

// Changes reports whether any part of a range has changed.
type Changes func(Range) (bool, error)

// ChangesIn looks a range up in a list.
func ChangesIn(ascending []Range) Changes {
	return func(r Range) (bool, error) {
		_, isFound := slices.BinarySearchFunc(ascending, r, func(a, b Range) int {
			switch {
			case a.end() <= b.Offset:
				return -1
			case a.Offset >= b.end():
				return 1
			}
			return 0
		})
		return isFound, nil
	}
}

// HasWritten is the Changes of a copy that has only changes. Unlike Written, it reads just the tables of that range.
func (img *Image) HasWritten(r Range) (bool, error) {
	if !img.IsVersion3() {
		return false, errNoZeros
	}
	for at := r.Offset; at < min(r.end(), img.DiskBytes()); at += img.clusterBytes() {
		if entry, err := img.entry(at); err != nil || isPresent(entry) {
			return err == nil, err
		}
	}
	return false, nil
}

// hasData follows the order of locate: in a compressed cluster's entry, the zero flag is part of the offset.
func hasData(entry uint64) bool {
	return entry&entryCompressed != 0 || entry&entryZero == 0 && isPresent(entry)
}

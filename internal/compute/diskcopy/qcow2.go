package diskcopy

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math/bits"

	"github.com/lotuscloud/hcp/drivers"
)

// These describe the qcow2 images that the package writes, which have qemu-img's defaults.
const (
	clusterBits      = 16
	clusterBytes     = 1 << clusterBits
	entriesPerTable  = clusterBytes / 8
	refcountsInBlock = clusterBytes / 2
	isOnlyReference  = 1 << 63
)

func divideUp(a, b int64) int64    { return (a + b - 1) / b }
func clustersIn(bytes int64) int64 { return divideUp(bytes, clusterBytes) }

// clusterSet has a bit for each cluster of a disk, up to the end of its last L2 table.
type clusterSet []uint64

const wordsPerTable = entriesPerTable / 64

func newClusterSet(size int64) clusterSet {
	return make(clusterSet, divideUp(clustersIn(size), entriesPerTable)*wordsPerTable)
}

func (s clusterSet) add(cluster int64)      { s[cluster/64] |= 1 << (cluster % 64) }
func (s clusterSet) has(cluster int64) bool { return s[cluster/64]>>(cluster%64)&1 != 0 }

// inTable counts the clusters that an L2 table covers.
func (s clusterSet) inTable(table int64) (n int64) {
	for _, word := range s[table*wordsPerTable:][:wordsPerTable] {
		n += int64(bits.OnesCount64(word))
	}
	return n
}

// qcow2Image is the layout of an image that can be written from start to end: the header, the L1 table, the reference
// counts, the L2 tables, and the used clusters in the order of the disk. Its positions count clusters.
type qcow2Image struct {
	size      int64
	used      clusterSet
	l1Entries int64

	refcountTable, refcountBlocks, l2Tables, data, end int64
}

func newQCOW2(size int64, used clusterSet) qcow2Image {
	img := qcow2Image{size: size, used: used, l1Entries: int64(len(used) / wordsPerTable)}
	var tables, clusters int64
	for table := range img.l1Entries {
		n := used.inTable(table)
		tables, clusters = tables+min(n, 1), clusters+n
	}
	img.refcountTable = 1 + divideUp(img.l1Entries, entriesPerTable)
	for blocks := int64(1); ; blocks = divideUp(img.end, refcountsInBlock) { // The blocks also count themselves.
		img.refcountBlocks = img.refcountTable + divideUp(blocks, entriesPerTable)
		img.l2Tables = img.refcountBlocks + blocks
		img.data = img.l2Tables + tables
		img.end = img.data + clusters
		if img.end <= blocks*refcountsInBlock {
			return img
		}
	}
}

func (img qcow2Image) fileBytes() int64 { return img.end * clusterBytes }

// write fails if the disk has data in a cluster that is not used.
func (img qcow2Image) write(to io.Writer, disk drivers.DiskParts) error {
	w := &clusterWriter{Writer: bufio.NewWriterSize(to, bufferSize)}
	img.writeHeader(w)
	img.writeTables(w)
	err := disk(func(offset int64, data []byte) error {
		return eachCluster(offset, data, func(cluster int64, part []byte) error {
			if img.used.has(cluster) {
				return w.put(part)
			}
			if !isZero(part) {
				return interrupted(errors.New("the disk has data where it had none"))
			}
			return nil
		})
	})
	if err != nil {
		return err
	}
	w.endCluster()
	return w.Flush()
}

func (img qcow2Image) writeHeader(w *clusterWriter) {
	const magic, version, refcountOrder, headerBytes = 0x514649fb, 3, 4, 104
	header, _ := binary.Append(nil, binary.BigEndian, struct { // All its fields have a fixed size.
		Magic, Version             uint32
		_                          [12]byte
		ClusterBits                uint32
		Size                       int64
		_, L1Entries               uint32
		L1Offset, RefcountOffset   int64
		RefcountClusters           uint32
		_                          [36]byte
		RefcountOrder, HeaderBytes uint32
	}{
		Magic: magic, Version: version, ClusterBits: clusterBits, Size: img.size, L1Entries: uint32(img.l1Entries), L1Offset: clusterBytes,
		RefcountOffset: img.refcountTable * clusterBytes, RefcountClusters: uint32(img.refcountBlocks - img.refcountTable),
		RefcountOrder: refcountOrder, HeaderBytes: headerBytes,
	})
	_ = w.put(header)
	w.endCluster()
}

func (img qcow2Image) writeTables(w *clusterWriter) {
	next := img.l2Tables
	for table := range img.l1Entries {
		next = w.putPointer(next, img.used.inTable(table) > 0)
	}
	w.endCluster()
	for block := img.refcountBlocks; block < img.l2Tables; block++ {
		w.putEntry(uint64(block * clusterBytes))
	}
	w.endCluster()
	for one := []byte{0, 1}; w.n < img.refcountBlocks*clusterBytes+2*img.end; {
		_ = w.put(one)
	}
	w.endCluster()
	for table := range img.l1Entries {
		if img.used.inTable(table) == 0 {
			continue
		}
		for i := range int64(entriesPerTable) {
			next = w.putPointer(next, img.used.has(table*entriesPerTable+i))
		}
	}
}

// clusterWriter keeps its first error, which Flush returns.
type clusterWriter struct {
	*bufio.Writer
	n     int64
	entry [8]byte
}

func (w *clusterWriter) put(p []byte) error {
	w.n += int64(len(p))
	_, err := w.Write(p)
	return err
}

func (w *clusterWriter) putEntry(entry uint64) {
	_ = w.put(binary.BigEndian.AppendUint64(w.entry[:0], entry))
}

// putPointer writes an entry of an L1 or L2 table, and returns the cluster for the next one.
func (w *clusterWriter) putPointer(cluster int64, isUsed bool) int64 {
	if !isUsed {
		w.putEntry(0)
		return cluster
	}
	w.putEntry(isOnlyReference | uint64(cluster*clusterBytes))
	return cluster + 1
}

func (w *clusterWriter) endCluster() { _ = w.put(make([]byte, clustersIn(w.n)*clusterBytes-w.n)) }

// eachCluster splits a part of a disk at the borders of its clusters.
func eachCluster(offset int64, data []byte, visit func(cluster int64, part []byte) error) (err error) {
	for len(data) > 0 && err == nil {
		n := min(int64(len(data)), clusterBytes-offset%clusterBytes)
		err = visit(offset/clusterBytes, data[:n])
		offset, data = offset+n, data[n:]
	}
	return err
}

func isZero(p []byte) bool { return bytes.Count(p, []byte{0}) == len(p) }

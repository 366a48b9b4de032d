package diskimage

import (
	"io"
	"math/bits"
	"slices"

	"github.com/lotuscloud/hcp/drivers"
)

const (
	clusterBits  = 16
	clusterBytes = 1 << clusterBits
)

func clustersIn(bytes int64) int64 { return divideUp(bytes, clusterBytes) }

// clusterSet has a bit for each cluster of a disk, up to the end of its last qcow2 L2 table.
type clusterSet []uint64

const wordsPerTable = entriesPerTable / 64

func newClusterSet(size int64) clusterSet {
	return make(clusterSet, divideUp(clustersIn(size), entriesPerTable)*wordsPerTable)
}

func (s clusterSet) add(cluster int64)      { s[cluster/64] |= 1 << (cluster % 64) }
func (s clusterSet) has(cluster int64) bool { return s[cluster/64]>>(cluster%64)&1 != 0 }

// hasAny looks at n clusters.
func (s clusterSet) hasAny(first, n int64) bool {
	for cluster := first; cluster < first+n; cluster++ {
		if s.has(cluster) {
			return true
		}
	}
	return false
}

// inTable counts the clusters that an L2 table covers.
func (s clusterSet) inTable(table int64) (n int64) {
	for _, word := range s[table*wordsPerTable:][:wordsPerTable] {
		n += int64(bits.OnesCount64(word))
	}
	return n
}

// usedClusters reads the disk once more unless its holes are known, because the tables of an image precede its data.
func usedClusters(disk drivers.RawDisk) (clusterSet, error) {
	used := newClusterSet(disk.Size)
	if disk.Holes == nil {
		return used, eachBlock(disk.Read, clusterBytes, func(cluster int64, data []byte) error {
			if !isZero(data) {
				used.add(cluster)
			}
			return nil
		})
	}
	var at int64
	for _, hole := range append(slices.Clip(disk.Holes), drivers.DiskRange{Offset: disk.Size}) {
		for cluster := at / clusterBytes; at < hole.Offset && cluster < clustersIn(hole.Offset); cluster++ {
			used.add(cluster)
		}
		at = hole.Offset + hole.Length
	}
	return used, nil
}

// writeUsed writes the blocks of so many clusters that have a used one. It fails if any other block has data.
func (s clusterSet) writeUsed(w io.Writer, disk drivers.DiskParts, clusters int64) error {
	return eachBlock(disk, int(clusters*clusterBytes), func(index int64, block []byte) (err error) {
		if s.hasAny(index*clusters, clusters) {
			_, err = w.Write(block)
		} else if !isZero(block) {
			err = errChanged
		}
		return err
	})
}

package qcow2

import (
	"strconv"
	"strings"
)

// tailClusters is so many that a guest is unlikely to write all of them again.
const tailClusters = 64

// Tail lists the numbers of the last clusters that an image has. A minus marks those that are zeros.
// A shrink removes them without marking that in a bitmap, whereas a guest's discard leaves zeros.
type Tail string

// Tail reads the end of the image.
func (img *Image) Tail() (Tail, error) {
	var clusters []string
	for n := (img.DiskBytes() - 1) >> img.ClusterBits; n >= 0 && len(clusters) < tailClusters; n-- {
		entry, err := img.entry(n << img.ClusterBits)
		switch {
		case err != nil:
			return "", err
		case hasData(entry):
			clusters = append(clusters, strconv.FormatInt(n, 10))
		case isPresent(entry):
			clusters = append(clusters, "-"+strconv.FormatInt(n, 10))
		}
	}
	return Tail(strings.Join(clusters, " ")), nil
}

// MayHaveShrunk reports whether the image has lost its earlier tail, although it may have grown to the same size again.
func (img *Image) MayHaveShrunk(earlier Tail) (bool, error) {
	var kept, zeroed int
	for cluster := range strings.FieldsSeq(string(earlier)) {
		number, wasZeros := strings.CutPrefix(cluster, "-")
		n, err := strconv.ParseUint(number, 10, 64)
		if err != nil || n >= (img.Size+uint64(img.clusterBytes())-1)>>img.ClusterBits {
			return true, nil
		}
		entry, err := img.entry(int64(n << img.ClusterBits))
		switch {
		case err != nil || !isPresent(entry):
			return true, err
		case wasZeros:
		case hasData(entry):
			kept++
		default:
			zeroed++
		}
	}
	// When an overlay grows over data of its backing file, QEMU fills all new space with zeros, as if it was discarded.
	return img.HasBacking() && zeroed > kept, nil
}

// hasData follows the order of locate: in a compressed cluster's entry, the zero flag is part of the offset.
func hasData(entry uint64) bool {
	return entry&entryCompressed != 0 || entry&entryZero == 0 && isPresent(entry)
}

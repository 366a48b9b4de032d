package config

import (
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"strconv"
	"time"
)

// Images says what an import of an image may take.
type Images struct {
	Dir    string // empty: images in the data folder
	MaxGiB int
	// MaxUnpackedGiB limits what a compressed file or an archive expands to; 0 means MaxGiB.
	MaxUnpackedGiB int
	Patience       time.Duration
	Networks       string // comma separated; private ones that may be fetched from
}

func defaultImages() Images { return Images{MaxGiB: 256, Patience: time.Hour} }

func imageSettings() []Setting {
	return []Setting{
		{Key: "images.dir", Usage: "directory for this node's image files; default: images in the data directory",
			get: func(c *Config) string { return c.Images.Dir }, set: func(c *Config, v string) error { c.Images.Dir = v; return nil }},
		{Key: "images.max_gib", Usage: "maximum size of an uploaded or downloaded image file, in GiB", get: func(c *Config) string { return strconv.Itoa(c.Images.MaxGiB) },
			set: func(c *Config, v string) error {
				n, err := strconv.Atoi(v)
				if err != nil || n <= 0 || n > 1<<20 {
					return errors.New("expected an integer from 1 to 1048576")
				}
				c.Images.MaxGiB = n
				return nil
			}},
		{Key: "images.max_unpacked_gib", Usage: "maximum size of an image after decompression or extraction, in GiB; 0: the value of images.max_gib",
			get: func(c *Config) string { return strconv.Itoa(c.Images.MaxUnpackedGiB) },
			set: func(c *Config, v string) error {
				n, err := strconv.Atoi(v)
				if err != nil || n < 0 || n > 1<<20 {
					return errors.New("expected an integer from 0 to 1048576")
				}
				c.Images.MaxUnpackedGiB = n
				return nil
			}},
		{Key: "images.patience", Usage: "how long an image import may receive no data before it fails", get: func(c *Config) string { return c.Images.Patience.String() },
			set: func(c *Config, v string) error {
				d, err := time.ParseDuration(v)
				if err != nil || d < time.Second {
					return fmt.Errorf("expected a duration of at least 1s, such as 1h")
				}
				c.Images.Patience = d
				return nil
			}},
		{Key: "images.networks", Usage: "comma-separated private IP addresses and networks that images may be downloaded from; default: none",
			get: func(c *Config) string { return c.Images.Networks },
			set: func(c *Config, v string) error { c.Images.Networks = v; _, err := prefixes(v); return err }},
	}
}

// ImagesDir is the folder for image files.
func (c Config) ImagesDir() string {
	if c.Images.Dir != "" {
		return c.Images.Dir
	}
	return filepath.Join(c.Data, "images")
}

// Private are the private networks that image files may be fetched from.
func (i Images) Private() []netip.Prefix {
	p, _ := prefixes(i.Networks) // checked when it was set
	return p
}

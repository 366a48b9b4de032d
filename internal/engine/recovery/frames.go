package recovery

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"

	"github.com/klauspost/compress/zstd"
)

// A file is a run of frames. Each is the magic, a length, and the encryption of: a length, the compressed heads, and the
// compressed bodies with one per line. The cipher's tag is the checksum. After damage, a reader finds the next magic.
const (
	magic      = "\x00HCPREC1"
	lengthSize = 4
	// window bounds the memory of the compressor.
	window = 256 << 10
)

// codec encodes and decodes the frames of one installation.
type codec struct {
	aead    cipher.AEAD
	encoder *zstd.Encoder
	decoder *zstd.Decoder
}

func newCodec(key []byte) (c codec, _ error) {
	derived := sha256.Sum256(append([]byte("hcp recovery log\x00"), key...))
	block, err := aes.NewCipher(derived[:])
	if err != nil {
		return c, err
	}
	if c.aead, err = cipher.NewGCMWithRandomNonce(block); err != nil {
		return c, err
	}
	c.encoder, err = zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(window))
	if err != nil {
		return c, err
	}
	c.decoder, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true))
	return c, err
}

func (c codec) encode(entries []entry) []byte {
	heads := make([]head, len(entries))
	var bodies []byte
	for i, e := range entries {
		heads[i], bodies = e.head, append(append(bodies, e.body...), '\n')
	}
	text, _ := json.Marshal(heads) // Strings and numbers always encode.
	plain := c.encoder.EncodeAll(bodies, withLength(nil, c.encoder.EncodeAll(text, nil)))
	return withLength([]byte(magic), c.aead.Seal(nil, nil, plain, nil))
}

func withLength(to, data []byte) []byte {
	return append(binary.BigEndian.AppendUint32(to, uint32(len(data))), data...)
}

func cutLength(text []byte) (data, rest []byte, isWhole bool) {
	if len(text) < lengthSize || int64(binary.BigEndian.Uint32(text)) > int64(len(text)-lengthSize) {
		return nil, nil, false
	}
	end := lengthSize + int(binary.BigEndian.Uint32(text))
	return text[lengthSize:end], text[end:], true
}

// frame is an authentic one, whose bodies are still compressed.
type frame struct {
	heads  []head
	bodies []byte
}

// decode returns the intact frames of a file, and whether it has anything else.
func (c codec) decode(text []byte) (frames []frame, isDamaged bool) {
	for len(text) > 0 {
		before, after, _ := bytes.Cut(text, []byte(magic))
		f, rest, err := c.decodeOne(after)
		if err != nil {
			text, isDamaged = after, true
			continue
		}
		frames, text, isDamaged = append(frames, f), rest, isDamaged || len(before) > 0
	}
	return frames, isDamaged
}

var errMalformed = errors.New("a frame of the recovery log is malformed")

func (c codec) decodeOne(text []byte) (f frame, rest []byte, _ error) {
	sealed, rest, isWhole := cutLength(text)
	if !isWhole {
		return f, nil, errMalformed
	}
	plain, err := c.aead.Open(nil, nil, sealed, nil)
	if err != nil {
		return f, nil, err
	}
	packed, bodies, _ := cutLength(plain)
	heads, err := c.decoder.DecodeAll(packed, nil)
	if err != nil {
		return f, nil, err
	}
	f.bodies = bodies
	err = json.Unmarshal(heads, &f.heads)
	return f, rest, err
}

// entriesOf returns those entries of a frame that keep selects.
func (c codec) entriesOf(f frame, keep func(head) bool) (entries []entry, _ error) {
	var bodies [][]byte
	for i, h := range f.heads {
		if !keep(h) {
			continue
		}
		if bodies == nil {
			text, err := c.decoder.DecodeAll(f.bodies, nil)
			bodies = bytes.Split(text, []byte("\n"))
			if err != nil || len(bodies) <= len(f.heads) {
				return nil, errors.Join(errMalformed, err)
			}
		}
		entries = append(entries, entry{head: h, body: bodies[i]})
	}
	return entries, nil
}

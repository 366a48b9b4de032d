package cluster

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/text/fastjson"
	"github.com/lotuscloud/hcp/transport"
)

// gzipped is how a compressed answer begins; JSON never does.
var gzipped = []byte{0x1f, 0x8b}

// pack writes an answer so that it can be sent, or why it cannot be: whoever asks hears
// something. Only what does not fit into a message is compressed: the release before reads
// nothing but JSON.
func pack(a hcp.Answer) []byte {
	data, err := fastjson.Marshal(a)
	if err == nil && transport.CheckSize(data) != nil {
		data, err = compress(data)
	}
	if err == nil {
		err = transport.CheckSize(data)
	}
	if err != nil {
		data, _ = fastjson.Marshal(hcp.Answer{Fault: hcp.AsError(err).Wire()})
	}
	return data
}

// unpack reads what pack wrote.
func unpack(data []byte) (a hcp.Answer, err error) {
	if bytes.HasPrefix(data, gzipped) {
		r, err := gzip.NewReader(bytes.NewReader(data))
		if err != nil {
			return a, err
		}
		if data, err = io.ReadAll(r); err != nil {
			return a, err
		}
	}
	return a, fastjson.Unmarshal(data, &a)
}

func compress(data []byte) ([]byte, error) {
	var b bytes.Buffer
	w, err := gzip.NewWriterLevel(&b, gzip.BestSpeed)
	if err != nil {
		return nil, err
	}
	_, err = w.Write(data)
	err = errors.Join(err, w.Close())
	return b.Bytes(), err
}

package sqlstore

import (
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/text/fastjson"
	"github.com/lotuscloud/hcp/internal/text/packjson"
)

// render makes the body of a row.
func render(v any) (string, error) { return plainRows.render(v) }

// encoding is how rows are written. Both encodings are always read.
type encoding bool

const plainRows, compactRows encoding = false, true

func (e encoding) render(v any) (string, error) {
	b, err := fastjson.Marshal(v)
	if err != nil {
		return "", malformed("a row of the commit cannot be encoded").WithCause(err)
	}
	if _, isVM := v.(*hcp.VM); isVM {
		return e.packVM(b), nil
	}
	return e.pack(b), nil
}

func (e encoding) pack(doc []byte) string {
	if e == compactRows {
		return packjson.Pack(doc)
	}
	return string(doc)
}

// parse reads the body of a row.
func parse(body []byte, into any) error {
	body, err := packjson.Unpack(body)
	if err != nil {
		return err
	}
	return fastjson.Unmarshal(body, into)
}

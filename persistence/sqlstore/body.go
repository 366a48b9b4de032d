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

func (e encoding) render(v any) (body string, _ error) {
	err := fastjson.Encode(v, func(doc []byte) {
		if _, isVM := v.(*hcp.VM); isVM {
			body = e.packVM(doc)
		} else {
			body = e.pack(doc)
		}
	})
	if err != nil {
		return "", malformed("a row of the commit cannot be encoded").WithCause(err)
	}
	return body, nil
}

func (e encoding) pack(doc []byte) string {
	if e == compactRows {
		return packjson.Pack(doc)
	}
	return string(doc)
}

// parse reads the body of a row.
func parse(body []byte, into any) error {
	return packjson.Read(body, func(doc []byte) error { return fastjson.Unmarshal(doc, into) })
}

package eventbus

import (
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/text/fastjson"
	"github.com/lotuscloud/hcp/transport"
)

// headerSize is more than the headers of a message take.
const headerSize = 256

// message encodes an event. An oversized event loses its details, so that it neither blocks the stream nor leaves a gap.
func message(e hcp.Event, maxSize int) (m transport.StreamMessage, err error) {
	m = transport.StreamMessage{Subject: subject(e), ID: string(e.ID)}
	if m.Data, err = fastjson.Marshal(v1.CloudEventOf(e)); err != nil || len(m.Data)+headerSize <= maxSize {
		return m, err
	}
	e.Data, m.IsTruncated = hcp.EventData{}, true
	m.Data, err = fastjson.Marshal(v1.CloudEventOf(e))
	return m, err
}

// subject is lotuscloud.events.REGION.ORG.PROJECT.TYPE. Only the type has several tokens.
func subject(e hcp.Event) string {
	var region string
	if lrn := strings.SplitN(e.Subject, ":", 5); len(lrn) == 5 && lrn[0] == "lrn" {
		region = lrn[3]
	}
	tokens := append([]string{region, string(e.Org), string(e.Project)}, strings.Split(string(e.Type), ".")...)
	for i, t := range tokens {
		tokens[i] = token(t)
	}
	return transport.EventSubjectPrefix + strings.Join(tokens, ".")
}

// token replaces everything that could be a separator or a wildcard.
func token(s string) string {
	if s == "" {
		return "_"
	}
	return strings.Map(func(r rune) rune {
		if 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9' || r == '-' {
			return r
		}
		return '_'
	}, s)
}

package observability

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strconv"

	"google.golang.org/protobuf/encoding/protowire"
)

// partialSuccess is what an ExportTraceServiceResponse says about spans that the collector did not accept.
type partialSuccess struct {
	rejected int64
	message  string
}

// checkPartialSuccess returns an error if the body of a successful response reports rejected spans or a warning.
func checkPartialSuccess(contentType string, body []byte) error {
	var partial partialSuccess
	var err error
	switch {
	case len(body) == 0:
	case contentType == protobufType:
		err = partial.readProtobuf(body)
	case contentType == jsonType:
		err = partial.readJSON(body)
	}
	if err != nil {
		return fmt.Errorf("invalid response from the collector: %w", err)
	}
	if partial == (partialSuccess{}) {
		return nil
	}
	return fmt.Errorf("OTLP partial success: %s (%d spans rejected)", cmp.Or(partial.message, "empty message"), partial.rejected)
}

func (p *partialSuccess) readProtobuf(body []byte) error {
	const partialSuccessField, rejectedSpansField, errorMessageField = 1, 1, 2
	field, err := protobufField(body, partialSuccessField, protowire.BytesType)
	if err != nil {
		return err
	}
	partial, _ := protowire.ConsumeBytes(field)
	if field, err = protobufField(partial, rejectedSpansField, protowire.VarintType); err != nil {
		return err
	}
	rejected, _ := protowire.ConsumeVarint(field)
	p.rejected = int64(rejected)
	field, err = protobufField(partial, errorMessageField, protowire.BytesType)
	p.message, _ = protowire.ConsumeString(field)
	return err
}

// protobufField returns the encoded value of a field, which is well-formed. For an absent field it returns nil, which
// protowire decodes as the zero value.
func protobufField(message []byte, number protowire.Number, kind protowire.Type) (value []byte, err error) {
	for len(message) > 0 {
		gotNumber, gotKind, length := protowire.ConsumeField(message)
		if length < 0 {
			return nil, protowire.ParseError(length)
		}
		if gotNumber == number && gotKind == kind {
			_, _, tagLength := protowire.ConsumeTag(message)
			value = message[tagLength:length]
		}
		message = message[length:]
	}
	return value, nil
}

// readJSON accepts both names of each field, as the JSON mapping of protocol buffers requires.
func (p *partialSuccess) readJSON(body []byte) error {
	type fields struct {
		Rejected      json.Number `json:"rejectedSpans"`
		RejectedSnake json.Number `json:"rejected_spans"`
		Message       string      `json:"errorMessage"`
		MessageSnake  string      `json:"error_message"`
	}
	var response struct {
		Partial      fields `json:"partialSuccess"`
		PartialSnake fields `json:"partial_success"`
	}
	err := json.Unmarshal(body, &response)
	if err != nil {
		return err
	}
	partial := cmp.Or(response.Partial, response.PartialSnake)
	p.message = cmp.Or(partial.Message, partial.MessageSnake)
	p.rejected, err = strconv.ParseInt(cmp.Or(partial.Rejected, partial.RejectedSnake, "0").String(), 10, 64)
	return err
}

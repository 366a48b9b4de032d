package libvirt

import (
	"context"
	"encoding/xml"

	golibvirt "github.com/digitalocean/go-libvirt"
)

// readElement returns the metadata with a namespace in the domain's persistent definition, or nil if it has none.
func readElement[T any](ctx context.Context, p *place, namespace string) (*T, error) {
	raw, err := call(ctx, p.host, func(lv *golibvirt.Libvirt) (string, error) {
		return lv.DomainGetMetadata(p.dom, metaElement, golibvirt.OptString{namespace}, golibvirt.DomainAffectConfig)
	})
	if isCode(err, codeNoMetadata, codeOperationInvalid) { // A transient domain has no definition.
		return nil, nil
	}
	value := new(T)
	if err == nil {
		err = xml.Unmarshal([]byte(raw), value)
	}
	if err != nil {
		return nil, surelyNot(fail(err, opRead))
	}
	return value, nil
}

// writeElement removes the metadata if value is nil.
func writeElement[T any](ctx context.Context, p *place, prefix, namespace string, value *T) error {
	var element golibvirt.OptString
	if value != nil {
		raw, err := xml.Marshal(value)
		if err != nil {
			return fail(err, opChange)
		}
		element = golibvirt.OptString{string(raw)}
	}
	return fail(run(ctx, p.host, func(lv *golibvirt.Libvirt) error {
		key, uri := golibvirt.OptString{prefix}, golibvirt.OptString{namespace}
		return lv.DomainSetMetadata(p.dom, metaElement, element, key, uri, golibvirt.DomainAffectConfig)
	}), opChange)
}

package vaultapi

import (
	"cmp"
	"net/http"
	"net/url"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/engine/facade"
	"github.com/lotuscloud/hcp/internal/text/fastjson"
)

const (
	jsonType       = "application/json"
	mergePatchType = "application/merge-patch+json"
)

// call sends a request to the API with the client's token. in and out may be nil. An out of the type params is valid
// only until the next call.
func (x *exchange) call(c facade.Call, in, out any) (err error) {
	c.Token = x.token
	if in != nil {
		if c.Body, err = marshal(in); err != nil {
			return err
		}
		c.ContentType = cmp.Or(c.ContentType, jsonType)
	}
	res := x.API(c)
	x.requestID = res.RequestID
	switch {
	case res.Status >= http.StatusBadRequest:
		return refusalOf(res)
	case out == nil:
		return nil
	}
	if members, is := out.(params); is && members.split(res.Body) {
		return nil
	}
	return fastjson.Unmarshal(res.Body, out)
}

// encoded is JSON that needs no further check.
type encoded []byte

func marshal(v any) ([]byte, error) {
	if raw, is := v.(encoded); is {
		return raw, nil
	}
	return fastjson.Marshal(v)
}

func (x *exchange) get(uri string, out any) error {
	return x.call(facade.Call{Method: http.MethodGet, URI: uri}, nil, out)
}

func (x *exchange) post(uri string, in, out any) error {
	return x.call(facade.Call{Method: http.MethodPost, URI: uri}, in, out)
}

func (x *exchange) update(uri, contentType string, in object) error {
	if len(in) == 0 {
		contentType = mergePatchType // Only a merge patch may be empty.
	}
	return x.call(facade.Call{Method: http.MethodPatch, URI: uri, ContentType: contentType, IfMatch: "*"}, in, nil)
}

func (x *exchange) remove(uri string) error {
	return x.call(facade.Call{Method: http.MethodDelete, URI: uri}, nil, nil)
}

// collection is the path of the keys or the secrets that the mount stands for.
func (x *exchange) collection() string {
	plural := "/secrets"
	if x.engine == engineTransit {
		plural = "/keys"
	}
	return "/v1/projects/" + url.PathEscape(x.project) + plural
}

func (x *exchange) item(name string) string { return x.collection() + "/" + url.PathEscape(name) }

// names returns all names in the collection.
func (x *exchange) names() (names []string, _ error) {
	query := url.Values{"page_size": {"500"}}
	for {
		var page v1.Page[struct{ Name string }]
		if err := x.get(x.collection()+"?"+query.Encode(), &page); err != nil {
			return nil, err
		}
		for _, item := range page.Items {
			names = append(names, item.Name)
		}
		if page.NextPageToken == "" {
			return names, nil
		}
		query.Set("page_token", page.NextPageToken)
	}
}

// ignoreMissing is for changes that Vault accepts on a missing entry. The API also says "not found" to a caller whose role is
// limited to other resources. That caller cannot list, and so is not told that the change has succeeded.
func (x *exchange) ignoreMissing(err error) error {
	if isMissing(err) {
		return x.get(x.collection()+"?page_size=1", nil)
	}
	return err
}

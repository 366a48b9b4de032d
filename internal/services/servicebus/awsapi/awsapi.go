// Package awsapi translates the protocols of Amazon SQS and SNS, in their Query and JSON forms, into calls of HCP's API. It has no
// state and decides no permissions. Start reading at Serve; docs/reference/sqs-and-sns.md has the mapping.
package awsapi

import (
	"net/http"
	"net/url"
	"strings"

	jsonv2 "github.com/go-json-experiment/json"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/facade"
)

// The services, as the scope of a signature and an ARN name them.
const (
	sqs = "sqs"
	sns = "sns"
)

// targetHeader names the action in the JSON form. A request without it is in the Query form.
const targetHeader = "X-Amz-Target"

var namespaces = map[string]string{sqs: "http://queue.amazonaws.com/doc/2012-11-05/", sns: "http://sns.amazonaws.com/doc/2010-03-31/"}

// actions has everything that is implemented, by service and name.
var actions = map[string]map[string]action{
	sqs: {
		"CreateQueue":                  typed(createQueue),
		"GetQueueUrl":                  typed(getQueueURL),
		"ListQueues":                   typed(listQueues),
		"DeleteQueue":                  onQueue(deleteQueue),
		"PurgeQueue":                   onQueue(purgeQueue),
		"ListDeadLetterSourceQueues":   onQueue(listDeadLetterSourceQueues),
		"GetQueueAttributes":           onQueue(getQueueAttributes),
		"SetQueueAttributes":           onQueue(setQueueAttributes),
		"TagQueue":                     onQueue(tagQueue),
		"UntagQueue":                   onQueue(untagQueue),
		"ListQueueTags":                onQueue(listQueueTags),
		"SendMessage":                  onQueue(sendMessage),
		"SendMessageBatch":             onQueue(sendMessageBatch),
		"ReceiveMessage":               onQueue(receiveMessage),
		"DeleteMessage":                onQueue(deleteMessage),
		"DeleteMessageBatch":           onQueue(deleteMessageBatch),
		"ChangeMessageVisibility":      onQueue(changeMessageVisibility),
		"ChangeMessageVisibilityBatch": onQueue(changeMessageVisibilityBatch),
	},
	sns: {
		"CreateTopic":               typed(createTopic),
		"ListTopics":                typed(listTopics),
		"DeleteTopic":               onTopic(deleteTopic),
		"GetTopicAttributes":        onTopic(getTopicAttributes),
		"SetTopicAttributes":        onTopic(setTopicAttributes),
		"Publish":                   onTopic(publish),
		"PublishBatch":              onTopic(publishBatch),
		"Subscribe":                 onTopic(subscribe),
		"ListSubscriptionsByTopic":  onTopic(listSubscriptionsByTopic),
		"ListSubscriptions":         typed(listSubscriptions),
		"Unsubscribe":               typed(unsubscribe),
		"GetSubscriptionAttributes": typed(getSubscriptionAttributes),
		"SetSubscriptionAttributes": typed(setSubscriptionAttributes),
	},
}

// action returns a struct with the members of its result, or nil. It must call the API to succeed, because only the API
// verifies the signature.
type action func(*exchange) (any, error)

// typed decodes the input from either form. A parameter that In lacks is refused by name.
func typed[In any](run func(*exchange, In) (any, error)) action {
	return func(x *exchange) (any, error) {
		var in In
		if err := x.decode(&in); err != nil {
			return nil, err
		}
		return run(x, in)
	}
}

// exchange is one request of a client, with the calls of the API that serve it.
type exchange struct {
	facade.Request
	service, action string
	path            string
	form            *node // It is nil in the JSON form.
	signature       *facade.Signature
	project         hcp.ProjectID // It is that of the signing key.
	requestID       string        // It is that of the latest call.
}

// Serve is the facade.Handler of both protocols.
func Serve(r facade.Request) facade.Response {
	x := &exchange{Request: r, service: sqs}
	out, err := x.serve()
	if err != nil {
		return x.respondError(err)
	}
	return x.respond(out)
}

// TooLarge refuses a request whose body is over the API's limit. The action is known only in the JSON form.
func TooLarge(r facade.Request) facade.Response {
	x := &exchange{Request: r, service: sqs}
	if a, err := parseAuthorization(r.Header("Authorization")); err == nil {
		x.service = a.service
	}
	x.action = r.Header(targetHeader)
	return x.respondError(x.tooLarge())
}

func (x *exchange) isJSON() bool { return x.Header(targetHeader) != "" }

func (x *exchange) serve() (any, error) {
	uri, err := url.ParseRequestURI(x.URI)
	if err != nil {
		return nil, errMalformed.because("the URL is malformed; percent-encode its special characters")
	}
	query, err := url.ParseQuery(uri.RawQuery)
	if err != nil {
		return nil, errMalformed.because("the query of the URL is malformed")
	}
	x.path = uri.Path
	if err := x.readSignature(uri, query); err != nil {
		return nil, err
	}
	if err := x.readAction(uri.RawQuery); err != nil {
		return nil, err
	}
	run, exists := actions[x.service][x.action]
	if !exists {
		return nil, errInvalidAction.because("HCP does not implement the %s action %.80q", strings.ToUpper(x.service), x.action)
	}
	return run(x)
}

func (x *exchange) readAction(query string) (err error) {
	if x.Method != http.MethodPost && x.Method != http.MethodGet {
		return errInvalidAction.because("the method must be POST or GET")
	}
	if x.isJSON() {
		_, x.action, _ = strings.Cut(x.Header(targetHeader), ".")
		return nil
	}
	if x.form, err = parseForm(query + "&" + string(x.Body)); err != nil {
		return err
	}
	x.form.take("Version")
	if x.action = x.form.take("Action"); x.action == "" {
		return errMissingAction.because("the request has neither the parameter Action nor the header %s", targetHeader)
	}
	return nil
}

func (x *exchange) respond(out any) facade.Response {
	if !x.isJSON() {
		var w xmlWriter
		w.root(x.action+"Response", namespaces[x.service], func() {
			if out != nil {
				w.encode(x.action+"Result", out)
			}
			w.element("ResponseMetadata", func() { w.encode("RequestId", x.requestID) })
		})
		return x.response(http.StatusOK, w.Bytes())
	}
	if out == nil {
		out = struct{}{}
	}
	body, err := jsonv2.Marshal(out)
	if err != nil {
		return x.respondError(err)
	}
	return x.response(http.StatusOK, body)
}

func (x *exchange) response(status int, body []byte) facade.Response {
	res := facade.Response{
		Status:      status,
		Body:        body,
		RequestID:   x.requestID,
		ContentType: "text/xml",
		Header:      map[string]string{"X-Amzn-Requestid": x.requestID},
	}
	if x.isJSON() {
		res.ContentType = "application/x-amz-json-1.0"
	}
	return res
}

package rgw

import (
	"encoding/binary"
	"encoding/json"
	"strings"

	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
)

// The actions that keys have. A read-only key has only the first two sets. The bucket's owner needs none of the objectActions.
const (
	bucketReads = "ListBucket ListBucketVersions ListBucketMultipartUploads GetBucketLocation GetBucketVersioning GetBucketAcl " +
		"GetLifecycleConfiguration GetBucketCORS"
	objectReads = "GetObjectVersion GetObjectAcl GetObjectVersionAcl GetObjectTagging GetObjectVersionTagging"

	bucketActions = "ListBucket ListBucketVersions ListBucketMultipartUploads GetBucketLocation GetBucketVersioning GetBucketAcl " +
		"GetLifecycleConfiguration PutLifecycleConfiguration GetBucketCORS PutBucketCORS " +
		"PutObject DeleteObject DeleteObjectVersion AbortMultipartUpload"
	objectActions = "GetObjectVersion GetObjectAcl GetObjectVersionAcl PutObjectAcl PutObjectVersionAcl ListMultipartUploadParts " +
		"GetObjectTagging GetObjectVersionTagging PutObjectTagging PutObjectVersionTagging DeleteObjectTagging DeleteObjectVersionTagging"

	allActions = bucketActions + " GetObject " + objectActions
)

const everyone = "*"

type statement struct {
	Effect       string
	Principal    any `json:",omitempty"` // everyone, or the result of principals
	NotPrincipal any `json:",omitempty"`
	Action       []string
	Resource     []string                     `json:",omitempty"`
	NotResource  []string                     `json:",omitempty"`
	Condition    map[string]map[string]string `json:",omitempty"`
}

// newStatement applies to everyone.
func newStatement(effect, actions string, buckets ...string) statement {
	s := statement{Effect: effect, Principal: everyone}
	for action := range strings.FieldsSeq(actions) {
		s.Action = append(s.Action, "s3:"+action)
	}
	for _, name := range buckets {
		s.Resource = append(s.Resource, "arn:aws:s3:::"+name, "arn:aws:s3:::"+name+"/*")
	}
	return s
}

// ifUser limits a statement to those whose user name passes a test against a pattern.
func (s statement) ifUser(test, pattern string) statement {
	s.Condition = map[string]map[string]string{test: {"aws:username": pattern}}
	return s
}

func principals(users []string) any {
	arns := make([]string, len(users))
	for i, uid := range users {
		arns[i] = "arn:aws:iam:::user/" + uid
	}
	return map[string][]string{"AWS": arns}
}

func policyOf(statements ...statement) []byte {
	policy, _ := json.Marshal(map[string]any{"Version": "2012-10-17", "Statement": statements}) // Strings always encode.
	return policy
}

// policy admits the project's full keys by a pattern, which covers those that a restored store does not know. It names
// the scoped keys one by one. It denies the objectActions to all others, because whoever uploads an object chooses its
// ACL, which could otherwise publish it.
func (g *gateway) policy(b objectstore.Bucket) []byte {
	var full, writers, readers []string
	for _, k := range b.Keys {
		switch uid := g.userOf(k); {
		case k.IsReadOnly:
			readers = append(readers, uid)
		case k.IsScoped():
			writers = append(writers, uid)
		default:
			full = append(full, uid)
		}
	}
	pattern := g.usersOf(b.Project) + "*"
	statements := []statement{newStatement("Allow", allActions, b.Name).ifUser("StringLike", pattern)}
	allow := func(users []string, actions string) {
		if len(users) > 0 {
			s := newStatement("Allow", actions, b.Name)
			s.Principal = principals(users)
			statements = append(statements, s)
		}
	}
	allow(full, "PutObject") // For a presigned POST, the gateway does not know aws:username.
	allow(writers, allActions)
	allow(readers, bucketReads+" GetObject "+objectReads)

	denied := "GetObject " + objectActions
	if b.IsPublic {
		denied = objectActions
	}
	deny := newStatement("Deny", denied, b.Name).ifUser("StringNotLike", pattern)
	if scoped := append(writers, readers...); len(scoped) > 0 {
		deny.Principal, deny.NotPrincipal = nil, principals(scoped)
	}
	statements = append(statements, deny)
	if b.IsPublic {
		statements = append(statements, newStatement("Allow", "GetObject", b.Name))
	}
	return policyOf(statements...)
}

// closedPolicy admits no tenant.
func closedPolicy(bucket string) []byte {
	return policyOf(newStatement("Deny", "PutObject GetObject "+objectActions, bucket))
}

// userPolicy says which buckets a key can copy parts from, or is nil if it can copy none. For UploadPartCopy, Ceph 16
// ignores the source's bucket policy. It consults only the object's ACL and those statements of the user's policy that
// have a principal.
func userPolicy(buckets []string, isScoped bool) []byte {
	if len(buckets) == 0 {
		return nil
	}
	allow := newStatement("Allow", "GetObject GetObjectVersion", buckets...)
	if !isScoped {
		return policyOf(allow)
	}
	deny := allow
	deny.Effect, deny.Resource, deny.NotResource = "Deny", nil, allow.Resource
	return policyOf(deny, allow)
}

// userPolicyAttribute holds a user's inline policies. Setting it with the user needs no further capability or request.
const userPolicyAttribute = "user.rgw.user-policy"

// encodePolicy returns a map with one policy in Ceph's encoding, which puts a 32-bit length before a map and a string.
func encodePolicy(policy []byte) []byte {
	encoded := binary.LittleEndian.AppendUint32(nil, 1)
	for _, text := range [][]byte{[]byte("hcp"), policy} {
		encoded = append(binary.LittleEndian.AppendUint32(encoded, uint32(len(text))), text...)
	}
	return encoded
}

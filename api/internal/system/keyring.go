package system

import (
	"net/http"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

func keyRoutes() []rest.Route {
	rotate := rest.OpsRoute("ops.system.rotate_key", "POST", "/system/rotate-key", auth.SystemKey, "system rotate-key",
		"Rotate the master encryption key", v1.RotateKey{}, v1.KeyRotated{}, rotateKey)
	rotate.Status = 200
	data := rest.OpsRoute("ops.system.rotate_data_keys", "POST", "/system/data-keys", auth.SystemKey, "system rotate-data-keys",
		"Rotate the data encryption keys", v1.RotateDataKeys{}, v1.DataKeys{}, rotateDataKeys)
	data.Status = 202
	return []rest.Route{rotate, data, rest.OpsRoute("ops.system.data_keys", "GET", "/system/data-keys", auth.SystemRead, "system data-keys",
		"Show the progress of a data key rotation", nil, v1.DataKeys{}, dataKeys)}
}

func errNoKeyring() error {
	return hcp.Errorf(hcp.CodeFeatureNotSupported, "no_keyring", "this node's master key cannot be rotated while it is running")
}

func dataKeys(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	if s.Keyring == nil {
		return rest.Answer{}, errNoKeyring()
	}
	move, err := s.Keyring.DataKeys(c.Ctx)
	if err != nil {
		return rest.Answer{}, err
	}
	out, err := dataKeysView(s, c, move)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.OK(out)
}

func dataKeysView(s *rest.Server, c *rest.Call, move persistence.KeyMove) (v1.DataKeys, error) {
	members, err := s.Store.ListMembers(c.Ctx)
	if err != nil {
		return v1.DataKeys{}, err
	}
	out := v1.DataKeys{Key: move.Key, Phase: v1.DataKeysSteady, Waiting: move.Waits(members), Resealed: move.Resealed, HeldBy: move.HeldBy}
	if out.Waiting == nil {
		out.Waiting = []string{}
	}
	if !move.Since.IsZero() {
		out.Since = &move.Since
	}
	switch move.Phase {
	case persistence.KeysSpread:
		out.Phase = v1.DataKeysSpreading
	case persistence.KeysReseal:
		out.Phase = v1.DataKeysResealing
	}
	return out, nil
}

// rotateDataKeys only begins: the nodes do the work, whatever becomes of this one.
func rotateDataKeys(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.RotateDataKeys
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	if err := c.Because(&in.Reason); err != nil {
		return rest.Answer{}, err
	}
	if s.Keyring == nil {
		return rest.Answer{}, errNoKeyring()
	}
	if err := s.MarkCall(c); err != nil {
		return rest.Answer{}, err
	}
	move, err := s.Keyring.ChangeDataKeys(c.Ctx, c.Now())
	if err != nil {
		return rest.Answer{}, err
	}
	out, err := dataKeysView(s, c, move)
	if err != nil {
		return rest.Answer{}, err
	}
	return s.Commit(c, rest.Change{
		Event:   hcp.EventResourceUpdated,
		Subject: hcp.LRNOf("system", "data-keys"),
		Status:  http.StatusAccepted,
		Body:    out,
	})
}

// rotateKey needs no pause: secrets stay sealed with the data keys, which are wrapped anew.
func rotateKey(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.RotateKey
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	if err := c.Because(&in.Reason); err != nil {
		return rest.Answer{}, err
	}
	if s.Keyring == nil {
		return rest.Answer{}, errNoKeyring()
	}
	if err := s.MarkCall(c); err != nil {
		return rest.Answer{}, err
	}
	work := s.Keyring.Rotate
	if in.Forget {
		work = s.Keyring.Forget
	}
	id, err := work(c.Ctx)
	if err != nil {
		return rest.Answer{}, err
	}
	return s.Commit(c, rest.Change{
		Event:   hcp.EventResourceUpdated,
		Subject: hcp.LRNOf("system", "key"),
		Status:  http.StatusOK,
		Body:    v1.KeyRotated{Key: id},
	})
}

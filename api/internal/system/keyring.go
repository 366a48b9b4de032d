package api

import (
	"net/http"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

func keyRoutes() []Route {
	rotate := opsRoute("ops.system.rotate_key", "POST", "/system/rotate-key", auth.SystemKey, "system rotate-key",
		"Rotate the master encryption key", v1.RotateKey{}, v1.KeyRotated{}, (*Server).rotateKey)
	rotate.Status = 200
	data := opsRoute("ops.system.rotate_data_keys", "POST", "/system/data-keys", auth.SystemKey, "system rotate-data-keys",
		"Rotate the data encryption keys", v1.RotateDataKeys{}, v1.DataKeys{}, (*Server).rotateDataKeys)
	data.Status = 202
	return []Route{rotate, data, opsRoute("ops.system.data_keys", "GET", "/system/data-keys", auth.SystemRead, "system data-keys",
		"Show the progress of a data key rotation", nil, v1.DataKeys{}, (*Server).dataKeys)}
}

func errNoKeyring() error {
	return hcp.Errorf(hcp.CodeFeatureNotSupported, "no_keyring", "this node's master key cannot be rotated while it is running")
}

func (s *Server) dataKeys(c *call) (answer, error) {
	if s.Keyring == nil {
		return answer{}, errNoKeyring()
	}
	move, err := s.Keyring.DataKeys(c.ctx)
	if err != nil {
		return answer{}, err
	}
	out, err := s.dataKeysView(c, move)
	if err != nil {
		return answer{}, err
	}
	return ok(out)
}

func (s *Server) dataKeysView(c *call, move persistence.KeyMove) (v1.DataKeys, error) {
	members, err := s.Store.ListMembers(c.ctx)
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
func (s *Server) rotateDataKeys(c *call) (answer, error) {
	var in v1.RotateDataKeys
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	if err := c.because(&in.Reason); err != nil {
		return answer{}, err
	}
	if s.Keyring == nil {
		return answer{}, errNoKeyring()
	}
	if err := s.markCall(c); err != nil {
		return answer{}, err
	}
	move, err := s.Keyring.ChangeDataKeys(c.ctx, c.now())
	if err != nil {
		return answer{}, err
	}
	out, err := s.dataKeysView(c, move)
	if err != nil {
		return answer{}, err
	}
	return s.commit(c, change{event: hcp.EventResourceUpdated, subject: hcp.LRNOf("system", "data-keys"), status: http.StatusAccepted, body: out})
}

// rotateKey needs no pause: secrets stay sealed with the data keys, which are wrapped anew.
func (s *Server) rotateKey(c *call) (answer, error) {
	var in v1.RotateKey
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	if err := c.because(&in.Reason); err != nil {
		return answer{}, err
	}
	if s.Keyring == nil {
		return answer{}, errNoKeyring()
	}
	if err := s.markCall(c); err != nil {
		return answer{}, err
	}
	work := s.Keyring.Rotate
	if in.Forget {
		work = s.Keyring.Forget
	}
	id, err := work(c.ctx)
	if err != nil {
		return answer{}, err
	}
	return s.commit(c, change{event: hcp.EventResourceUpdated, subject: hcp.LRNOf("system", "key"), status: http.StatusOK, body: v1.KeyRotated{Key: id}})
}

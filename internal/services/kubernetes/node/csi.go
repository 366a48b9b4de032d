package node

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	registration "k8s.io/kubelet/pkg/apis/pluginregistration/v1"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
)

// plugin is the node's part of the CSI driver. Its only client is the kubelet, and all of its state is in the mount table.
type plugin struct {
	csi.UnimplementedNodeServer
	registration.UnimplementedRegistrationServer
	node string
	busy sync.Map // by volume ID

	isRegistered atomic.Bool
	listener     atomic.Pointer[net.UnixListener]
}

// pluginSocket is where the kubelet looks for plugins.
const pluginSocket = "/var/lib/kubelet/plugins_registry/" + k8s.Driver + ".sock"

// serve makes a new socket whenever the last one is closed.
func (p *plugin) serve(socket string, pause func()) error {
	if err := os.MkdirAll(filepath.Dir(socket), 0o750); err != nil {
		return err
	}
	server := grpc.NewServer(grpc.UnaryInterceptor(p.oneAtATime))
	csi.RegisterNodeServer(server, p)
	registration.RegisterRegistrationServer(server, p)
	for ; ; pause() {
		_ = os.Remove(socket)
		listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: socket})
		if err != nil {
			return err
		}
		p.listener.Store(listener)
		if err := server.Serve(listener); !errors.Is(err, net.ErrClosed) {
			return err
		}
	}
}

func (p *plugin) checkRegistered() error {
	if !p.isRegistered.Load() {
		return errors.New("the kubelet has not registered the volume plugin")
	}
	return nil
}

// oneAtATime lets a change to a volume finish after the kubelet has stopped waiting, and holds back the next one until then.
func (p *plugin) oneAtATime(ctx context.Context, request any, call *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	volume, hasVolume := request.(interface{ GetVolumeId() string })
	if !hasVolume || call.FullMethod == csi.Node_NodeGetVolumeStats_FullMethodName {
		return handle(ctx, request)
	}
	if _, isBusy := p.busy.LoadOrStore(volume.GetVolumeId(), true); isBusy {
		return nil, status.Error(codes.Aborted, "another operation on the volume is in progress")
	}
	defer p.busy.Delete(volume.GetVolumeId())
	return handle(context.WithoutCancel(ctx), request)
}

func (*plugin) GetInfo(context.Context, *registration.InfoRequest) (*registration.PluginInfo, error) {
	return &registration.PluginInfo{Type: registration.CSIPlugin, Name: k8s.Driver, SupportedVersions: []string{"1.0.0"}}, nil
}

// NotifyRegistrationStatus closes the socket after a failure, because the kubelet tries each socket only once.
func (p *plugin) NotifyRegistrationStatus(
	_ context.Context, result *registration.RegistrationStatus,
) (*registration.RegistrationStatusResponse, error) {
	p.isRegistered.Store(result.GetPluginRegistered())
	if !result.GetPluginRegistered() {
		_ = p.listener.Load().Close() // It may be closed already.
	}
	return &registration.RegistrationStatusResponse{}, nil
}

func (p *plugin) NodeGetInfo(context.Context, *csi.NodeGetInfoRequest) (*csi.NodeGetInfoResponse, error) {
	return &csi.NodeGetInfoResponse{NodeId: p.node, MaxVolumesPerNode: hcp.MaxVolumes}, nil
}

func (*plugin) NodeGetCapabilities(context.Context, *csi.NodeGetCapabilitiesRequest) (*csi.NodeGetCapabilitiesResponse, error) {
	var response csi.NodeGetCapabilitiesResponse
	for _, rpc := range []csi.NodeServiceCapability_RPC_Type{
		csi.NodeServiceCapability_RPC_STAGE_UNSTAGE_VOLUME,
		csi.NodeServiceCapability_RPC_EXPAND_VOLUME,
		csi.NodeServiceCapability_RPC_GET_VOLUME_STATS,
	} {
		response.Capabilities = append(response.Capabilities, &csi.NodeServiceCapability{
			Type: &csi.NodeServiceCapability_Rpc{Rpc: &csi.NodeServiceCapability_RPC{Type: rpc}},
		})
	}
	return &response, nil
}

package node

import (
	"path/filepath"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"
	registration "k8s.io/kubelet/pkg/apis/pluginregistration/v1"
)

func TestAFailedRegistrationGetsANewSocket(t *testing.T) {
	p, socket, closed := &plugin{}, filepath.Join(t.TempDir(), "s"), make(chan struct{})
	go func() { _ = p.serve(socket, func() { close(closed) }) }()
	for _, succeeds := range []bool{false, true} {
		conn, err := grpc.NewClient("unix://"+socket, grpc.WithTransportCredentials(insecure.NewCredentials()),
			grpc.WithConnectParams(grpc.ConnectParams{Backoff: backoff.Config{}, MinConnectTimeout: probeTimeout}))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		result := &registration.RegistrationStatus{PluginRegistered: succeeds}
		_, err = registration.NewRegistrationClient(conn).NotifyRegistrationStatus(t.Context(), result, grpc.WaitForReady(true))
		if err != nil || (p.checkRegistered() == nil) != succeeds {
			t.Fatalf("after %v: %v, %v", result, err, p.checkRegistered())
		}
		<-closed
	}
}

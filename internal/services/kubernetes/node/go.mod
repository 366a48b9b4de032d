module github.com/lotuscloud/hcp/internal/services/kubernetes/node

go 1.26.0

require (
	github.com/container-storage-interface/spec v1.12.0
	github.com/lotuscloud/hcp v0.0.0
	golang.org/x/sys v0.50.0
	google.golang.org/grpc v1.85.0
	k8s.io/kubelet v0.34.3
)

require (
	github.com/rogpeppe/go-internal v1.16.0 // indirect
	go.yaml.in/yaml/v4 v4.0.0 // indirect
	golang.org/x/net v0.62.0 // indirect
	golang.org/x/text v0.44.0 // indirect
	google.golang.org/genproto/googleapis/rpc v0.0.0-20261110000943-09e21b237f2c // indirect
	google.golang.org/protobuf v1.36.12 // indirect
)

replace github.com/lotuscloud/hcp => ../../../..

// Package enginetest tests the guests of managed Kubernetes on the image's real programs, without hcpd. It has only tests,
// which need root. Start reading at cluster_test.go, and at keep_test.go for experiments.
package enginetest

// Package iac tests the packaged Terraform provider and Ansible collection with real OpenTofu and real ansible-core,
// outside the checkout, against hcpd --dev. Start reading at workspace_test.go.
package iac

// Package keyvault tests the key vault in a real hcpd, with Vault's own clients and beside Vault's development server.
// Start reading at startListener.
package keyvault

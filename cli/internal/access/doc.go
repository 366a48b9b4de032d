// Package access has the commands for organizations, projects, quotas, users, groups, service accounts, roles and
// policies.
package access

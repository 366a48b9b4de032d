package api

import (
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// accessRoutes are about who calls. All of them work in observe mode: that is when
// somebody may have to be let in, or shut out.
func accessRoutes(roles auth.RoleSet) []Route {
	asked := func(actions []auth.Action) []Param {
		return []Param{{Name: "action", Type: "string", Multi: true, Enum: words(actions), Doc: "Actions to check. Defaults to all actions"}}
	}
	tests := opsRoute("ops.permissions.test", "GET", "/test-permissions", auth.OpsPermissionTest, "auth can-i", "Check the caller's operator permissions", nil, v1.Permissions{}, (*Server).testPermissions)
	tests.Query = asked(auth.OpsActions())
	users := opsRoute("ops.users.list", "GET", "/users", auth.UserRead, "user list", "List the users that HCP has a record of", nil, v1.Page[v1.User]{}, (*Server).listUsers)
	users.Query = pageParams()
	routes := []Route{
		{ID: "identity_providers.list", Method: "GET", Path: "/v1/identity-providers", Action: auth.Public, CLI: "login", Summary: "List identity providers",
			Answer: v1.Page[v1.IdentityProvider]{}, handle: (*Server).listProviders},
		{ID: "token.issue", Method: "POST", Path: "/v1/token", Action: auth.TokenIssue, Audit: AuditOwn, CLI: "login", Summary: "Exchange an access key for a short-lived token",
			Body: v1.ExchangeKey{}, Answer: v1.Token{}, Status: 201, handle: (*Server).issueToken},
		{ID: "sign_out", Method: "POST", Path: "/v1/sign-out", Action: auth.SignOut, Audit: AuditOwn, CLI: "logout", Summary: "Log out by revoking the current token",
			handle: (*Server).signOut},
		{ID: "permissions.test", Method: "GET", Path: tenantPath + "/test-permissions", Action: auth.PermissionTest, Scope: hcp.ScopeTenant, CLI: "auth can-i",
			Summary: "Check the caller's permissions in the project", Query: asked(roles.Actions(hcp.ScopeTenant)), Answer: v1.Permissions{}, handle: (*Server).testPermissions},
		tests, users,
		opsRoute("ops.users.update", "POST", "/users", auth.UserWrite, "user update", "Disable, enable or log out a user", v1.UpdateUser{}, v1.User{}, (*Server).updateUser),
		opsRoute("ops.users.get", "GET", "/users/{user}", auth.UserRead, "user get", "Show a user's record by subject or ID", nil, v1.User{}, (*Server).getUser),
		opsRoute("ops.groups.list", "GET", "/groups", auth.UserRead, "group list", "List groups with their members", nil, v1.Page[hcp.Group]{}, (*Server).listGroups),
		opsRoute("ops.groups.put", "PUT", "/groups/{group}", auth.GroupWrite, "group set", "Create a group or replace its members", v1.PutGroup{}, hcp.Group{}, (*Server).putGroup),
		opsRoute("ops.groups.get", "GET", "/groups/{group}", auth.UserRead, "group get", "Show a group with its members", nil, hcp.Group{}, (*Server).getGroup),
		opsRoute("ops.groups.delete", "DELETE", "/groups/{group}", auth.GroupWrite, "group delete", "Delete a group and its role bindings", nil, nil, (*Server).deleteGroup),
		opsRoute("ops.roles.put", "PUT", "/roles/{role}", auth.RoleWrite, "role set", "Create a custom role or replace its actions", v1.PutRole{}, v1.Role{}, (*Server).putRole),
		opsRoute("ops.roles.get", "GET", "/roles/{role}", auth.RoleRead, "role get", "Show a role", nil, v1.Role{}, (*Server).getRole),
		opsRoute("ops.roles.delete", "DELETE", "/roles/{role}", auth.RoleWrite, "role delete", "Delete a role that has no bindings", nil, nil, (*Server).deleteRole),
		opsRoute("ops.service_accounts.list", "GET", "/service-accounts", auth.UserRead, "service-account list", "List service accounts with their keys", nil, v1.Page[v1.ServiceAccount]{}, (*Server).listAccounts),
		opsRoute("ops.service_accounts.create", "POST", "/service-accounts", auth.AccountWrite, "service-account create", "Create a service account", v1.CreateServiceAccount{}, v1.ServiceAccount{}, (*Server).createAccount),
		opsRoute("ops.service_accounts.get", "GET", "/service-accounts/{account}", auth.UserRead, "service-account get", "Show a service account with its keys", nil, v1.ServiceAccount{}, (*Server).getAccount),
		opsRoute("ops.access_keys.create", "POST", "/service-accounts/{account}/keys", auth.AccountWrite, "service-account create-key", "Create an access key; its secret is shown only once", v1.CreateKey{}, v1.AccessKey{}, (*Server).createKey),
		opsRoute("ops.access_keys.get", "GET", "/service-accounts/{account}/keys/{key}", auth.UserRead, "service-account get-key", "Show an access key without its secret", nil, v1.AccessKey{}, (*Server).getAccessKey),
		opsRoute("ops.access_keys.delete", "DELETE", "/service-accounts/{account}/keys/{key}", auth.AccountWrite, "service-account delete-key", "Revoke an access key and the tokens issued for it", nil, nil, (*Server).deleteKey),
		opsRoute("ops.service_accounts.delete", "DELETE", "/service-accounts/{account}", auth.AccountWrite, "service-account delete", "Delete a service account, its keys and role bindings", nil, nil, (*Server).deleteAccount),
		opsRoute("ops.break_glass.open", "POST", "/break-glass", auth.GlassBreak, "break-glass open", "Activate the caller's break-glass role for a limited time", v1.OpenGlass{}, hcp.BreakGlass{}, (*Server).breakGlass),
		opsRoute("ops.break_glass.close", "DELETE", "/break-glass", auth.GlassBreak, "break-glass close", "End break-glass access", nil, nil, (*Server).closeGlass),
	}
	for i := range routes {
		routes[i].Observing = routes[i].Mutates()
		if routes[i].ID == "ops.users.update" {
			routes[i].Status = 200
		}
		routes[i].BodyOptional = routes[i].ID == "ops.access_keys.create"
	}
	return routes
}

package access

import (
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
)

// accessRoutes are about who calls. All of them work in observe mode: that is when
// somebody may have to be let in, or shut out.
func accessRoutes(roles auth.RoleSet) []rest.Route {
	asked := func(actions []auth.Action) []rest.Param {
		return []rest.Param{{
			Name:  "action",
			Type:  "string",
			Multi: true,
			Enum:  rest.Words(actions),
			Doc:   "Actions to check. Defaults to all actions",
		}}
	}
	tests := rest.OpsRoute("ops.permissions.test", "GET", "/test-permissions", auth.OpsPermissionTest, "auth can-i",
		"Check the caller's operator permissions", nil, v1.Permissions{}, testPermissions)
	tests.Query = asked(roles.Actions(hcp.ScopeOps))
	users := rest.OpsRoute("ops.users.list", "GET", "/users", auth.UserRead, "user list", "List the users that HCP has a record of", nil,
		v1.Page[v1.User]{}, listUsers)
	users.Query = rest.PageParams()
	routes := []rest.Route{
		{
			ID:      "identity_providers.list",
			Method:  "GET",
			Path:    "/v1/identity-providers",
			Action:  auth.Public,
			CLI:     "login",
			Summary: "List identity providers",
			Answer:  v1.Page[v1.IdentityProvider]{},
			Handle:  listProviders,
		},
		{
			ID:      "token.issue",
			Method:  "POST",
			Path:    "/v1/token",
			Action:  auth.TokenIssue,
			Audit:   rest.AuditOwn,
			CLI:     "login",
			Summary: "Exchange an access key for a short-lived token",
			Body:    v1.ExchangeKey{},
			Answer:  v1.Token{},
			Status:  201,
			Handle:  issueToken,
		},
		{
			ID:      "sign_out",
			Method:  "POST",
			Path:    "/v1/sign-out",
			Action:  auth.SignOut,
			Audit:   rest.AuditOwn,
			CLI:     "logout",
			Summary: "Log out by revoking the current token",
			Handle:  signOut,
		},
		{
			ID:      "permissions.test",
			Method:  "GET",
			Path:    rest.TenantPath + "/test-permissions",
			Action:  auth.PermissionTest,
			Scope:   hcp.ScopeTenant,
			CLI:     "auth can-i",
			Summary: "Check the caller's permissions in the project",
			Query:   asked(roles.Actions(hcp.ScopeTenant)),
			Answer:  v1.Permissions{},
			Handle:  testPermissions,
		},
		tests, users,
		rest.OpsRoute("ops.users.update", "POST", "/users", auth.UserWrite, "user update", "Disable, enable or log out a user",
			v1.UpdateUser{}, v1.User{}, updateUser),
		rest.OpsRoute("ops.users.get", "GET", "/users/{user}", auth.UserRead, "user get", "Show a user's record by subject or ID",
			nil, v1.User{}, getUser),
		rest.OpsRoute("ops.groups.list", "GET", "/groups", auth.UserRead, "group list", "List groups with their members", nil,
			v1.Page[hcp.Group]{}, listGroups),
		rest.OpsRoute("ops.groups.put", "PUT", "/groups/{group}", auth.GroupWrite, "group set", "Create a group or replace its members",
			v1.PutGroup{}, hcp.Group{}, putGroup),
		rest.OpsRoute("ops.groups.get", "GET", "/groups/{group}", auth.UserRead, "group get", "Show a group with its members",
			nil, hcp.Group{}, getGroup),
		rest.OpsRoute("ops.groups.delete", "DELETE", "/groups/{group}", auth.GroupWrite, "group delete",
			"Delete a group and its role bindings", nil, nil, deleteGroup),
		rest.OpsRoute("ops.roles.put", "PUT", "/roles/{role}", auth.RoleWrite, "role set", "Create a custom role or replace its actions",
			v1.PutRole{}, v1.Role{}, putRole),
		rest.OpsRoute("ops.roles.get", "GET", "/roles/{role}", auth.RoleRead, "role get", "Show a role", nil, v1.Role{}, getRole),
		rest.OpsRoute("ops.roles.delete", "DELETE", "/roles/{role}", auth.RoleWrite, "role delete", "Delete a role that has no bindings", nil,
			nil, deleteRole),
		rest.OpsRoute("ops.service_accounts.list", "GET", "/service-accounts", auth.UserRead, "service-account list",
			"List service accounts with their keys", nil, v1.Page[v1.ServiceAccount]{}, listAccounts),
		rest.OpsRoute("ops.service_accounts.create", "POST", "/service-accounts", auth.AccountWrite, "service-account create",
			"Create a service account", v1.CreateServiceAccount{}, v1.ServiceAccount{}, createAccount),
		rest.OpsRoute("ops.service_accounts.get", "GET", "/service-accounts/{account}", auth.UserRead, "service-account get",
			"Show a service account with its keys", nil, v1.ServiceAccount{}, getAccount),
		rest.OpsRoute("ops.access_keys.create", "POST", "/service-accounts/{account}/keys", auth.AccountWrite, "service-account create-key",
			"Create an access key; its secret is shown only once", v1.CreateKey{}, v1.AccessKey{}, createKey),
		rest.OpsRoute("ops.access_keys.get", "GET", "/service-accounts/{account}/keys/{key}", auth.UserRead, "service-account get-key",
			"Show an access key without its secret", nil, v1.AccessKey{}, getAccessKey),
		rest.OpsRoute("ops.access_keys.delete", "DELETE", "/service-accounts/{account}/keys/{key}", auth.AccountWrite,
			"service-account delete-key", "Revoke an access key and the tokens issued for it", nil, nil, deleteKey),
		rest.OpsRoute("ops.service_accounts.delete", "DELETE", "/service-accounts/{account}", auth.AccountWrite, "service-account delete",
			"Delete a service account, its keys and role bindings", nil, nil, deleteAccount),
		rest.OpsRoute("ops.break_glass.open", "POST", "/break-glass", auth.GlassBreak, "break-glass open",
			"Activate the caller's break-glass role for a limited time", v1.OpenGlass{}, hcp.BreakGlass{}, breakGlass),
		rest.OpsRoute("ops.break_glass.close", "DELETE", "/break-glass", auth.GlassBreak, "break-glass close",
			"End break-glass access", nil, nil, closeGlass),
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

func roleBindingRoutes() []rest.Route {
	bindings := rest.OpsRoute("ops.role_bindings.list", "GET", "/role-bindings", auth.BindingRead, "role-binding list", "List role bindings",
		nil, v1.Page[hcp.RoleBinding]{}, listBindings)
	bindings.Query = []rest.Param{{Name: "subject", Type: "string"}}
	return []rest.Route{
		bindings,
		rest.OpsRoute("ops.role_bindings.create", "POST", "/role-bindings", auth.BindingWrite, "role-binding create", "Create a role binding",
			v1.CreateBinding{}, hcp.RoleBinding{}, createBinding),
		rest.OpsRoute("ops.role_bindings.get", "GET", "/role-bindings/{binding}", auth.BindingRead, "role-binding get", "Show a role binding",
			nil, hcp.RoleBinding{}, getBinding),
		rest.OpsRoute("ops.role_bindings.delete", "DELETE", "/role-bindings/{binding}", auth.BindingWrite, "role-binding delete",
			"Delete a role binding", nil, nil, deleteBinding),
		rest.OpsRoute("ops.roles.list", "GET", "/roles", auth.RoleRead, "role list", "List roles", nil, v1.Page[v1.Role]{}, listRoles),
	}
}

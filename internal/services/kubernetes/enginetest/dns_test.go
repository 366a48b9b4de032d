//go:build linux

package enginetest_test

import (
	"fmt"
	"os"
	"strings"
)

const subnetDNS = `. {
	bind %[1]s
	hosts {
		%[1]s db.example.test db.corp.local db
	}
}
`

const namedWebhook = `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: named}
webhooks:
- name: named.example.test
  admissionReviewVersions: [v1]
  sideEffects: None
  rules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [configmaps]}]
  matchConditions: [{name: named, expression: "request.name == 'named'"}]
  clientConfig: {url: "https://db.corp.local:8443"}
`

// outsideNamesResolve lets a node play the DNS server of the subnet, for the cluster DNS and for the API server.
func (c *cluster) outsideNamesResolve(n *node) {
	must(c.t, os.WriteFile(n.Path("/run/Corefile"), fmt.Appendf(nil, subnetDNS, n.address), 0o600))
	n.Run("exec", "systemd-run", "/usr/local/bin/coredns", "-conf", "/run/Corefile")
	n.Run("exec", "resolvectl", "dns", "eth0", n.address)
	for _, name := range []string{"db.example.test", "db.corp.local", "db"} {
		c.eventually("the address of "+name, func() bool {
			answer, _ := n.Try("exec", "busybox", "nslookup", "-type=a", name, "169.254.20.10")
			return strings.Contains(answer, n.address)
		})
	}

	c.config.DNSServers = []string{n.address}
	c.apply()
	c.applyManifest(namedWebhook)
	c.eventually("the API server to dial the webhook's address", func() bool {
		_, err := c.tryKubectl("create", "configmap", "named", "--dry-run=server")
		return strings.Contains(fmt.Sprint(err), "dial tcp "+n.address+":8443")
	})
}

# This file is YAML in JSON syntax, because deploy/package/ansible.sh copies it into MANIFEST.json.
# That script also sets the version.
{
  "namespace": "lotuscloud",
  "name": "hcp",
  "version": "0.0.0",
  "description": "Manage the VMs and other resources of HCP, the LotusCloud control plane",
  "authors": ["LotusCloud"],
  "license": ["Apache-2.0"],
  "readme": "README.md",
  "tags": ["cloud", "infrastructure"],
  "dependencies": {}
}

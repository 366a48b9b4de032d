# The server, project and token come from HCP_SERVER, HCP_PROJECT and HCP_TOKEN.
plugin: lotuscloud.hcp.vms
labels: {app: example}

# There is no bootstrap section, so Patroni never initializes a database. hcp-agent writes the group's settings to etcd.
namespace: /hcp/
scope: postgres

log:
  format: "Patroni %(levelname)s: %(message)s"
  traceback_level: DEBUG
  loggers: # These log every cycle or document.
    patroni.__main__: WARNING
    patroni.ha: WARNING
    patroni.postgresql.config: WARNING

restapi:
  listen: 0.0.0.0:8008
  cafile: /run/hcp-postgres/ca.pem
  certfile: /run/hcp-postgres/member.pem
  keyfile: /run/hcp-postgres/member.pem
  verify_client: required

etcd3:
  hosts: localhost:2379
  use_proxies: true # Patroni would cache the other members' addresses, which change.
  protocol: https
  cacert: /run/hcp-postgres/ca.pem
  cert: /run/hcp-postgres/member.pem
  key: /run/hcp-postgres/member.pem

watchdog:
  mode: "off"

postgresql:
  listen: 0.0.0.0:5432
  bin_dir: /usr/lib/postgresql/15/bin
  data_dir: /srv/data/postgres/data
  custom_conf: /run/hcp-postgres/postgresql.conf
  pgpass: /run/hcp-postgres/pgpass
  use_unix_socket: true
  use_unix_socket_repl: true
  parameters:
    unix_socket_directories: /run/postgresql
    hba_file: /run/hcp-postgres/pg_hba.conf
    ident_file: /usr/lib/hcp-postgres/pg_ident.conf
  authentication:
    superuser: &member
      username: postgres
      sslmode: verify-full
      sslrootcert: /run/hcp-postgres/ca.pem
      sslcert: /run/hcp-postgres/member.pem
      sslkey: /run/hcp-postgres/member.pem
    replication: *member
  use_pg_rewind: true
  # Patroni does this only if the primary still answers, or if the rewind has left the directory unusable.
  remove_data_directory_on_rewind_failure: true
  create_replica_methods: [copy]
  copy:
    command: /usr/lib/hcp-postgres/copy.sh

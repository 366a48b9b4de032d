# /etc/patroni/config.yml for one of three servers of HCP's control database, with Patroni 3.0.2 of Debian 12.
# configure.sh fills in the values between @ signs. See docs/operators/patroni.md.
scope: hcp
name: @NAME@

restapi:
  listen: @ADDRESS@:8008
  connect_address: @ADDRESS@:8008
  cafile: /etc/hcp-db/ca.crt
  certfile: /etc/hcp-db/member.crt
  keyfile: /etc/hcp-db/member.key
  verify_client: required

ctl:
  cacert: /etc/hcp-db/ca.crt
  certfile: /etc/hcp-db/member.crt
  keyfile: /etc/hcp-db/member.key

# This is etcd's v2 API. With etcd3, Patroni 3.0.2 renews the leader key without checking who holds it, so a former
# primary can take the key from its successor, whose commits are then lost.
etcd:
  hosts: @ADDRESS_1@:2379,@ADDRESS_2@:2379,@ADDRESS_3@:2379
  protocol: https
  cacert: /etc/hcp-db/ca.crt
  cert: /etc/hcp-db/member.crt
  key: /etc/hcp-db/member.key

# The watchdog resets a primary whose Patroni hangs, five seconds before another server can be promoted.
watchdog:
  mode: required
  device: /dev/watchdog
  safety_margin: 5

bootstrap:
  # Patroni copies this section to etcd once. Change it later with patronictl edit-config.
  dcs:
    ttl: 20
    loop_wait: 1 # A standby can take this long to follow a new primary, and commits wait for that.
    retry_timeout: 5
    primary_start_timeout: 20 # By default, Patroni would wait five minutes for a crashed PostgreSQL to recover.
    # Every commit waits for a standby, even if none is available, and only that standby can be promoted.
    synchronous_mode: true
    synchronous_mode_strict: true
    postgresql:
      use_pg_rewind: true
      # Patroni would create the slots up to two seconds after a promotion. Until then no standby connects, and nothing commits.
      use_slots: false
      parameters:
        max_connections: 200
        # A standby that falls further behind needs patronictl reinit.
        wal_keep_size: 8GB
        # A new primary cannot commit until a standby has connected to it.
        wal_retrieve_retry_interval: 200ms
  initdb:
    - encoding: UTF8
    - locale: C.UTF-8
    - data-checksums

postgresql:
  listen: @ADDRESS@:5432
  connect_address: @ADDRESS@:5432
  bin_dir: /usr/lib/postgresql/15/bin
  data_dir: /var/lib/postgresql/15/hcp
  pgpass: /var/lib/postgresql/hcp.pgpass
  authentication:
    superuser:
      username: postgres
      password: "@SUPERUSER_PASSWORD@"
      sslmode: verify-ca
      sslrootcert: /etc/hcp-db/ca.crt
      sslcert: /etc/hcp-db/member.crt
      sslkey: /etc/hcp-db/member.key
    replication:
      username: replicator
      password: "@REPLICATION_PASSWORD@"
      sslmode: verify-ca
      sslrootcert: /etc/hcp-db/ca.crt
      sslcert: /etc/hcp-db/member.crt
      sslkey: /etc/hcp-db/member.key
  parameters:
    unix_socket_directories: /var/run/postgresql
    ssl: "on"
    ssl_ca_file: /etc/hcp-db/ca.crt
    ssl_cert_file: /etc/hcp-db/member.crt
    ssl_key_file: /etc/hcp-db/member.key
  pg_hba:
    - local all postgres peer
    - hostssl all,replication postgres,replicator all scram-sha-256 clientcert=verify-ca
    - host all postgres,replicator all reject
    - hostssl all all all scram-sha-256

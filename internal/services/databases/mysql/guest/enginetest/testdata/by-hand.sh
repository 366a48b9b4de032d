#!/bin/bash
# by-hand.sh NUMBER PORT VERIFIER: starts a second MySQL and Vitess in a member, with Vitess's defaults, semi-synchronous commits,
# and TLS on the same connections. It shares the member's etcd. Member 1 goes last, and becomes the primary.
set -eu
dir=/srv/data/by-hand pem=/run/hcp-database/member.pem ca=/run/hcp-database/ca.pem
manager=("--tablet-manager-grpc-"{"ca=$ca","cert=$pem","key=$pem"})
topo=(--topo-implementation=etcd2 --topo-global-server-address=127.0.0.1:2378 --topo-global-root=/by-hand/global)
run() { systemd-run --quiet --uid=vitess --property=NetworkNamespacePath=/run/netns/tenant --property=LimitNOFILE=16384 "$@"; }
control() { run --wait --pipe /opt/vitess/bin/vtctldclient --server=internal "${topo[@]}" "${manager[@]}" "$@"; }
mysqld=(/opt/mysql/bin/mysqld --no-defaults --basedir=/opt/mysql --plugin-dir=/opt/mysql/lib/plugin --lc-messages-dir=/opt/mysql/share/mysql
  "--datadir=$dir/data" --secure-file-priv=NULL --character-set-server=utf8mb4 --collation-server=utf8mb4_0900_ai_ci)

install -d -o vitess $dir
cat >$dir/init.sql <<END
SET GLOBAL super_read_only = OFF;
SET sql_log_bin = 0;
CREATE USER vt_dba@localhost, vt_app@localhost, vt_allprivs@localhost, vt_filtered@localhost, vt_repl@'%';
GRANT ALL ON *.* TO vt_dba@localhost;
GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, DROP, ALTER, INDEX ON *.* TO vt_app@localhost, vt_allprivs@localhost, vt_filtered@localhost;
GRANT REPLICATION SLAVE ON *.* TO vt_repl@'%';
SET GLOBAL super_read_only = ON;
END
run --wait --pipe "${mysqld[@]}" --initialize-insecure
run "${mysqld[@]}" --init-file=$dir/init.sql --socket=$dir/mysql.sock --port=3308 --server-id="$1" --mysqlx=0 --skip-name-resolve \
  --gtid-mode=ON --enforce-gtid-consistency --skip-replica-start --relay-log-recovery --replica-net-timeout=8 \
  --ssl-ca=$ca --ssl-cert=$pem --ssl-key=$pem \
  '--plugin-load=semisync_source.so;semisync_replica.so' --rpl-semi-sync-source-timeout=1000000000000000000
control GetCellInfo hand >/dev/null 2>&1 || {
  control AddCellInfo --root=/by-hand/hand --server-address=127.0.0.1:2378 hand
  control CreateKeyspace --durability-policy=semi_sync app
}
run --property=Restart=always --property=RestartSec=3 /opt/vitess/bin/vttablet "${topo[@]}" --tablet-path="hand-$1" \
  --tablet-hostname="m$1" --init-keyspace=app --init-shard=0 --init-tablet-type=replica --port=15101 --grpc-port=16101 \
  --db-socket=$dir/mysql.sock --service-map=grpc-queryservice,grpc-tabletmanager \
  --grpc-ca=$ca --grpc-cert=$pem --grpc-key=$pem "${manager[@]}" --db-ssl-mode=required --db-{app,dba,allprivs,filtered}-use-ssl=false
[ "$1" = 1 ] || exit 0

for _ in {1..60}; do
  sleep 1
  [ "$(control GetTablets | wc -l)" != 3 ] || ! control PlannedReparentShard --new-primary=hand-1 app/0 || break
done
run /opt/vitess/bin/vtgate "${topo[@]}" --cell=hand --cells-to-watch=hand --tablet-types-to-wait=PRIMARY --port=15001 \
  --tablet-grpc-ca=$ca --tablet-grpc-cert=$pem --tablet-grpc-key=$pem \
  --mysql-server-port="$2" --mysql-server-ssl-cert=$pem --mysql-server-ssl-key=$pem --mysql-server-require-secure-transport \
  --mysql-auth-server-impl=static --mysql-auth-server-static-string="{\"admin\": [{\"MysqlNativePassword\": \"$3\"}]}"

-- Runs once for a database, whose other members are copies. No account has a password, so a restored database needs no change.
CREATE DATABASE app;
CREATE DATABASE hcp;
CREATE TABLE hcp.state (id int PRIMARY KEY, beats bigint, generation bigint, access mediumtext, archived mediumtext);
INSERT INTO hcp.state VALUES (1, 0, 0, '{}', '');

-- hcp-agent and vttablet are known by their Unix users.
ALTER USER root@localhost IDENTIFIED WITH auth_socket;
CREATE USER vt_dba@localhost IDENTIFIED WITH auth_socket AS 'vitess';
GRANT ALL ON *.* TO vt_dba@localhost WITH GRANT OPTION;

-- Every statement of a tenant runs as this account. It has the name of its Unix user, so SET PASSWORD cannot lock it out.
CREATE USER vitess@localhost IDENTIFIED WITH auth_socket;
GRANT SELECT, DROP, SHOW VIEW, LOCK TABLES, EXECUTE ON app.* TO vitess@localhost;

-- The other members are known by their certificates.
CREATE USER vt_repl@'%' REQUIRE X509;
GRANT REPLICATION SLAVE, BACKUP_ADMIN ON *.* TO vt_repl@'%';

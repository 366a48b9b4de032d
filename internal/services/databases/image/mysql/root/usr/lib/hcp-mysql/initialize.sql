-- Runs once for a database, whose other members are copies. No account has a password, so a restored database needs no change.
CREATE DATABASE app;
CREATE DATABASE hcp;
CREATE TABLE hcp.state (id int PRIMARY KEY, beats bigint, generation bigint, access mediumtext, archived mediumtext, is_synchronous bool);
INSERT INTO hcp.state VALUES (1, 0, 0, '{}', '', FALSE);

-- hcp-agent and vttablet are known by their Unix users.
ALTER USER root@localhost IDENTIFIED WITH auth_socket;
CREATE USER vt_dba@localhost IDENTIFIED WITH auth_socket AS 'vitess';
GRANT ALL ON *.* TO vt_dba@localhost WITH GRANT OPTION;
-- vttablet must not see a tenant's tables. It would not serve with more than 10,000 or with one that it cannot load, and it would
-- drop those whose names look like its own.
REVOKE SELECT, INSERT, UPDATE, DELETE, CREATE, DROP, REFERENCES, INDEX, ALTER, CREATE TEMPORARY TABLES, LOCK TABLES, CREATE VIEW,
  SHOW VIEW, TRIGGER, GRANT OPTION ON app.* FROM vt_dba@localhost;

-- Every statement of a tenant runs as this account. It has the name of its Unix user, so SET PASSWORD cannot lock it out.
CREATE USER vitess@localhost IDENTIFIED WITH auth_socket;
GRANT SELECT, DROP, SHOW VIEW, LOCK TABLES, EXECUTE ON app.* TO vitess@localhost;

-- The other members are known by their certificates.
CREATE USER vt_repl@'%' REQUIRE X509;
GRANT REPLICATION SLAVE, BACKUP_ADMIN ON *.* TO vt_repl@'%';

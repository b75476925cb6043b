<?xml version="1.0"?>
<!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd">
<resource-agent name="redis" version="1.0">
<version>1.1</version>
<longdesc lang="en">Runs a Redis server in a promotable clone with notify=true. Of the replicas that were in sync, the one with the
newest data is promoted. A server that has restarted is promoted only if no other can have newer data, and the first promotion waits
for all servers. A former primary rejoins as a replica. Replicas connect to the primary at its address on the cluster's first link. "systole redis setup" creates this resource.</longdesc>
<shortdesc lang="en">replicated Redis that promotes the newest data</shortdesc>
<parameters>
<parameter name="config" unique-group="config">
<longdesc lang="en">The server's configuration file. The agent reads the port, data directory and password from it.</longdesc>
<shortdesc lang="en">configuration file</shortdesc>
<content type="string" default="/etc/redis/redis.conf"/>
</parameter>
<parameter name="bin">
<longdesc lang="en">The server program.</longdesc>
<shortdesc lang="en">server program</shortdesc>
<content type="string" default="redis-server"/>
</parameter>
<parameter name="client_bin">
<longdesc lang="en">Ignored, because the agent connects to the server itself.</longdesc>
<shortdesc lang="en">client program</shortdesc>
<content type="string" default="redis-cli"/>
</parameter>
<parameter name="user">
<longdesc lang="en">The system user that runs the server.</longdesc>
<shortdesc lang="en">system user</shortdesc>
<content type="string" default="redis"/>
</parameter>
<parameter name="username" reloadable="1">
<longdesc lang="en">The Redis user as which the agent logs in. Without it, that is the default user or, if that is disabled, masteruser.</longdesc>
<shortdesc lang="en">Redis user</shortdesc>
<content type="string"/>
</parameter>
<parameter name="password" reloadable="1">
<longdesc lang="en">The password of that user, if it is not set with requirepass.</longdesc>
<shortdesc lang="en">password</shortdesc>
<content type="string"/>
</parameter>
<parameter name="credentials" reloadable="1">
<longdesc lang="en">The directory in which the setup has stored a password and a certificate. The agent then creates the Redis users
systole, as which the replicas connect, and systole-agent for itself. Without it, they use masterauth from the configuration file.</longdesc>
<shortdesc lang="en">directory of the replication credentials</shortdesc>
<content type="string"/>
</parameter>
<parameter name="tls" reloadable="1">
<longdesc lang="en">With credentials, encrypts replication. It uses the tls-port of the configuration file, or else the clients' port
plus 10000. The clients' port does not change.</longdesc>
<shortdesc lang="en">encrypt replication</shortdesc>
<content type="boolean" default="false"/>
</parameter>
<parameter name="appendonly" reloadable="1">
<longdesc lang="en">Enables the append-only file on the running server, and adds "appendonly yes" to the configuration file once it
contains all the data.</longdesc>
<shortdesc lang="en">enable the append-only file</shortdesc>
<content type="boolean" default="false"/>
</parameter>
<parameter name="strict" reloadable="1">
<longdesc lang="en">The primary refuses writes whenever no replica is connected, instead of continuing alone. The agent overrides
min-replicas-to-write in the configuration file.</longdesc>
<shortdesc lang="en">never accept writes without a replica</shortdesc>
<content type="boolean" default="false"/>
</parameter>
<parameter name="max_lag" reloadable="1">
<longdesc lang="en">A replica that has been behind or disconnected for this many seconds is not promoted. It must be longer than the
interval of the promoted role's monitor.</longdesc>
<shortdesc lang="en">maximum replication lag in seconds</shortdesc>
<content type="integer" default="10"/>
</parameter>
<parameter name="response_timeout" reloadable="1">
<longdesc lang="en">A server that neither responds nor computes for this many seconds is hung. A primary that a slow command blocks is
degraded, and is replaced only after 60 seconds, or after this time if that is longer.</longdesc>
<shortdesc lang="en">response timeout in seconds</shortdesc>
<content type="integer" default="5"/>
</parameter>
</parameters>
<actions>
<action name="start" timeout="60s"/>
<action name="stop" timeout="120s"/>
<action name="monitor" timeout="30s" interval="2s" depth="0" role="Promoted"/>
<action name="monitor" timeout="30s" interval="3s" depth="0" role="Unpromoted"/>
<action name="promote" timeout="30s"/>
<action name="demote" timeout="60s"/>
<action name="notify" timeout="30s"/>
<action name="reload-agent" timeout="20s"/>
<action name="validate-all" timeout="20s"/>
<action name="meta-data" timeout="5s"/>
</actions>
</resource-agent>

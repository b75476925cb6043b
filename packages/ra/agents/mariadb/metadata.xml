<?xml version="1.0"?>
<!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd">
<resource-agent name="mariadb" version="1.0">
<version>1.1</version>
<longdesc lang="en">Runs a MariaDB server with semi-synchronous replication, in a promotable clone with notify=true. Only a standby that
has every acknowledged write is promoted. A new standby receives a copy of the data, and a former primary rejoins automatically. The agent
creates its own accounts, and connects to the other servers at their cluster addresses, with TLS. Use "systole mariadb setup" to configure it.</longdesc>
<shortdesc lang="en">replicated MariaDB that loses no acknowledged write</shortdesc>
<parameters>
<parameter name="credentials" required="1">
<longdesc lang="en">The directory with the files password, certificate.pem and key.pem, which must be identical on all nodes.</longdesc>
<shortdesc lang="en">directory of the password and certificate</shortdesc>
<content type="string"/>
</parameter>
<parameter name="config" unique-group="config">
<longdesc lang="en">The only option file that the server reads. By default, it reads the distribution's option files.</longdesc>
<shortdesc lang="en">option file</shortdesc>
<content type="string"/>
</parameter>
<parameter name="user">
<longdesc lang="en">The system user that runs the server.</longdesc>
<shortdesc lang="en">system user</shortdesc>
<content type="string" default="mysql"/>
</parameter>
<parameter name="port">
<longdesc lang="en">The TCP port for clients and replication, which the cluster also probes. By default, it is read from the option files.</longdesc>
<shortdesc lang="en">server port</shortdesc>
<content type="integer"/>
</parameter>
<parameter name="copy_port">
<longdesc lang="en">The TCP port from which a standby fetches a full copy of the data.</longdesc>
<shortdesc lang="en">port for full copies</shortdesc>
<content type="integer" default="4444"/>
</parameter>
<parameter name="strict" reloadable="1">
<longdesc lang="en">If true, a primary without a standby refuses writes instead of continuing alone, and a standby syncs each commit before it confirms it.</longdesc>
<shortdesc lang="en">never write without a standby</shortdesc>
<content type="boolean" default="false"/>
</parameter>
<parameter name="max_lag" reloadable="1">
<longdesc lang="en">A standby that has been behind or disconnected for this many seconds is no longer in sync. It must be longer than the
interval of the promoted role's monitor.</longdesc>
<shortdesc lang="en">maximum replication lag in seconds</shortdesc>
<content type="integer" default="10"/>
</parameter>
<parameter name="response_timeout" reloadable="1">
<longdesc lang="en">A server that does not respond for this many seconds is hung.</longdesc>
<shortdesc lang="en">response timeout in seconds</shortdesc>
<content type="integer" default="5"/>
</parameter>
</parameters>
<actions>
<action name="start" timeout="120s"/>
<action name="stop" timeout="300s"/>
<action name="monitor" timeout="30s" interval="2s" depth="0" role="Promoted"/>
<action name="monitor" timeout="60s" interval="3s" depth="0" role="Unpromoted"/>
<action name="promote" timeout="60s"/>
<action name="demote" timeout="60s"/>
<action name="notify" timeout="30s"/>
<action name="reload-agent" timeout="20s"/>
<action name="validate-all" timeout="20s"/>
<action name="meta-data" timeout="5s"/>
</actions>
</resource-agent>

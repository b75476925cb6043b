# shellcheck shell=sh
# The description of ocf:systole:volume.

agent_metadata() {
	cat <<'END'
<?xml version="1.0"?>
<!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd">
<resource-agent name="volume" version="1.0">
<version>1.1</version>
<longdesc lang="en">Replicates a service's directories synchronously between two nodes with DRBD, in a promotable clone. The promoted
instance mounts them. A node writes without its peer only after the cluster has recorded that it has the only current copy.
"systole service add --data" creates this resource and prepares its disks.</longdesc>
<shortdesc lang="en">directories that DRBD replicates between two nodes</shortdesc>
<parameters>
<parameter name="name" required="1" unique-group="name">
<longdesc lang="en">The volume's name. The DRBD resource is called systole-NAME.</longdesc>
<shortdesc lang="en">volume name</shortdesc>
<content type="string"/>
</parameter>
<parameter name="directories" required="1">
<longdesc lang="en">The directories that are stored on the volume, separated by colons.</longdesc>
<shortdesc lang="en">replicated directories</shortdesc>
<content type="string"/>
</parameter>
<parameter name="copies" required="1" reloadable="1">
<longdesc lang="en">The two copies, separated by a space, each as NODE,ADDRESS,ID,DISK. ID is the device UUID in DRBD's metadata. If
DISK does not have it, the node's other disks are searched.</longdesc>
<shortdesc lang="en">nodes, IP addresses and disks</shortdesc>
<content type="string"/>
</parameter>
<parameter name="size" required="1" reloadable="1">
<longdesc lang="en">The size in MiB. If it is increased, the volume and its file system grow as soon as both copies are in sync.</longdesc>
<shortdesc lang="en">size in MiB</shortdesc>
<content type="integer"/>
</parameter>
<parameter name="minor" required="1" unique-group="minor">
<longdesc lang="en">The number of the device, as in /dev/drbd100.</longdesc>
<shortdesc lang="en">DRBD device number</shortdesc>
<content type="integer"/>
</parameter>
<parameter name="port" required="1" unique-group="port" reloadable="1">
<longdesc lang="en">The TCP port for replication, on both nodes.</longdesc>
<shortdesc lang="en">TCP port</shortdesc>
<content type="integer"/>
</parameter>
<parameter name="secret" reloadable="1">
<longdesc lang="en">The shared secret with which the nodes authenticate each other: up to 63 letters, digits and the characters +/=_-.
By default, it is derived from the cluster key, and is not in the configuration.</longdesc>
<shortdesc lang="en">shared secret</shortdesc>
<content type="string"/>
</parameter>
<parameter name="encrypt" reloadable="1">
<longdesc lang="en">Whether replication is encrypted, with IPsec (ESP) and keys that are derived from the cluster key. Without this
parameter it is not, and the status warns of that.</longdesc>
<shortdesc lang="en">encrypt the replication</shortdesc>
<content type="boolean"/>
</parameter>
<parameter name="strict" reloadable="1">
<longdesc lang="en">Never write without the peer. While it is unavailable, writes wait, and no copy is promoted.</longdesc>
<shortdesc lang="en">require two copies</shortdesc>
<content type="boolean" default="false"/>
</parameter>
<parameter name="verify_interval" reloadable="1">
<longdesc lang="en">The number of days after which the copies are compared in the background. 0 disables this.</longdesc>
<shortdesc lang="en">days between comparisons of the copies</shortdesc>
<content type="integer" default="7"/>
</parameter>
</parameters>
<actions>
<action name="start" timeout="60s"/>
<action name="stop" timeout="90s"/>
<action name="monitor" timeout="60s" interval="4s" depth="0" role="Promoted"/>
<action name="monitor" timeout="60s" interval="5s" depth="0" role="Unpromoted"/>
<action name="promote" timeout="90s"/>
<action name="demote" timeout="90s"/>
<action name="reload-agent" timeout="60s"/>
<action name="validate-all" timeout="20s"/>
<action name="meta-data" timeout="5s"/>
</actions>
</resource-agent>
END
}

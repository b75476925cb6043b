<?xml version="1.0"?>
<!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd">
<resource-agent name="vip" version="1.0">
<version>1.1</version>
<longdesc lang="en">
Adds a floating IPv4 or IPv6 address to an interface. It announces the address by gratuitous ARP or unsolicited neighbor
advertisement, so that routers and hosts notice the move immediately. The cluster keeps the address off nodes on which
one of its interfaces has no link.
</longdesc>
<shortdesc lang="en">floating IP address</shortdesc>
<parameters>
<parameter name="ip" unique-group="address" required="1">
<longdesc lang="en">The IP address, without a prefix length.</longdesc>
<shortdesc lang="en">IP address</shortdesc>
<content type="string"/>
</parameter>
<parameter name="cidr_netmask" reloadable="0">
<longdesc lang="en">
Prefix length, such as 24. The default is 32 for IPv4 and 128 for IPv6, which is enough if the interface has another
address in the same subnet.
</longdesc>
<shortdesc lang="en">prefix length</shortdesc>
<content type="integer"/>
</parameter>
<parameter name="nic">
<longdesc lang="en">Network interface. The default is the interface of the route to the address.</longdesc>
<shortdesc lang="en">interface</shortdesc>
<content type="string"/>
</parameter>
<parameter name="additional_ips" reloadable="1">
<longdesc lang="en">
Further addresses that move together with ip, separated by spaces: ADDRESS[/PREFIX][@INTERFACE[:LABEL]], such as
"10.0.0.101/24 192.0.2.7@eth1 fd00::7/64". The defaults are a host prefix and the interface of ip. Changing the list does
not interrupt the addresses that stay. With check_duplicates=before, only ip is checked before the start.
</longdesc>
<shortdesc lang="en">further addresses</shortdesc>
<content type="string"/>
</parameter>
<parameter name="routes" reloadable="1">
<longdesc lang="en">
Routes that exist only on the node that has the address, separated by semicolons. Each is written as for "ip route add",
such as "192.0.2.0/24 via 10.0.0.254 table 7". A route or rule that the kernel refuses makes the resource degraded.
</longdesc>
<shortdesc lang="en">routes</shortdesc>
<content type="string"/>
</parameter>
<parameter name="rules" reloadable="1">
<longdesc lang="en">
Policy routing rules that exist only on the node that has the address, separated by semicolons. Each is written as for
"ip rule add", such as "from 10.0.0.100 table 7".
</longdesc>
<shortdesc lang="en">policy routing rules</shortdesc>
<content type="string"/>
</parameter>
<parameter name="arp_count" reloadable="1">
<longdesc lang="en">
Number of announcements in the initial burst. The same number then follows at one-second intervals. IPv6 sends at most
three, one second apart. 0 disables announcements.
</longdesc>
<shortdesc lang="en">number of announcements</shortdesc>
<content type="integer" default="5"/>
</parameter>
<parameter name="arp_interval" reloadable="1">
<longdesc lang="en">Interval between the announcements of the initial burst, in milliseconds.</longdesc>
<shortdesc lang="en">interval between announcements</shortdesc>
<content type="integer" default="200"/>
</parameter>
<parameter name="arp_refresh" reloadable="1">
<longdesc lang="en">
Interval in seconds at which the announcement is repeated, for switches and hosts that missed or expired it. 0 disables
this.
</longdesc>
<shortdesc lang="en">interval of repeated announcements</shortdesc>
<content type="integer" default="0"/>
</parameter>
<parameter name="label">
<longdesc lang="en">
Label of the address, such as eth0:web, with at most 15 characters. It must begin with the interface name and a colon.
IPv4 only.
</longdesc>
<shortdesc lang="en">label</shortdesc>
<content type="string"/>
</parameter>
<parameter name="preferred_lft">
<longdesc lang="en">
0 keeps the node from using the address as the source of its own connections, and "forever" allows that. Mainly for
IPv6.
</longdesc>
<shortdesc lang="en">preferred lifetime</shortdesc>
<content type="select" default="forever"><option value="forever"/><option value="0"/></content>
</parameter>
<parameter name="check_duplicates" reloadable="1">
<longdesc lang="en">
When to check whether another host uses the address. "before" delays the start by a second, and fails it if there is a
duplicate; for IPv6, it uses the kernel's duplicate address detection, which takes up to two seconds. "after" checks in
the background, and shows the resource as degraded. "never" disables the check, and also the probes with which a node
that is cut off leaves the address to the host that serves it.
</longdesc>
<shortdesc lang="en">duplicate detection</shortdesc>
<content type="select" default="after"><option value="before"/><option value="after"/><option value="never"/></content>
</parameter>
</parameters>
<actions>
<action name="start" timeout="20s"/>
<action name="stop" timeout="20s"/>
<action name="status" timeout="20s"/>
<action name="monitor" timeout="20s" interval="10s" depth="0"/>
<action name="migrate_to" timeout="20s"/>
<action name="migrate_from" timeout="20s"/>
<action name="reload-agent" timeout="20s"/>
<action name="validate-all" timeout="20s"/>
<action name="meta-data" timeout="5s"/>
</actions>
</resource-agent>

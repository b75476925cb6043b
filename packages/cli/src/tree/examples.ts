/** Example statements for `help`. A test checks that, applied in this order, they form a valid configuration. */
export const examples: ReadonlyMap<string, readonly string[]> = new Map([
  ['node', ['node n1 attributes rack=a']],
  [
    'primitive',
    [
      'primitive vip IPaddr2 params ip=10.0.0.100 cidr_netmask=24 op monitor interval=10s',
      'primitive www systemd:nginx op monitor interval=20s timeout=30s',
    ],
  ],
  [
    'rsc_template',
    [
      'rsc_template vm VirtualDomain params hypervisor=qemu:///system op monitor interval=30s',
      'primitive mail @vm params config=/etc/libvirt/qemu/mail.xml',
    ],
  ],
  ['group', ['group web vip www meta resource-stickiness=100']],
  ['clone', ['clone db-clone db meta promotable=true notify=true']],
  ['bundle', ['bundle cache podman image=redis:7 replicas=2 network ip-range-start=10.0.0.110 port-mapping port=6379']],
  [
    'location',
    ['location web-prefers-n1 web 50: n1', 'location web-needs-network web rule -inf: not_defined pingd or pingd lt 1'],
  ],
  ['colocation', ['colocation web-with-db inf: web db-clone:Promoted']],
  ['order', ['order db-then-web Mandatory: db-clone:promote web:start']],
  ['rsc_ticket', ['rsc_ticket web-in-berlin berlin: web loss-policy=stop']],
  ['property', ['property no-quorum-policy=stop']],
  ['rsc_defaults', ['rsc_defaults resource-stickiness=100 migration-threshold=3']],
  ['op_defaults', ['op_defaults timeout=60s']],
  ['fencing_topology', ['fencing_topology n1: ipmi1 pdu1,pdu2']],
  ['tag', ['tag intranet mail web']],
  ['alert', ['alert by-mail /usr/local/bin/mail-alert select nodes fencing to admin@example.com']],
  ['role', ['role operator read cib write meta:web:target-role']],
  ['acl_target', ['acl_target bob operator']],
  ['acl_group', ['acl_group helpdesk operator']],
  ['monitor', ['monitor www 60s:30s']],
  ['set', ['set vip.ip 10.0.0.101', 'set www.monitor.20s.timeout 40s']],
  ['modgroup', ['modgroup web add mail after vip']],
  ['rename', ['rename www shop']],
  ['delete', ['delete web-prefers-n1']],
]);

/** Recipes for specific services. `npm run docs` generates the examples of the same names from them. */
import { oldestPostgresql } from '../databases/kinds.ts';
import { address, addressOptions } from './address.ts';
import { diskSpaceCheck, healthCheck, type Parameter, type Recipe } from './recipe.ts';

const named = (name: string, what: string, fallback: string): Parameter => ({
  name,
  meaning: `name of the ${what}`,
  kind: 'id',
  fallback,
});

/** The ID of a part follows the service's name, so that two services never collide. `usual` is its ID under the default name. */
const part = (name: string, what: string, suffix: string, [service, usual]: readonly string[] = []): Parameter => ({
  name,
  meaning: `name of the ${what} (default: ID-${suffix}${usual === undefined ? '' : `, or ${usual} if ID is ${service}`})`,
  kind: 'id',
  isOptional: true,
  derived: (values) => (values.get('id') === service ? usual : `${values.get('id')}-${suffix}`),
});

const addressParameters = (usual?: readonly string[]): readonly Parameter[] => [
  address,
  ...addressOptions,
  part('address_id', 'IP address', 'ip', usual),
];

const addressLines = `primitive {address_id} ocf:systole:vip \\
    params ip={ip}{cidr_netmask? cidr_netmask={cidr_netmask}}{nic? nic={nic}}{ipv6? preferred_lft=0} \\
    op monitor interval=10s timeout=20s`;

/** Two copies of the address of a database would split its writes, so it does not inherit `allow-duplicates`. */
const primaryAddressLines = `${addressLines} \\
    meta allow-duplicates=false`;

const fileSystemOperations = 'op monitor interval=20s timeout=40s op start timeout=60s op stop timeout=60s';

const postgresqlRecipe: Recipe = {
  name: 'postgresql',
  summary: "Debian's PostgreSQL with synchronous replication between two or more nodes",
  details:
    'This creates only the resources. "systole postgresql setup" also prepares the servers. Test fencing before you store any data.',
  parameters: [
    named('id', 'clone', 'database'),
    part('server_id', 'server', 'server', ['database', 'pgsql']),
    { name: 'nodes', meaning: 'the nodes, separated by spaces', kind: 'words' },
    {
      name: 'instances',
      meaning: 'the number of servers (default: one on each of the nodes)',
      kind: 'number',
      isOptional: true,
      derived: (values) => values.get('nodes')?.split(/\s+/).length.toString(),
    },
    {
      name: 'version',
      meaning: 'the major version of PostgreSQL',
      kind: 'number',
      minimum: oldestPostgresql,
      fallback: '15',
    },
    { name: 'cluster', meaning: "the name of Debian's database cluster", fallback: 'main' },
    {
      name: 'pgdata',
      meaning: 'the data directory (default: /var/lib/postgresql/VERSION/CLUSTER)',
      kind: 'path',
      isOptional: true,
      derived: (values) => `/var/lib/postgresql/${values.get('version')}/${values.get('cluster')}`,
    },
    { name: 'port', meaning: 'the TCP port (default: 5432)', kind: 'number', isOptional: true },
    { name: 'user', meaning: 'the replication user', fallback: 'replicator' },
    { name: 'require_tls', meaning: 'whether replication must be encrypted', kind: 'boolean', fallback: 'true' },
    ...addressParameters(['database', 'address']),
  ],
  // A promotion replays the remaining WAL, which can take long. The agent itself notices if that hangs.
  text: `primitive {server_id} ocf:systole:pgsql \\
    params pgctl=/usr/lib/postgresql/{version}/bin/pg_ctl pgdata={pgdata} config=/etc/postgresql/{version}/{cluster}/postgresql.conf \\
    socketdir=/run/postgresql logfile=/var/log/postgresql/postgresql-{version}-{cluster}.log \\
    repuser={user} node_list={nodes} master_ip={ip}{port? pgport={port}} require_tls={require_tls} \\
    op start timeout=60s op stop timeout=60s op promote timeout=1h op demote timeout=60s op notify timeout=60s \\
    op monitor interval=3s timeout=60s op monitor interval=2s role=Promoted timeout=60s
clone {id} {server_id} meta promotable=true notify=true promoted-max=1 clone-max={instances} priority=10 self-healing=true \\
    allow-duplicates=false standby-files=/etc/postgresql/{version}/{cluster}
${primaryAddressLines}
colocation {address_id}-with-primary inf: {address_id} {id}:Promoted
order demote-then-{address_id}-stop Optional: {id}:demote {address_id}:stop symmetrical=false
property priority-fencing-delay=5s`,
};

const haproxy: Recipe = {
  name: 'haproxy',
  summary: 'HAProxy on every node, with a floating IP address',
  details: 'HAProxy must not start at boot, and must listen on all addresses (bind :80).',
  parameters: [
    named('id', 'clone', 'proxies'),
    part('server_id', 'server', 'server', ['proxies', 'proxy']),
    healthCheck,
    ...addressParameters(),
  ],
  text: `primitive {server_id} systemd:haproxy \\
    meta prevent-external-start=true standby-files=/etc/haproxy standby-check="haproxy -c -f /etc/haproxy/haproxy.cfg"{url? health-check={url}} \\
    op monitor interval=5s timeout=100s op start timeout=100s op stop timeout=100s
clone {id} {server_id} meta hot-standby=true interleave=true
${addressLines}
colocation {address_id}-with-{server_id} inf: {address_id} {id}
order {server_id}-then-{address_id} Mandatory: {id} {address_id}`,
};

const nfs: Recipe = {
  name: 'nfs',
  summary: "the kernel's NFS server on a shared disk, with a floating IP address",
  details:
    'Prepare the nodes and the disk first, as examples/nfs/README.md describes. Clients mount IP:/ with NFSv4, which is the\n' +
    'directory named data on the disk. Only fencing keeps two nodes from mounting the disk.',
  parameters: [
    named('id', 'group', 'nfs'),
    { name: 'device', meaning: 'the shared block device', kind: 'path' },
    { name: 'directory', meaning: 'the mount point', kind: 'path', fallback: '/srv/export' },
    { name: 'fstype', meaning: 'the file system type', fallback: 'ext4' },
    { name: 'clients', meaning: 'the network that may mount it, such as 10.0.0.0/24' },
    ...addressParameters(),
  ],
  text: `primitive {id}-disk ocf:heartbeat:Filesystem \\
    params device={device} directory={directory} fstype={fstype} \\
    meta standby-files={directory} standby-check="test -b '{device}'" \\
    ${diskSpaceCheck} \\
    ${fileSystemOperations}
primitive {id}-server ocf:heartbeat:nfsserver \\
    params nfs_shared_infodir="{directory}/.nfs" nfsv4_only=true nfs_server_scope={ip} \\
    meta standby-files=/etc/nfs.conf.d health-check=check-nfs health-check-timeout=10s \\
    op monitor interval=20s timeout=30s op start timeout=60s op stop timeout=60s
primitive {id}-export ocf:heartbeat:exportfs \\
    params clientspec={clients} options=rw,no_root_squash directory="{directory}/data" fsid=0 \\
    op monitor interval=20s timeout=30s op start timeout=40s op stop timeout=120s
${addressLines}
group {id} {id}-disk {id}-server {id}-export {address_id} meta allow-duplicates=false`,
};

const drbd: Recipe = {
  name: 'drbd',
  summary: 'a file system that DRBD replicates between two nodes, with a floating IP address',
  details:
    'Create the DRBD device first, as examples/drbd/README.md describes. Add your service to the group afterwards.',
  parameters: [
    named('id', 'group', 'service'),
    part('clone_id', 'DRBD clone', 'copies', ['service', 'copies']),
    part('filesystem_id', 'file system', 'fs', ['service', 'data']),
    { name: 'resource', meaning: 'the name of the resource in the configuration of DRBD', kind: 'id' },
    { name: 'device', meaning: 'the DRBD device', kind: 'path', fallback: '/dev/drbd0' },
    { name: 'directory', meaning: 'the mount point', kind: 'path' },
    { name: 'fstype', meaning: 'the file system type', fallback: 'ext4' },
    ...addressParameters(),
  ],
  text: `primitive {resource}-copy ocf:linbit:drbd params drbd_resource={resource} \\
    meta standby-files=/etc/drbd.d standby-check="modprobe --dry-run drbd" health-check=check-drbd health-check-timeout=30s \\
    op start timeout=240s op stop timeout=100s op promote timeout=90s op demote timeout=90s \\
    op monitor interval=20s role=Promoted timeout=40s \\
    op monitor interval=10s role=Unpromoted timeout=40s
clone {clone_id} {resource}-copy meta promotable=true notify=true interleave=true clone-max=2 allow-duplicates=false
primitive {filesystem_id} ocf:heartbeat:Filesystem params device={device} directory={directory} fstype={fstype} options=dirsync \\
    meta standby-files={directory} ${diskSpaceCheck} \\
    ${fileSystemOperations}
${addressLines}
group {id} {filesystem_id} {address_id} meta allow-duplicates=false
colocation {id}-with-writer inf: {id} {clone_id}:Promoted
order promote-then-{id} Mandatory: {clone_id}:promote {id}:start`,
};

export const serviceRecipes: readonly Recipe[] = [postgresqlRecipe, haproxy, nfs, drbd];

/** The recipes of `systole script`: templates for common cluster configurations. */
import { address, addressOptions } from './address.ts';
import { application, compose } from './application.ts';
import { hotStandby } from './hot-standby.ts';
import { diskSpaceCheck, healthCheck, type Parameter, type Recipe } from './recipe.ts';
import { serviceRecipes } from './services.ts';

const vipLine = (id: string): string =>
  `primitive ${id} ocf:systole:vip params ip={ip}{cidr_netmask? cidr_netmask={cidr_netmask}}{nic? nic={nic}}{ipv6? preferred_lft=0} op start timeout=20s interval=0 op stop timeout=20s interval=0 op monitor interval=10s timeout=20s`;

const vip: Recipe = {
  name: 'vip',
  summary: 'a floating IP address',
  details: 'The address must be unused, and on a network that all nodes are connected to.',
  parameters: [
    { name: 'id', meaning: 'name of the resource', kind: 'id', fallback: 'vip' },
    address,
    ...addressOptions,
  ],
  text: vipLine('{id}'),
};

/** The configuration files of well-known web servers, and the command that checks them. */
export const standbyChecks: ReadonlyMap<string | undefined, { readonly files: string; readonly check: string }> =
  new Map([
    ['nginx', { files: '/etc/nginx', check: 'nginx -t' }],
    ['apache2', { files: '/etc/apache2', check: 'apachectl configtest' }],
    ['haproxy', { files: '/etc/haproxy', check: 'haproxy -c -f /etc/haproxy/haproxy.cfg' }],
    ['httpd', { files: '/etc/httpd/conf /etc/httpd/conf.d', check: 'apachectl configtest' }],
  ]);

const web: Recipe = {
  name: 'web-server',
  summary: 'a web server with a floating IP address',
  details:
    'The web server is a systemd service, which only the cluster can start (prevent-external-start).\n' +
    'Its content must be identical on all nodes, or on storage that fails over with it.',
  parameters: [
    { name: 'id', meaning: 'name of the group', kind: 'id', fallback: 'web' },
    { name: 'service', meaning: 'the systemd service', fallback: 'nginx' },
    {
      name: 'files',
      meaning: 'the files that must be the same on all nodes (default for nginx and Apache: their configuration)',
      kind: 'words',
      isOptional: true,
      derived: (values) => standbyChecks.get(values.get('service'))?.files,
    },
    {
      name: 'check',
      meaning: 'a command that checks a standby (default for nginx and Apache: their configuration test)',
      kind: 'words',
      isOptional: true,
      derived: (values) => standbyChecks.get(values.get('service'))?.check,
    },
    healthCheck,
    address,
    ...addressOptions,
  ],
  text: `${vipLine('{id}-ip')}
primitive {id}-server systemd:{service} op start timeout=100s interval=0 op stop timeout=100s interval=0 op monitor interval=10s timeout=60s meta prevent-external-start=true{files? meta standby-files={files}}{check? meta standby-check={check}}{url? meta health-check={url}}
group {id} {id}-ip {id}-server`,
};

interface DatabaseDefaults {
  readonly files: string;
  readonly check: string;
  readonly url: string;
  readonly start_timeout?: string;
  readonly stop_timeout?: string;
}

const databases: ReadonlyMap<string | undefined, DatabaseDefaults> = new Map([
  [
    'postgresql',
    {
      files: '/etc/postgresql',
      // Debian has a directory for each server. Its unit's start does not wait for crash recovery.
      check:
        'for d in /etc/postgresql/*/*; do test ! -d $d || runuser -u postgres -- /usr/lib/postgresql/$(echo $d | cut -d/ -f4)/bin/postgres -C port -D $d || exit; done',
      url: 'check-postgresql',
    },
  ],
  [
    'mariadb',
    {
      files: '/etc/mysql/conf.d /etc/mysql/mariadb.conf.d',
      check: 'runuser -u mysql -- mariadbd --help --verbose >/dev/null',
      url: 'check-mariadb',
      // The start includes crash recovery, and the unit allows 900 s for a stop.
      start_timeout: '1h',
      stop_timeout: '920s',
    },
  ],
]);

/** A parameter whose default depends on the database. */
const perDatabase = (name: keyof DatabaseDefaults, meaning: string, otherwise?: string): Parameter => ({
  name,
  meaning: `${meaning} (the default depends on the service)`,
  kind: name.endsWith('_timeout') ? 'duration' : 'words',
  isOptional: true,
  derived: (values) => databases.get(values.get('service'))?.[name] ?? otherwise,
});

const database: Recipe = {
  name: 'database',
  summary: 'a database on shared storage with a floating IP address',
  details:
    'All nodes must have access to the device, but only one may mount it. Without working fencing, two nodes can mount it\n' +
    'at the same time and corrupt it. The database is a systemd service, which only the cluster can start.',
  parameters: [
    { name: 'id', meaning: 'name of the group', kind: 'id', fallback: 'db' },
    { name: 'device', meaning: 'the shared block device', kind: 'path' },
    { name: 'directory', meaning: 'the mount point', kind: 'path' },
    { name: 'fstype', meaning: 'the file system type', fallback: 'xfs' },
    { name: 'service', meaning: 'the systemd service', fallback: 'postgresql' },
    perDatabase('files', 'the files that must be the same on all nodes'),
    perDatabase('check', 'a command that checks a standby'),
    perDatabase('url', healthCheck.meaning),
    perDatabase('start_timeout', 'the timeout of a start, including crash recovery', '120s'),
    perDatabase('stop_timeout', 'the timeout of a stop', '120s'),
    address,
    ...addressOptions,
  ],
  text: `primitive {id}-fs ocf:heartbeat:Filesystem params device={device} directory={directory} fstype={fstype} options=dirsync meta standby-files={directory} standby-check="test -b '{device}'" ${diskSpaceCheck} op start timeout=60s interval=0 op stop timeout=60s interval=0 op monitor interval=20s timeout=40s
primitive {id}-server systemd:{service} op start timeout={start_timeout} interval=0 op stop timeout={stop_timeout} interval=0 op monitor interval=10s timeout=100s meta prevent-external-start=true{files? meta standby-files={files}}{check? meta standby-check={check}}{url? meta health-check={url}}
${vipLine('{id}-ip')}
group {id} {id}-fs {id}-server {id}-ip meta allow-duplicates=false`,
};

const lvs: Recipe = {
  name: 'lvs',
  summary: 'a pair of LVS load balancers with a floating IP address',
  details:
    'The rules file uses the ipvsadm-save format and must be identical on both load balancers. For direct routing, real\n' +
    'servers outside this cluster need the address on their loopback interface.',
  parameters: [
    { name: 'id', meaning: 'name of the group', kind: 'id', fallback: 'balancer' },
    { name: 'rules', meaning: 'the rules file', kind: 'path' },
    {
      name: 'sync_interface',
      meaning: 'the interface for connection synchronization between the load balancers',
      isOptional: true,
    },
    address,
    ...addressOptions,
  ],
  text: `${vipLine('{id}-ip')}
primitive {id}-ipvs ocf:systole:ipvs params file={rules} meta standby-files={rules} health-check=check-ipvs self-healing=true op start timeout=60s interval=0 op stop timeout=20s interval=0 op monitor interval=10s timeout=30s
group {id} {id}-ipvs {id}-ip{sync_interface?
primitive {id}-sync ocf:systole:ipvs-sync params interface={sync_interface} op start timeout=20s interval=0 op stop timeout=20s interval=0 op monitor interval=20s timeout=10s
clone {id}-syncs {id}-sync meta interleave=true}`,
};

const ipmi: Recipe = {
  name: 'fence-ipmi',
  summary: 'an IPMI fence device for one node; run it once for each node',
  details:
    'Test the BMC manually first: fence_ipmilan -a BMC -l USER -p PASSWORD -P -o status. When every node has a device, set\n' +
    'property fencing-enabled=true. To keep the password out of the configuration, use systole resource secret.',
  parameters: [
    { name: 'node', meaning: 'the node to fence', kind: 'id' },
    { name: 'bmc', meaning: 'the address of its BMC', kind: 'name' },
    { name: 'user', meaning: 'the BMC user name' },
    { name: 'password', meaning: 'the BMC password' },
    {
      name: 'delay',
      meaning: 'the maximum random delay before fencing; set it for one node of a two-node cluster',
      fallback: '0s',
    },
  ],
  text: `primitive fence-{node} stonith:fence_ipmilan params ip={bmc} username={user} password={password} lanplus=1 pcmk_host_list={node} pcmk_delay_max={delay} op monitor interval=60s timeout=60s
location fence-{node}-elsewhere fence-{node} -inf: {node}`,
};

export const recipes: readonly Recipe[] = [
  vip,
  application,
  compose,
  web,
  hotStandby,
  database,
  lvs,
  ipmi,
  ...serviceRecipes,
];

/** The recipes that a command covers, by name. */
export const coveringCommands: ReadonlyMap<string, string> = new Map([
  ...[application, compose, web, hotStandby].map(({ name }) => [name, 'systole service add'] as const),
  ['postgresql', 'systole postgresql setup'],
]);

const core = ['kernel', 'cib', 'messaging', 'quorum', 'ra', 'pe', 'te', 'lrm', 'stonith', 'crm'];
const operations = ['language', 'admission', 'diagnostics', 'procedures', 'services'];

/** The allowed dependencies of each package. `docs/architecture.md` has a diagram; `imports.test.ts` enforces them. */
export const layers: Readonly<Record<string, readonly string[]>> = {
  kernel: [],
  cib: ['kernel', 'ra'], // validates health checks with the checker's parser
  messaging: ['kernel'],
  quorum: ['kernel'],
  ra: ['kernel'],
  pe: ['kernel', 'cib'],
  te: ['kernel', 'cib', 'pe'], // the graph is pe's public result
  lrm: ['kernel', 'cib', 'ra'],
  stonith: ['kernel', 'cib', 'ra'], // fence agents have the same metadata as resource agents
  crm: ['kernel', 'cib', 'quorum', 'pe', 'te'],
  api: ['kernel', 'cib'],
  dlm: ['kernel'],
  alerts: ['kernel', 'cib', 'ra', 'stonith', 'crm', 'api'],
  remote: ['kernel', 'cib', 'lrm', 'crm'],
  language: ['kernel', 'cib', 'pe', 'api'],
  admission: ['kernel', 'cib', 'ra', 'pe', 'stonith', 'api', 'language'],
  diagnostics: ['kernel', 'cib', 'ra', 'pe', 'stonith', 'api', 'language', 'admission'], // shared by the shell and the console
  procedures: ['kernel', 'cib', 'pe', 'api', 'language', 'diagnostics'],
  services: ['kernel', 'cib', 'ra', 'pe', 'api', 'language', 'admission', 'diagnostics', 'procedures'],
  takeover: ['kernel', 'cib', 'ra', 'pe', 'api', 'language', 'admission', 'diagnostics'],
  node: [...core, 'api', 'dlm', 'alerts', 'remote', 'admission', 'diagnostics', 'procedures'],
  status: [
    'kernel',
    'cib',
    'messaging',
    'quorum',
    'pe',
    'stonith',
    'crm',
    'api',
    'alerts',
    'admission',
    'diagnostics',
    'services',
    'node',
  ],
  compat: ['kernel', 'cib', 'pe', 'crm', 'api', 'language', 'admission', 'diagnostics', 'node', 'status'],
  linux: ['kernel', 'messaging', 'lrm'], // implements their cipher and process interfaces
  machine: ['kernel', 'cib', 'ra', 'api', 'diagnostics', 'procedures', 'services', 'linux'],
  cli: ['kernel', 'cib', 'pe', 'ra', 'api', ...operations, 'takeover', 'linux', 'machine'], // pe for "what if"
  console: ['api'], // exposed to the network, so it has no cluster logic
  daemon: [...core, 'api', 'dlm', 'alerts', 'remote', ...operations, 'node', 'status', 'compat', 'linux', 'machine'],
  simulator: [...core, 'api', 'dlm', 'alerts', 'remote', ...operations, 'node', 'status'],
};

/**
 * The directories of each package, from top to bottom. A file may import from its own directory and from lower lines, but not from
 * other directories on its line. `.` is `src` itself. A package that is not listed has no subdirectories.
 */
export const directories: Readonly<Record<string, readonly string[]>> = {
  admission: ['.', 'lint'],
  cib: [
    '.',
    'acl schema',
    'xml',
    'copies',
    'changes',
    'secrets',
    'configuration',
    'options',
    'rules',
    'model secret-values',
  ],
  cli: [
    '.',
    'prompt tree',
    'commands',
    'commands/postgresql commands/stack',
    'commands/database',
    'commands/backup',
    'commands/report commands/service commands/takeover',
    'commands/cib commands/configure commands/node commands/quorum commands/ra commands/stonith',
    'commands/cluster commands/history commands/resource interpreter',
    'interpreter/pcs',
    'editing',
    'shell',
    'host',
    'options render',
  ],
  compat: ['.', 'attributes simulate corosync', 'resource', 'cib', 'monitor', 'call'],
  crm: ['.', 'dc', 'replication', 'member', 'status', 'contract'],
  daemon: [
    '.',
    'startup',
    'host host/addresses host/alert-sender host/backups host/cluster-query host/console host/readiness host/self-fencing host/versions http',
    'host/messaging host/remote http/routes',
    'host/sites',
    'host/corosync host/quorum-device http/request',
    'http/sessions',
    'host/answers host/disk host/leases host/locks host/names',
    'host/resources host/takeover',
    'host/announcer host/connections',
    'configuration',
    'host/policy host/replica host/storage',
    'host/runtime',
  ],
  diagnostics: ['questions incidents', 'outcome', 'decision', 'findings history', 'text'],
  language: ['edits', '.', 'draft', 'print', 'grammar', 'model', 'text'],
  linux: ['native', 'processes', 'system'],
  machine: ['.', 'backups', 'databases versions', 'postgresql survey volume', 'rehearsal', 'units', 'system'],
  messaging: [
    '. corosync keys',
    'heartbeat',
    'membership',
    'order quorum',
    'transport',
    'peers',
    'context',
    'wire',
    'view',
  ],
  node: ['.', 'routing', 'network', 'messaging names quorum sites', 'storage', 'context', 'addresses leases probes'],
  pe: [
    'simulate',
    'explain report',
    '.',
    'healing',
    'repair',
    'plan',
    'plan/sequence',
    'plan/steps',
    'plan/decide rolling',
    'operations placement',
    'constraints',
    'graph observe',
    'configuration',
  ],
  procedures: ['driven reboot', '.'],
  quorum: ['arbiter decision tickets witness', 'voters'],
  ra: ['.', 'replication'],
  services: [
    'execution',
    'planning',
    'keeper volume',
    'definition',
    'backups',
    'jobs recipes state steps',
    '.',
    'databases',
    'postgresql versions',
  ],
  status: ['.', 'resilience', 'standby'],
  simulator: [
    '.',
    'laws plan-check',
    'laws/liveness',
    'laws/configuration laws/daemon laws/fencing laws/membership laws/procedures laws/resources',
    'laws/shared',
    'world',
    'operators',
    'world/databases world/jobs world/volumes',
    'world/daemons',
    'world/fencing world/locks world/quorum-device',
    'configuration',
    'world/machines',
    'reporting world/network',
    'world/services',
    'plan',
    'determinism',
  ],
  stonith: ['.', 'disk fencing', 'devices', 'contract'],
  takeover: ['import/keepalived import/ldirectord', 'import', '.'],
};

/**
 * Placement and planning take an unbounded time, and a daemon whose main thread is blocked is declared lost. No chain of imports may
 * lead from that thread's entry point to these files. Reading the cluster's state is linear, and allowed.
 */
export const mainThread = {
  entry: 'packages/daemon/src/main.ts',
  mustNotLoad: ['packages/pe/src/schedule.ts', 'packages/pe/src/placement/place.ts', 'packages/pe/src/plan/plan.ts'],
} as const;

/** Paths that may import Node.js modules. */
export const mayTouchNode: readonly string[] = [
  'packages/daemon/src/',
  'packages/linux/src/',
  'packages/machine/src/',
  'packages/ra/src/installed.ts',
  'packages/cli/src/',
  'packages/console/src/',
  'packages/simulator/src/main.ts',
];

/** Node.js modules without I/O, and the packages that may import them. */
export const mayCalculate: Readonly<Record<string, readonly string[]>> = {
  cib: ['node:crypto', 'node:zlib'],
  diagnostics: ['node:util'], // to compare lines
  messaging: ['node:crypto', 'node:zlib'],
  quorum: ['node:zlib'],
  node: ['node:zlib'], // storage/records.ts
  ra: ['node:path'], // to compare the paths in MariaDB's options
  services: ['node:net', 'node:path'], // to compare addresses and paths
  takeover: ['node:net', 'node:path'], // to parse addresses and paths
};

/** Who may import whom among the packages. `docs/architecture.md` shows it as a picture; `imports.test.ts` holds the source to it. */
export const layers: Readonly<Record<string, readonly string[]>> = {
  kernel: [],
  cib: ['kernel'],
  messaging: ['kernel'],
  quorum: ['kernel'],
  ra: ['kernel'],
  pe: ['kernel', 'cib'],
  te: ['kernel', 'cib', 'pe'], // the graph is pe's public result
  lrm: ['kernel', 'cib', 'ra'],
  stonith: ['kernel', 'cib', 'ra'], // fence plugins describe themselves as agents do
  crm: ['kernel', 'cib', 'quorum', 'pe', 'te'],
  api: ['kernel', 'cib'],
  answers: ['kernel', 'cib', 'ra', 'pe', 'api'], // the same words for the shell and for pages
  cli: ['kernel', 'cib', 'pe', 'te', 'ra', 'api', 'answers'], // pe and te for "what if"
  console: ['api'], // strangers talk to it: it knows nothing of clusters
  daemon: ['kernel', 'cib', 'messaging', 'quorum', 'ra', 'pe', 'te', 'lrm', 'stonith', 'crm', 'api', 'answers'],
  simulator: ['kernel', 'cib', 'messaging', 'quorum', 'ra', 'pe', 'te', 'lrm', 'stonith', 'crm', 'daemon'], // daemon/node
};

/**
 * The folders of each package from top to bottom: a file imports from its own folder and from lines below. Folders on one
 * line do not know each other. `.` is `src` itself; a package that is not here has no other folder.
 */
export const folders: Readonly<Record<string, readonly string[]>> = {
  answers: ['questions', 'admission decision history troubles', 'drafts lint', 'language', 'text'],
  cib: ['acl schema', 'xml', 'changes', 'configuration', 'options', 'rules', 'model'],
  cli: [
    '.',
    'prompt tree',
    'commands/takeover',
    'commands commands/agents commands/configure',
    'commands/history commands/resource interpreter recipes takeover',
    'commands/cluster',
    'editing',
    'shell',
    'render',
  ],
  crm: ['.', 'dc', 'replication', 'member', 'status', 'context'],
  daemon: [
    '.',
    'host host/alert-sender host/cluster-query host/console host/self-fencing http',
    'host/messaging host/remote http/routes',
    'host/sites',
    'agent-commands host/corosync host/quorum-device http/request',
    'http/passes',
    'agent-commands/monitor',
    'agent-commands/call',
    'host/answers host/disk host/locks host/names status',
    'node',
    'node/remote-node',
    'node/routing',
    'node/alerts',
    'node/messaging node/names node/network node/quorum node/remote node/sites',
    'host/announcer host/resources',
    'host/native host/takeover',
    'host/processes',
    'configuration',
    'host/policy host/replica host/storage',
    'host/system node/storage',
    'node/context',
    'node/locks',
  ],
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
  pe: [
    'simulate',
    'decision',
    'actions',
    'graph read-status',
    'placement read-configuration',
    'constraints',
    'cluster-state',
    'config',
  ],
  quorum: ['arbiter decision tickets witness', 'base'],
  simulator: [
    '.',
    'laws',
    'world',
    'operators',
    'world/daemons',
    'world/fencing world/locks world/quorum-device',
    'configuration',
    'world/machines',
    'reporting world/network',
    'world/services',
    'plan',
    'determinism',
  ],
  stonith: ['.', 'disk fencing', 'devices', 'context'],
};

/** Packages, and folders of packages, that may use Node's modules. */
export const mayTouchNode: readonly string[] = [
  'packages/daemon/src/host/',
  'packages/daemon/src/http/',
  'packages/daemon/src/main.ts',
  'packages/daemon/src/arbiter.ts',
  'packages/daemon/src/remote.ts',
  'packages/daemon/src/replica.ts',
  'packages/daemon/src/start-replica.ts',
  'packages/daemon/src/fence-disk.ts',
  'packages/daemon/src/offline-command.ts',
  'packages/daemon/src/announcer.ts',
  'packages/daemon/src/alert-sender.ts',
  'packages/daemon/src/configuration/',
  'packages/ra/src/installed.ts',
  'packages/cli/src/',
  'packages/console/src/',
  'packages/simulator/src/main.ts',
];

/** Modules of Node that only calculate, and who may use them. */
export const mayCalculate: Readonly<Record<string, readonly string[]>> = {
  cib: ['node:crypto', 'node:zlib'],
  messaging: ['node:crypto', 'node:zlib'],
  quorum: ['node:zlib'],
  daemon: ['node:zlib'], // node/records
};

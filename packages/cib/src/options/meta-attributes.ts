/** The meta attributes of resources and alerts, the attributes of operations, and the node attributes that the cluster reads. */
import type { OptionTable } from './definition.ts';
import { healthCheck } from './health-check-type.ts';
import { absolutePaths, boolean, choice, dateTime, duration, integer, score, text } from './value-types.ts';

const role = choice(['Started', 'Stopped', 'Promoted', 'Unpromoted'], { Master: 'Promoted', Slave: 'Unpromoted' });
const requires = choice(['nothing', 'quorum', 'fencing', 'unfencing']);

/** The meta attributes that apply only to clones. */
export const cloneMeta = {
  'clone-max': {
    type: integer(0),
    defaultHelp: 'the number of nodes',
    ifInvalid: '0',
    help: 'Number of instances of a clone',
  },
  'clone-min': {
    type: integer(0),
    default: '0',
    help: 'Number of instances that must be runnable before resources ordered after the clone may start',
  },
  'clone-node-max': { type: integer(0), default: '1', ifInvalid: '0', help: 'Maximum number of instances on one node' },
  'globally-unique': {
    type: boolean,
    defaultHelp: 'true if clone-node-max is above 1',
    ifInvalid: 'false',
    help: 'The instances of a clone are not interchangeable',
  },
  interleave: {
    type: boolean,
    default: 'false',
    help: 'In an order between two clones, an instance waits only for the instance on the same node. configure clone adds interleave=true to a new clone of a primitive',
  },
  'hot-standby': {
    type: boolean,
    default: 'false',
    help: 'Resources that are colocated with the clone follow an instance whose health check passes, and stay where they are if there is none. Changes and restarts go one instance at a time',
  },
  notify: {
    type: boolean,
    default: 'false',
    help: "Call the agent's notify action before and after any instance starts, stops or changes its role; on by default for ocf:systole:notify",
  },
  ordered: {
    type: boolean,
    defaultHelp: 'false for clones, true for groups',
    help: 'Start the instances or members sequentially',
  },
  promotable: { type: boolean, default: 'false', help: 'The instances of a clone can be promoted' },
  'promoted-max': {
    type: integer(0),
    default: '1',
    ifInvalid: '0',
    formerNames: ['master-max'],
    help: 'Maximum number of promoted instances',
  },
  'promoted-node-max': {
    type: integer(0),
    default: '1',
    ifInvalid: '0',
    formerNames: ['master-node-max'],
    help: 'Maximum number of promoted instances on one node',
  },
} as const satisfies OptionTable;

/** All meta attributes of resources. Members inherit them from their group, clone or bundle, and from `rsc_defaults`. */
export const resourceMeta = {
  'target-role': { type: role, default: 'Started', help: 'The state in which the cluster keeps the resource' },
  'is-managed': {
    type: boolean,
    default: 'true',
    ifInvalid: 'false',
    help: 'The cluster may start and stop the resource',
  },
  maintenance: { type: boolean, default: 'false', help: 'Do not start, stop or monitor the resource' },
  priority: {
    type: score(),
    default: '0',
    help: 'If not all resources can run, those with a higher priority are placed first',
  },
  'resource-stickiness': {
    type: score(),
    default: '0',
    defaultHelp: '0; 1 for clone instances',
    help: 'Score added to the node on which the resource is running',
  },
  'self-healing': {
    type: boolean,
    default: 'false',
    defaultHelp:
      'false; cluster init sets it in rsc_defaults; always false for PAF and a promotable ocf:heartbeat:redis',
    help: 'Confirm ambiguous monitor failures, move after three failures, retry with backoff, and forget old failures',
  },
  'migration-threshold': {
    type: score(0),
    default: 'INFINITY',
    ifInvalid: 'INFINITY',
    defaultHelp: 'INFINITY; 3 with self-healing',
    help: 'Number of failures after which the resource is banned from a node; 0 disables this',
  },
  'failure-timeout': { type: duration, default: '0', help: 'Time after which failures expire; 0 means never' },
  'multiple-active': {
    type: choice(['stop_start', 'stop_only', 'stop_unexpected', 'block']),
    defaultHelp:
      'stop_start; stop_unexpected for ocf:systole:vip, with allow-duplicates, and for a unit started outside the cluster',
    help: 'What to do if the resource is found running on several nodes',
  },
  'client-probes': {
    type: boolean,
    default: 'true',
    help: "Other nodes regularly connect to the service's floating address and to its hot standbys, and each instance checks its own sockets. Set it in rsc_defaults for all services",
  },
  'prevent-external-start': {
    type: boolean,
    default: 'false',
    defaultHelp: 'true, unless the resource is cloned or allows duplicates',
    help: "systemd skips every start of the resource's unit on the nodes where the cluster has not started it, except during maintenance",
  },
  'allow-duplicates': {
    type: boolean,
    default: 'false',
    help: 'A second copy does no harm, so the resource starts without quorum or fencing. Never set it on anything that stores data. Databases and file systems do not inherit it. Node checks imply it',
  },
  'data-storage': {
    type: choice(['auto', 'none', 'local', 'shared', 'replicated']),
    default: 'auto',
    help: 'Where the service keeps its data: nowhere, on the disk of one node, or on storage that is shared or replicated outside the cluster. With auto, it counts as local if the node that runs the service finds data on its own disk',
  },
  'data-node': {
    type: text,
    help: 'The node that has the local data of the service. The service runs only there. The cluster sets it, and "service abandon-data" changes it',
  },
  'data-mounts': {
    type: text,
    help: 'The mount points that hold the data of the resource, separated by colons. Its start fails on a node where one is not mounted. The cluster sets it',
  },
  'fast-failover': {
    type: duration,
    default: '0',
    help: 'For a service on a replicated volume: how long its node may be without quorum before the service is killed there, and fails over without waiting for fencing. 0 disables this, and shorter values than 500ms count as 500ms. It is not inherited',
  },
  'systole-service': {
    type: text,
    help: 'The service to which the resource belongs. The service commands set it. It is not inherited, and does not affect placement',
  },
  'systole-role': {
    type: choice(['main', 'address', 'volume']),
    help: "The resource's role in the service that systole-service names",
  },
  'systole-definition': {
    type: text,
    help: 'The options of the service, as the service commands have stored them. Editing it does not change the service',
  },
  'systole-files': {
    type: text,
    help: 'The paths that the cluster copies to every node of the service. The service commands set it',
  },
  'systole-files-version': {
    type: text,
    help: 'The current version of those files. A node that lacks it catches up before it starts the service. "service publish" sets it',
  },
  'systole-release': {
    type: text,
    help: 'The current release of the service. A node that lacks it catches up before it starts the service. "service deploy --run" sets it',
  },
  'systole-unfinished-once': {
    type: text,
    help: 'The node and the deploy whose --once command has begun, and has no known result. While it is set, "service deploy --run" requires --once-checked',
  },
  'systole-unchecked': {
    type: text,
    help: "The nodes that were down when a service's program was last changed. They report its missing files even if they have never had them",
  },
  'systole-rotation': {
    type: text,
    help: 'The version of the replication password of a database, from which each node derives the password. "service rotate-password" sets it',
  },
  allow: {
    type: text,
    help: 'The networks from which a PostgreSQL database admits clients. Each node adds the missing lines to its pg_hba.conf',
  },
  databases: {
    type: text,
    help: 'The databases that the primary of PostgreSQL or MariaDB creates, each with an owner of the same name',
  },
  'server-settings': {
    type: text,
    help: 'The settings that each node gives to a database\'s server, as NAME=VALUE words. Change them with "service set --setting", which also restarts the servers if necessary',
  },
  'read-address': {
    type: boolean,
    default: 'false',
    help: "This floating IP address is a database's read-ip. It has no influence on the resources that it is colocated with",
  },
  backup: { type: text, help: 'The location of the backups of a service: a directory, or s3://BUCKET/PREFIX' },
  'backup-keep': { type: text, help: 'How far back a service can be restored; 14 days if it is not set' },
  'backup-paths': { type: text, help: 'The directories to back up, for a service that is not a database' },
  'systole-awaiting-restore': {
    type: text,
    help: 'The service is stopped until "systole restore LOCATION" has restored its data',
  },
  'systole-defaults': {
    type: text,
    help: "The timeouts and the files that the service commands have found for a service's program. Editing it does not change the service",
  },
  requires: {
    type: requires,
    defaultHelp: 'fencing if it is enabled, otherwise quorum',
    help: 'What is required before the resource may start',
  },
  critical: {
    type: boolean,
    default: 'true',
    ifInvalid: 'false',
    help: 'If this resource cannot run, the resources that it is colocated with move to a node where it can',
  },
  'allow-migrate': {
    type: boolean,
    defaultHelp: 'false; true for remote node connections, and for ocf:systole:vip with allow-duplicates',
    ifInvalid: 'false',
    help: 'Move the resource by live migration',
  },
  'allow-unhealthy-nodes': { type: boolean, default: 'false', help: 'Ignore node health when placing the resource' },
  'health-check': {
    type: healthCheck,
    help: 'HTTP, HTTPS or TCP URL, or shell command, that must succeed for a start to complete and at every monitor',
  },
  'health-check-timeout': { type: duration, default: '5s', help: 'Timeout for one attempt of the health check' },
  'role-check': {
    type: boolean,
    default: 'false',
    help: 'This ocf:systole:check passes on only one node by design, such as the primary of a database that fails over by itself',
  },
  'health-check-tolerance': {
    type: duration,
    defaultHelp: 'with self-healing, the duration of the last start; otherwise 0',
    help: 'How long the health check may fail continuously before the resource is recovered',
  },
  'standby-check': {
    type: text,
    help: 'Shell command that tests whether the resource could start, run periodically where it is stopped, and on all nodes of a hot standby',
  },
  'standby-files': {
    type: absolutePaths,
    help: 'Files and directories that must have the same content, mode and owner on all nodes that may run the resource',
  },
  'standby-files-exclude': {
    type: absolutePaths,
    help: 'Files and directories that may differ between nodes, although standby-files contains them or refers to them',
  },
  collocated: { type: boolean, default: 'true', help: 'Keep the members of a group on the same node' },
  provides: { type: choice(['unfencing']), help: 'The fence device must unfence a node before resources start there' },
  ...cloneMeta,
  'container-attribute-target': {
    type: choice(['container', 'host']),
    default: 'container',
    help: 'Whose node attributes a resource in a bundle uses',
  },
  'remote-node': { type: text, help: 'Name of the guest node that this resource runs' },
  'remote-addr': { type: text, defaultHelp: 'the value of remote-node', help: 'Address of the guest node' },
  'remote-port': { type: integer(1, 65_535), defaultHelp: '5417', help: 'Port of systole-remote on the guest node' },
  'remote-connect-timeout': { type: duration, default: '60s', help: 'Timeout for connecting to the guest node' },
  'remote-allow-migrate': {
    type: boolean,
    default: 'true',
    help: 'The connection to the guest node may move without a restart of its resources',
    unsupported: 'a live migration of the machine never stops the resources inside it',
  },
  'resource-failure-stickiness': {
    type: score(),
    help: 'Score added for each failure, in Heartbeat 2',
    unsupported: 'use migration-threshold',
  },
  'restart-type': {
    type: text,
    help: 'Restart the resource whenever one that is ordered before it restarts',
    unsupported: 'use a mandatory order constraint',
  },
} as const satisfies OptionTable;

/** Set on an operation, in its meta attributes, or in `op_defaults`. */
export const operationAttributes = {
  interval: { type: duration, default: '0', help: 'How often a recurring operation runs; 0 means not recurring' },
  timeout: {
    type: duration,
    default: '20s',
    help: 'Time after which the operation is killed and counts as failed. If none is set, a longer recommendation of the agent replaces the default',
  },
  'on-fail': {
    type: choice(['ignore', 'block', 'stop', 'demote', 'restart', 'standby', 'fence', 'restart-container', 'migrate'], {
      nothing: 'ignore',
    }),
    defaultHelp: 'restart; for stop: fence, or block if fencing is disabled',
    help: 'What to do if the operation fails',
  },
  role: { type: role, help: 'Run a recurring monitor only while the resource has this role' },
  enabled: { type: boolean, default: 'true', help: 'If false, a recurring operation is not run' },
  'start-delay': { type: duration, default: '0', help: 'How long to wait before the operation first runs' },
  'interval-origin': { type: dateTime, help: 'Run a recurring operation at multiples of its interval from this time' },
  'record-pending': {
    type: boolean,
    default: 'true',
    help: 'Show the operation in the status while it is running',
    unsupported: 'the cluster always records the operations that it has started',
  },
  requires: {
    type: requires,
    help: 'What is required before the operation may run, in Pacemaker 1',
    unsupported: 'set the meta attribute requires on the resource',
  },
} as const satisfies OptionTable;

/** Set on an alert or on one of its recipients. */
export const alertMeta = {
  enabled: { type: boolean, default: 'true', ifInvalid: 'false', help: 'If false, nothing is sent' },
  timeout: { type: duration, default: '30s', help: 'Timeout of one delivery' },
  digest: { type: duration, default: '5s', help: 'How long built-in alerts collect events into one message' },
  summary: {
    type: duration,
    default: '30s',
    help: 'How long the cluster must be quiet before built-in alerts send the events that affect no service; 0 sends them like all others',
  },
  'timestamp-format': { type: text, default: '%H:%M:%S.%6N', help: 'Format of CRM_alert_timestamp, as for date(1)' },
} as const satisfies OptionTable;

export const nodeAttributes = {
  standby: { type: boolean, default: 'false', help: 'Move all resources off the node' },
  maintenance: { type: boolean, default: 'false', help: 'Do not start, stop or monitor any resource on the node' },
} as const satisfies OptionTable;

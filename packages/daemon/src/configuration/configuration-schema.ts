/** The settings of `systole.yaml`. `docs/reference/configuration.md` is generated from this schema. */
import { strictObject } from '@systole/api/strict-object';
import { clusterMembersMax } from '@systole/kernel';
import { disksMax } from '@systole/stonith';
import { type Static, Type } from 'typebox';
import { clusterName, duration, nodeName, optional, port, required, siteName, text } from './settings-file.ts';

/** Maximum number of sites and arbiters that vote on tickets, including this site. */
export const siteVotersMax = 7;

const hostName = Type.String({ pattern: '^[A-Za-z0-9.:_-]{1,253}$', description: 'a host name or an IP address' });
const byte = Type.Integer({ minimum: 0, maximum: 255 });
const listenAddress = Type.Union([port, text]);
const tieBreaker = Type.Union([Type.Literal('lowest'), Type.Literal('highest'), Type.Array(nodeName, { minItems: 1 })]);

const link = strictObject({
  id: optional(Type.Integer({ minimum: 0, maximum: 7 }), 'Link number, the same on all nodes.', 'Position in the list'),
  address: optional(
    text,
    "This node's IP address on the link. While the address is missing, the link is down. Set either `address` or `interface`.",
  ),
  interface: optional(text, 'Network interface, such as `eth0`, whose first address is used.'),
  multicast: optional(
    text,
    'Multicast group, the same on all nodes. Known peers that it does not reach get unicast instead. Set `multicast`, `peers` or both.',
  ),
  peers: optional(
    Type.Array(text, { maxItems: 32 }),
    'Unicast addresses of the other nodes, as `HOST` or `HOST:PORT`, in the order of `nodes` without this node.',
  ),
  port: optional(port, 'UDP port, the same on all nodes.', '`5405`'),
  ttl: optional(byte, 'Time to live of multicast packets: 1 stays on the subnet, and 0 on this host.', '`1`'),
  priority: optional(byte, 'The link with the highest priority is preferred.', '`0`'),
  mtu: optional(
    Type.Integer({ minimum: 576, maximum: 65_535 }),
    'Maximum size of an IP packet in bytes. Larger messages are fragmented.',
    '`1500`',
  ),
  mode: optional(
    Type.Union([Type.Literal('auto'), Type.Literal('multicast'), Type.Literal('unicast')]),
    'How packets are sent. `auto` uses multicast, and falls back to unicast.',
    '`auto` with `multicast`, otherwise `unicast`',
  ),
  loopback: optional(
    Type.Boolean(),
    "Several nodes run on this host, each on its own port, and must receive one another's multicast.",
    '`true` for loopback addresses',
  ),
});

const timing = strictObject({
  profile: optional(
    Type.Union([Type.Literal('lan'), Type.Literal('wan'), Type.Literal('fast'), Type.Literal('custom')]),
    'Defaults for the other timing settings. `custom` is the same as `lan`.',
    '`lan`',
  ),
  heartbeat: optional(duration, 'Interval between heartbeats, at least 10 ms.', 'From the profile'),
  suspect: optional(
    duration,
    'Heartbeat timeout, after which a node is lost. At least three heartbeat intervals.',
    'From the profile',
  ),
  suspect_max: optional(
    duration,
    'Upper limit of the timeout, which is extended for a node that has recently reported stalls.',
    'From the profile',
  ),
});

const quorumDevice = strictObject({
  arbiter: optional(
    Type.Array(text, { minItems: 1, maxItems: 5 }),
    'One to five arbiters, as `HOST` or `HOST:PORT` (default port 5416). A majority of them must agree.',
  ),
  disk: optional(
    text,
    'Shared block device, of which 264 KiB are used, starting at the second MiB. `systole quorum device add` initializes it. Otherwise run `systoled --make-witness`, and run that again before an added node starts.',
  ),
  http: optional(
    Type.String({ pattern: '^https?://', maxLength: 4096, description: 'an http:// or https:// URL' }),
    'URL of an object on a server that supports strong ETags, `If-Match` and `If-None-Match`.',
  ),
  http_token: optional(text, 'File that contains the bearer token for `http`.'),
  s3_credentials: optional(
    text,
    'File with `aws_access_key_id` and `aws_secret_access_key`, and optionally `aws_session_token` and `region`. Requests to `http` are then signed for S3.',
  ),
  algorithm: optional(
    Type.Union([Type.Literal('ffsplit'), Type.Literal('last_man_standing')]),
    '`ffsplit` gives the vote to one half of an even split. `last_man_standing` gives it to one partition of any size, down to a single node.',
    '`ffsplit`',
  ),
  votes: optional(
    Type.Integer({ minimum: 1, maximum: 255 }),
    'Votes of the device.',
    '`1`; with `last_man_standing`, one less than all nodes together',
  ),
  tie_breaker: optional(tieBreaker, 'The node whose partition is preferred if nothing else decides.', '`lowest`'),
  heuristics: optional(
    Type.Array(Type.Array(text, { minItems: 1 }), { maxItems: 16 }),
    'Commands to run on each node, each as a list of program and arguments. A partition in which all succeed is preferred.',
  ),
});

const quorum = strictObject({
  votes: optional(
    Type.Record(Type.String(), byte),
    'Votes per node, from 0 to 255, such as `{ n1: 2 }`.',
    '`1` for each node',
  ),
  expected_votes: optional(
    Type.Integer({ minimum: 1 }),
    'The total below which `allow_downscale` does not shrink the cluster.',
    'The sum of all votes',
  ),
  two_node: optional(
    Type.Union([Type.Boolean(), Type.Literal('auto')], { description: 'true, false or auto' }),
    'One of two nodes has quorum, and fencing resolves a split brain. `true` requires exactly two nodes. `auto` is valid for any cluster, and applies while exactly two nodes vote and there is no quorum device.',
    '`false`',
  ),
  wait_for_all: optional(
    Type.Boolean(),
    'After a cold start, there is no quorum until all nodes have been seen. `systole quorum proceed` ends the wait.',
    '`true` in two-node mode and with `last_man_standing`',
  ),
  auto_tie_breaker: optional(
    Type.Union([Type.Literal(false), tieBreaker]),
    'Exactly half of the votes is enough if that half contains the tie-breaker node. Of a list, the first node that was a member before the split counts.',
    '`false`',
  ),
  last_man_standing: optional(Type.Boolean(), 'Stop counting the votes of nodes that stay offline.', '`false`'),
  last_man_standing_window: optional(duration, 'How long a node must be offline for `last_man_standing`.', '`10s`'),
  allow_downscale: optional(
    Type.Boolean(),
    'Immediately stop counting the votes of a node that shuts down gracefully.',
    '`false`',
  ),
  device: optional(quorumDevice, 'A vote outside the cluster. Set exactly one of `arbiter`, `disk` and `http`.'),
});

const site = strictObject({
  name: required(siteName, 'Name of this site, the same on all of its nodes.'),
  key: optional(text, 'Key file shared by all sites and their arbiters.', '`/etc/systole/site-key`'),
  voters: required(
    Type.Record(Type.String({ pattern: '^[A-Za-z0-9_.-]{1,64}$' }), Type.Array(text, { minItems: 1, maxItems: 32 }), {
      minProperties: 1,
      maxProperties: siteVotersMax - 1,
    }),
    'Up to six other sites and arbiters by name, each with a list of addresses, as `HOST` or `HOST:PORT` (default port 5416).',
  ),
  port: optional(port, 'UDP port on which this node listens for the other voters.', '`5416`'),
});

const api = strictObject({
  socket: optional(text, 'Unix socket for the shell and the HTTP API.', '`systole.sock` in `run`'),
  group: optional(
    text,
    'Group whose members may use the socket, in addition to root. They have full access unless the cluster property `enable-acl` is set.',
  ),
});

const webConsole = strictObject({
  listen: optional(listenAddress, 'Where the web console listens, as `PORT` or `ADDRESS:PORT`.', 'Disabled'),
  may: optional(
    Type.Union([Type.Literal('look'), Type.Literal('operate'), Type.Literal('configure')]),
    'The most that any user may do in the console, regardless of roles. `look` is read-only.',
    '`operate`',
  ),
  names: optional(
    Type.Array(hostName, { maxItems: 32 }),
    'Additional host names and addresses for the generated certificate, which always covers the node name, `localhost` and the address of the first link.',
  ),
  certificate: optional(
    text,
    'TLS certificate for the console and metrics, as a PEM file that only root needs to read. A renewed one is used within a minute, unless it has expired or does not match the key.',
    'Generated',
  ),
  key: optional(text, 'Private key of that certificate, without a passphrase.', 'Generated'),
});

const metrics = strictObject({
  listen: required(listenAddress, 'Where to listen, as `PORT` or `ADDRESS:PORT`. The port must be at least 1024.'),
  open: optional(
    Type.Array(Type.Union([Type.Literal('here'), Type.Literal('health')]), { maxItems: 2 }),
    'Endpoints that need no token.',
  ),
  tokens: optional(
    Type.Array(Type.String({ pattern: '^[0-9a-f]{64}$', description: 'a SHA-256 digest of 64 hexadecimal digits' }), {
      maxItems: 8,
    }),
    'SHA-256 digests of the accepted tokens.',
    'The token derived from the cluster key',
  ),
});

const disks = strictObject({
  devices: required(
    Type.Array(text, { minItems: 1, maxItems: disksMax }),
    'One to three block devices, the same on all nodes. Use stable paths, such as `/dev/disk/by-id/…`.',
  ),
  start: optional(
    Type.Union([Type.Literal('always'), Type.Literal('clean')]),
    'With `clean`, a fenced node does not start until you run `systole sbd message NODE clear`.',
    '`always`',
  ),
  timeout_action: optional(
    Type.Union([Type.Literal('reboot'), Type.Literal('off'), Type.Literal('crashdump')]),
    'What a node without a watchdog does when it can no longer read its disks.',
    '`reboot`',
  ),
});

const policyInputs = strictObject({
  count: optional(Type.Integer({ minimum: 0, maximum: 100_000 }), 'Maximum number of files; 0 keeps none.', '`1000`'),
  bytes: optional(
    Type.Integer({ minimum: 65_536, maximum: 17_179_869_184 }),
    'Maximum total size. In a small cluster, one file takes about 2 KB.',
    '`67108864`',
  ),
});

const logLevels = ['fatal', 'error', 'warn', 'info', 'debug', 'trace'];
const log = strictObject({
  level: optional(
    Type.Union(logLevels.map((level) => Type.Literal(level))),
    'Minimum level of logged events.',
    '`info`',
  ),
});

export const configurationSchema = strictObject({
  cluster: required(
    clusterName,
    'Cluster name, up to 64 characters. Clusters with different names can share a multicast group and port.',
  ),
  wire_name: optional(
    clusterName,
    'The name that nodes, arbiters and witnesses use for the cluster. `systole cluster rename` saves the original name here.',
    'Same as `cluster`',
  ),
  node: optional(
    nodeName,
    'Unique name of this node: letters, digits, dots, underscores and hyphens.',
    'The short host name',
  ),
  nodes: optional(
    Type.Array(nodeName, { maxItems: clusterMembersMax }),
    'The expected nodes; this one may be omitted. A node can join only if it is listed here or in the CIB.',
    'This node',
  ),
  initial_fencing_grace: optional(
    duration,
    'Copied to the cluster property `fencing-grace` when the cluster first forms, and not used afterwards.',
  ),
  initial_self_healing: optional(
    Type.Boolean(),
    'Sets the resource default `self-healing` when the cluster first forms, and is not used afterwards.',
    '`false`',
  ),
  state: optional(
    text,
    'Directory for the CIB and other state that must survive a power failure.',
    '`/var/lib/systole`',
  ),
  run: optional(
    text,
    'Directory for state that must survive a daemon restart but be cleared at boot, such as which agents are running. A copy of the service records is kept in `/dev/shm/systole-…`.',
    '`/run/systole`',
  ),
  key: optional(text, 'Cluster key file, with mode 0600 and the same content on all nodes.', '`/etc/systole/key`'),
  links: optional(
    Type.Array(link, { minItems: 1, maxItems: 8 }),
    'One to eight networks that connect the nodes. Required unless `messaging` is set.',
  ),
  former_peers: optional(
    Type.Record(Type.String({ pattern: '^[0-7]$' }), Type.Array(text), { additionalProperties: false }),
    'Addresses of the machines that this cluster has replaced, by link number. They are notified, so that they stop their resources. `systole restore --peers` writes this setting.',
  ),
  messaging: optional(Type.Literal('corosync'), 'Send cluster traffic through Corosync instead of `links`.'),
  link_mode: optional(
    Type.Union([Type.Literal('passive'), Type.Literal('active'), Type.Literal('rotate')]),
    '`passive` sends data over the best link, `active` over all links, and `rotate` over each in turn. Heartbeats always use all links.',
    '`passive`',
  ),
  timing: optional(timing, 'How quickly a failed node is detected. Use the same values on all nodes.'),
  quorum: optional(quorum, 'How votes are counted. Use the same values on all nodes.'),
  site: optional(site, 'Makes this cluster one site of a multi-site cluster.'),
  agents: optional(
    Type.Array(text, { maxItems: 64 }),
    "Directories to search for agents before the system's: an OCF root that contains `resource.d`, a directory named `init.d`, or a directory of fence agents.",
  ),
  environment_file: optional(
    text,
    'File of `NAME=value` lines for agents, fence agents, alert agents, webhooks and HTTP witnesses, such as `https_proxy`, `SSL_CERT_FILE` or cloud credentials. Values may be quoted, and are not expanded. Give it mode 0600 if it holds secrets. `systole takeover begin` creates it from the environment files of Pacemaker and sbd.',
  ),
  api: optional(api, 'Access to the daemon from this machine.'),
  console: optional(webConsole, 'The web console. `systole console enable` writes this section.'),
  metrics: optional(metrics, 'The monitoring endpoints. `systole metrics enable` writes this section.'),
  realtime: optional(
    Type.Boolean(),
    'Request real-time scheduling for the thread that sends heartbeats. The daemon also runs if the request is denied.',
    '`true`',
  ),
  watchdog: optional(text, 'Watchdog device, such as `/dev/watchdog`.'),
  watchdog_module: optional(
    text,
    'Kernel module that the daemon loads if the watchdog device does not exist, such as `softdog`.',
  ),
  watchdog_timeout: optional(
    duration,
    'Watchdog timeout in whole seconds, as `10s` or `10`. With `disks`, the timeout stored on the disks applies instead.',
    "The driver's",
  ),
  disks: optional(disks, 'Shared disks through which this node can be fenced, as with SBD.'),
  policy_inputs: optional(
    policyInputs,
    'Retention of the policy engine inputs that the DC saves in `policy-inputs` under `state`. The oldest are deleted first.',
  ),
  log: optional(log, 'Logging. The daemon writes one JSON line per event to standard output.'),
  message_max: optional(
    Type.Integer({ minimum: 65_536, maximum: 16_777_216 }),
    'Maximum message size in bytes, the same on all nodes. It also limits the size of the CIB.',
    '`16777216`',
  ),
});

/** The file as written, before defaults are applied. */
export type WrittenConfiguration = Static<typeof configurationSchema>;
export type WrittenLink = Static<typeof link>;

/** The commands of the `cluster` and `quorum` levels that change the nodes and votes of a running cluster. */
import { any, type Command, type Level, many, one, optional } from '../interpreter/command-tree.ts';
import { addDeviceOptions, addOptions, addressOptions, drainOptions, replaceOptions } from '../options/members.ts';

const members = () => import('../commands/cluster/members.ts');
const quorumSettings = () => import('../commands/quorum/settings.ts');

const online =
  'All nodes must be online. No service is interrupted. If the command is interrupted, repeat it on the same node.';

const fenceDevices =
  'If a power or fabric fence device is already configured for the node, the command asks whether it controls the ' +
  'machine that will join. Without a terminal, it requires --trust-fence-devices.';

export const memberCommands: readonly Command[] = [
  {
    word: 'add',
    needsCluster: true,
    summary: 'add a node to the running cluster',
    safety: { simulatedAs: 'procedure add' },
    usage: ['NODE [ADDRESS …] [--trust-fence-devices]'],
    details:
      'Run this on an existing node, and then "cluster join" on the new machine. The node starts in standby, and ' +
      'its vote counts once it has joined. Give one address per link; they are required for unicast links.\n\n' +
      'Two-node mode ends when a third node joins. When a second node is added and fencing is enabled, two-node ' +
      `mode is enabled. Nodes that are offline learn of the new one when they return.\n\n${fenceDevices}`,
    options: addOptions,
    examples: ['systole cluster add n3 10.0.0.3'],
    arguments: [one('NODE', 'text'), any('ADDRESS', 'text')],
    isRaw: true,
    run: async (context, args) => (await members()).add(context, args),
  },
  {
    word: 'replace',
    needsCluster: true,
    summary: 'prepare to replace the machine of a node, keeping its name',
    safety: { simulatedAs: 'procedure replace' },
    usage: ['NODE [ADDRESS …] [--drain] [--trust-fence-devices]'],
    details:
      'Run this on another node, and then "cluster join" on the new machine. The node must be offline, unless you use ' +
      '--drain. It stays in standby until "node online". With unicast, give the new addresses if they change, one per link.\n\n' +
      fenceDevices,
    options: replaceOptions,
    examples: ['systole cluster replace n2 10.0.0.12 --drain'],
    arguments: [one('NODE', 'node'), any('ADDRESS', 'text')],
    isRaw: true,
    run: async (context, args) => (await members()).replace(context, args),
  },
  {
    word: 'remove',
    summary: 'permanently remove a node from the cluster',
    safety: { simulatedAs: 'procedure remove' },
    usage: ['NODE [--drain]'],
    details:
      'Run this on another node. The node must be offline, unless you use --drain. If two nodes remain without a ' +
      'quorum device, and fencing is enabled, two-node mode is enabled.',
    options: drainOptions,
    examples: ['systole cluster remove n3 --drain'],
    arguments: [one('NODE', 'node'), any('OPTION', 'text')],
    isRaw: true,
    run: async (context, args) => (await members()).remove(context, args),
  },
  {
    word: 'cancel',
    needsCluster: true,
    summary: 'cancel the procedure that is in progress or has failed',
    safety: { simulatedAs: 'procedure cancel' },
    details:
      'A procedure of a node, such as adding, replacing, removing, restarting or rebooting it, runs alone, except for the addition and removal of services. Procedures of unrelated ' +
      'services run concurrently; if several are in progress, specify the service. ' +
      '"systole status" shows them. Cancelling a procedure restores the standby state and the votes of its node where possible, ' +
      'and lets the next one start. To resume a procedure instead, repeat its command. ' +
      'With --force, a procedure is abandoned if it has failed or can no longer be rolled back, or when its rollback times out or needs an offline node.',
    arguments: [optional('SERVICE', 'resource')],
    run: async (context, [service]) => (await members()).cancel(context, service),
  },
  {
    word: 'address',
    needsCluster: true,
    summary: 'change the IP address that a node uses for cluster traffic',
    safety: { simulatedAs: 'procedure address' },
    usage: ['NODE ADDRESS [--link N] [--port N]'],
    details:
      'First add the new address to the machine, and keep the old one until the command has finished. If the ' +
      `cluster has only one link, a temporary second link carries its traffic during the change.\n\n${online}`,
    options: addressOptions,
    examples: ['systole cluster address n2 10.0.0.12'],
    arguments: [any('NODE ADDRESS', 'node')],
    isRaw: true,
    run: async (context, args) => (await import('../commands/cluster/node-address.ts')).changeAddress(context, args),
  },
];

export const quorumSettingCommands: readonly (Command | Level)[] = [
  {
    word: 'set',
    needsCluster: true,
    summary: 'change a quorum setting on all nodes',
    safety: { simulatedAs: 'tieRule' },
    usage: [
      'two_node auto|off',
      'wait_for_all on|off|default',
      'auto_tie_breaker lowest|highest|NODE,…|off',
      'last_man_standing on|off',
      'last_man_standing_window DURATION|default',
      'allow_downscale on|off',
      'expected_votes VOTES|default',
    ],
    details:
      'With two_node, one node has quorum whenever exactly two nodes vote and there is no quorum device; fencing ' +
      'resolves a split brain. With auto_tie_breaker, the half that contains the given node has quorum. Turn one ' +
      'rule off before you set another.\n\nlast_man_standing stops counting the votes of nodes that stay offline for the ' +
      'window. allow_downscale does so for nodes that shut down gracefully, but not below ' +
      `expected_votes.\n\n${online}`,
    examples: ['systole quorum set two_node auto', 'systole quorum set auto_tie_breaker n1,n2'],
    arguments: [
      one('NAME', [
        'two_node',
        'wait_for_all',
        'auto_tie_breaker',
        'last_man_standing',
        'last_man_standing_window',
        'allow_downscale',
        'expected_votes',
      ]),
      one('VALUE', 'text'),
    ],
    run: async (context, args) => (await quorumSettings()).set(context, args),
  },
  {
    word: 'votes',
    needsCluster: true,
    summary: 'set the number of votes of nodes',
    safety: { simulatedAs: 'votes' },
    details: `A node has 0 to 255 votes, and one by default.\n\n${online}`,
    examples: ['systole quorum votes n1=2 n4=0'],
    arguments: [many('NODE=VOTES', 'text')],
    run: async (context, args) => (await quorumSettings()).setVotes(context, args),
  },
  {
    word: 'device',
    summary: 'add or remove an arbiter or witness',
    children: [
      {
        word: 'add',
        needsCluster: true,
        summary: 'add a quorum device on all nodes',
        safety: { simulatedAs: 'quorumDevice' },
        usage: ['arbiter HOST[:PORT] …', 'disk PATH', 'http URL [--token-file FILE | --s3-credentials FILE]'],
        details:
          'An arbiter must already be running; the change is rolled back unless it votes within five seconds. ' +
          'Every node tests a witness first, also with --dry-run. An HTTP server must accept a conditional write and reject a stale one. ' +
          'A disk must be writable and shared, and is initialized. ' +
          `Two-node mode does not apply while there is a device. To replace a device, remove it first.\n\n${online}`,
        options: addDeviceOptions,
        examples: [
          'systole quorum device add arbiter 10.0.0.9',
          'systole quorum device add http https://s3.example.com/quorum/web --s3-credentials /etc/systole/s3',
        ],
        arguments: [one('arbiter|disk|http', ['arbiter', 'disk', 'http']), many('LOCATION', 'text')],
        isRaw: true,
        run: async (context, args) => (await quorumSettings()).addDevice(context, args),
      },
      {
        word: 'remove',
        aliases: ['delete'],
        needsCluster: true,
        summary: 'remove the quorum device from all nodes',
        safety: { simulatedAs: 'quorumDevice' },
        details: `The device does not have to be reachable.\n\n${online}`,
        arguments: [],
        run: async (context) => (await quorumSettings()).removeDevice(context),
      },
    ],
  },
];

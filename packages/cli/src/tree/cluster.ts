/** The `cluster`, `quorum`, `net` and `key` levels. */
import { any, type Level, many, one, optional } from '../interpreter/command-tree.ts';
import { readCommandOptions } from '../shell/command-options.ts';
import { memberCommands, quorumSettingCommands } from './members.ts';
import {
  initOptions,
  inviteOptions,
  joinOptions,
  rotateKeyOptions,
  startOptions,
  stopOptions,
  tokenOptions,
} from '../options/cluster.ts';

const setupCommands = () => import('../commands/cluster/setup.ts');
const wholeCluster = () => import('../commands/cluster/whole-cluster.ts');
const netCommands = () => import('../commands/net.ts');
const keyCommands = () => import('../commands/key.ts');
const clusterCommands = () => import('../commands/cluster/cluster.ts');
const quorumCommands = () => import('../commands/quorum/quorum.ts');
const nameCommands = () => import('../commands/cluster/rename-and-compare.ts');

export const cluster: Level = {
  word: 'cluster',
  summary: 'set up the cluster, control the local daemon and check cluster health',
  alone: async (context) => (await clusterCommands()).status(context),
  children: [
    {
      word: 'init',
      summary: 'create a new cluster with this machine as its first node',
      safety: 'bypasses-daemon',
      usage: ['--name CLUSTER [--watchdog | --start] [OPTION …]'],
      details:
        'Writes the configuration file and a new cluster key, and prints the join command for the other machines.\n\n' +
        'With --watchdog or --start, that is all: the daemon starts now and at boot, and the cluster grows as machines join. ' +
        'The watchdog timeout is 8 s on a physical machine; otherwise, or with --fencing-grace, it is the grace period, and at least 5 s. A failover that needs fencing takes twice that, plus 2 s.\n\n' +
        'Without them, only the files are written. List all nodes with --nodes, and start each with "systole cluster start".',
      options: initOptions,
      examples: [
        'systole cluster init --name shop --watchdog',
        'systole cluster init --name shop --address 10.0.0.1 --nodes n1,n2,n3',
      ],
      arguments: [any('OPTION', 'text')],
      isRaw: true,
      run: async (context, args) => (await setupCommands()).init(context, args),
    },
    {
      word: 'join',
      summary: 'add this machine to an existing cluster',
      safety: { simulatedAs: 'procedure add' },
      usage: ['[TOKEN | - | --token-file FILE] [--address ADDRESS | --interface NAME] [OPTION …]'],
      details:
        'With a token from "cluster init --watchdog", "cluster init --start" or "cluster invite", adds this machine to the cluster, ' +
        'and starts the daemon now and at boot. If the cluster uses a watchdog, Systole can then reset this machine. ' +
        'A failed join is rolled back.\n\nWith any other token, only writes the configuration file and the cluster key. ' +
        'If the cluster has several links, give one address per link, separated by commas.\n\nOn a terminal, it prompts for a missing token.',
      options: joinOptions,
      arguments: [any('TOKEN', 'text')],
      isRaw: true,
      run: async (context, args) => (await setupCommands()).join(context, args),
    },
    {
      word: 'invite',
      needsCluster: true,
      summary: 'print a join command with which new machines add themselves',
      safety: 'harmless',
      details:
        'Each machine that runs the command is added to the cluster, sets up a watchdog if this node has one, and starts its daemon. ' +
        'The token does not contain the cluster key, but lets root on any machine obtain it, over TLS. This node listens on a TCP port until ' +
        'the token expires, the machine reboots, the key is rotated, or you run "systole cluster token --revoke".',
      options: inviteOptions,
      arguments: [any('OPTION', 'text')],
      isRaw: true,
      run: async (context, args) => (await import('../commands/cluster/admit.ts')).invite(context, args),
    },
    {
      word: 'token',
      summary: 'print a single-use token with which a machine joins',
      safety: 'harmless',
      usage: ['[--expires DURATION] [--port N] [--dir DIRECTORY]', '--revoke'],
      details:
        'The token does not contain the cluster key. Root on the new machine exchanges it for the key over TLS, on a TCP port ' +
        'that this node opens until then. Print one token for each machine.',
      options: tokenOptions,
      arguments: [any('OPTION', 'text')],
      isRaw: true,
      run: async (context, args) => (await setupCommands()).token(context, args),
    },
    {
      word: 'serve-token',
      isHidden: true,
      summary: 'serve a token that expires; used by cluster invite and cluster token',
      safety: 'harmless',
      arguments: [],
      run: async (context) => (await import('../commands/cluster/admit.ts')).serve(context),
    },
    {
      word: 'start',
      needsCluster: true,
      changesMachine: true,
      summary: 'start the daemon on this node',
      safety: { simulatedAs: 'procedure restart' },
      details: 'With --wait, returns when the cluster has quorum and a designated controller (DC).',
      options: startOptions,
      arguments: [optional('--all', ['--all'])],
      isRaw: true,
      run: async (context, args) =>
        readCommandOptions(args, startOptions).values.all === true
          ? (await wholeCluster()).startAll(context)
          : (await clusterCommands()).service(context, 'start'),
    },
    {
      word: 'stop',
      summary: 'shut down this node gracefully: move its resources away and stop the daemon',
      safety: { simulatedAs: 'procedure stop' },
      details:
        'While other nodes are online, it requires --force if a service would stop, because it cannot move or quorum is lost. Asks first on a terminal. With --wait, it first verifies that the services have started elsewhere, and otherwise moves them back and fails. It then returns when the daemon has exited.',
      options: stopOptions,
      arguments: [optional('--all', ['--all'])],
      isRaw: true,
      run: async (context, args) =>
        readCommandOptions(args, stopOptions).values.all === true
          ? (await wholeCluster()).stopAll(context)
          : (await import('../commands/cluster/stop.ts')).stop(context),
    },
    {
      word: 'restart',
      needsCluster: true,
      changesMachine: true,
      summary: 'restart the daemon on this node',
      safety: { simulatedAs: 'procedure restart' },
      details:
        'The restart waits for any other procedure, so running it on all nodes at once restarts one after another. ' +
        'It is refused if the other nodes would lose quorum and stop resources, or if a service cannot run on them. ' +
        'With --force, or without quorum, it starts immediately.',
      arguments: [],
      run: async (context) => (await clusterCommands()).service(context, 'restart'),
    },
    {
      word: 'enable',
      needsCluster: true,
      changesMachine: true,
      summary: 'start the daemon at boot',
      safety: 'harmless',
      arguments: [],
      run: async (context) => (await clusterCommands()).service(context, 'enable'),
    },
    {
      word: 'disable',
      needsCluster: true,
      changesMachine: true,
      summary: 'do not start the daemon at boot',
      safety: 'harmless',
      arguments: [],
      run: async (context) => (await clusterCommands()).service(context, 'disable'),
    },
    {
      word: 'status',
      summary: 'show the daemon state, membership and quorum',
      safety: 'read-only',
      arguments: [],
      run: async (context) => (await clusterCommands()).status(context),
    },
    {
      word: 'health',
      summary: 'run every check of the set-up: configuration, resilience, fence devices, nodes and this machine',
      safety: 'read-only',
      details:
        'Lists the problems that "status" reports, and runs the checks of "verify", "resilience", "stonith verify" and ' +
        '"cluster diff". It changes nothing, and fences no node. Testing the fence devices requires write permission.\n\n' +
        'Exits with status 1 if the status or the configuration has an error, or if the cluster would not survive the loss of ' +
        'a node. Other weak points, fence devices that fail from this node, and differences between nodes are warnings, which do not affect the exit status.',
      arguments: [],
      run: async (context) => (await import('../commands/cluster/health.ts')).health(context),
    },
    {
      word: 'wait_for_startup',
      aliases: ['wait-for-startup'],
      summary: 'wait until the cluster has quorum and a designated controller (DC)',
      safety: 'read-only',
      details: 'The default timeout is 60 seconds.',
      arguments: [optional('SECONDS', 'text')],
      run: async (context, args) => (await clusterCommands()).waitForStartup(context, args),
    },
    {
      word: 'crash_test',
      needsCluster: true,
      aliases: ['crash-test', 'test'],
      changesMachine: true,
      summary: 'inject a failure to test how the cluster recovers',
      safety: { simulatedAs: 'procedure crashTest' },
      usage: ['kill-daemon', 'fence-node NODE', 'split-brain [SECONDS]'],
      details:
        'kill-daemon kills the daemon on this node. fence-node fences another node. split-brain temporarily ' +
        'isolates this node from the others.\n\n' +
        'Each test lists the affected resources and asks for confirmation. The test is refused if no device can ' +
        'fence the affected node. It waits for any other procedure, and fails if a service does not fail over.',
      arguments: [
        one('kill-daemon|fence-node|split-brain', ['kill-daemon', 'fence-node', 'split-brain']),
        optional('NODE|SECONDS', 'node'),
      ],
      run: async (context, args) => await (await import('../commands/cluster/crash-test.ts')).crashTest(context, args),
    },
    {
      word: 'diff',
      answers: true,
      summary: 'compare versions, settings and agents across nodes',
      safety: 'read-only',
      details:
        'Specify "all" to also list identical items. Agents are compared by an eight-digit checksum of the ' +
        'executable. Exits with status 1 if the nodes differ.',
      arguments: [optional('all', ['all'])],
      run: async (context, args) => (await nameCommands()).compare(context, args),
    },
    {
      word: 'rename',
      summary: 'rename the cluster without downtime',
      safety: { simulatedAs: 'renameCluster' },
      details:
        'All configured nodes must be online. Only the display name changes: cluster traffic, arbiters and ' +
        "witness disks keep using the original name, which is saved as wire_name in each node's configuration " +
        'file.',
      arguments: [one('NAME', 'text')],
      run: async (context, args) => (await nameCommands()).rename(context, args),
    },
    ...memberCommands,
  ],
};

export const quorum: Level = {
  word: 'quorum',
  summary: 'show, configure or override quorum',
  alone: async (context) => (await quorumCommands()).status(context),
  children: [
    {
      word: 'status',
      summary: 'show votes and missing nodes',
      safety: 'read-only',
      arguments: [],
      run: async (context) => (await quorumCommands()).status(context),
    },
    {
      word: 'proceed',
      summary: 'stop waiting for all nodes when the cluster first starts',
      safety: 'override',
      details:
        'Nodes that do not join within dc-deadtime are considered lost and are fenced. ' +
        'If one of them is running and fencing does not stop it, the result is a split brain.',
      arguments: [],
      needsCluster: true,
      run: async (context) => (await quorumCommands()).proceed(context),
    },
    {
      word: 'force',
      aliases: ['unblock'],
      summary: 'force quorum without a majority',
      safety: 'override',
      details:
        'Use this only if the missing nodes are powered off and will stay off. If one of them is still running, ' +
        'the result is a split brain: resources run twice and data may be corrupted.',
      arguments: [],
      needsCluster: true,
      run: async (context) => (await quorumCommands()).force(context),
    },
    ...quorumSettingCommands,
  ],
};

export const net: Level = {
  word: 'net',
  aliases: ['messaging', 'corosync'],
  summary: 'show and configure cluster network links and heartbeat timing',
  alone: async (context) => (await netCommands()).showNetwork(context),
  children: [
    {
      word: 'status',
      aliases: ['show'],
      summary: 'show links, peers and membership',
      safety: 'read-only',
      arguments: [],
      run: async (context) => (await netCommands()).showNetwork(context),
    },
    {
      word: 'get',
      summary: 'show one messaging setting, or all of them',
      safety: 'read-only',
      details: 'The settings are link_mode, timing.heartbeat, timing.suspect and timing.suspect_max.',
      arguments: [optional('NAME', ['link_mode', 'timing.heartbeat', 'timing.suspect', 'timing.suspect_max'])],
      run: async (context, args) => (await netCommands()).getValue(context, args),
    },
    {
      word: 'set',
      summary: 'change a messaging setting on all nodes',
      safety: { simulatedAs: 'heartbeat' },
      details: 'The settings are link_mode, timing.profile, timing.heartbeat, timing.suspect and timing.suspect_max.',
      arguments: [
        one('NAME', ['link_mode', 'timing.profile', 'timing.heartbeat', 'timing.suspect', 'timing.suspect_max']),
        one('VALUE', 'text'),
      ],
      run: async (context, args) => (await netCommands()).setValue(context, args),
    },
    {
      word: 'record',
      summary: 'save the last minute of messaging activity for "systoled --replay"',
      safety: 'read-only',
      arguments: [optional('FILE', 'file')],
      run: async (context, args) => (await netCommands()).record(context, args),
    },
    {
      word: 'link',
      summary: 'show, add, change and remove network links',
      children: [
        {
          word: 'show',
          aliases: ['list', 'status'],
          summary: 'show the state, round-trip time and packet loss of each link and peer',
          safety: 'read-only',
          arguments: [optional('LINK', 'text')],
          run: async (context, args) => (await netCommands()).showLinks(context, args),
        },
        {
          word: 'add',
          summary: 'add a link on all nodes',
          safety: { simulatedAs: 'addLink' },
          usage: [
            'NODE=ADDRESS … [multicast=GROUP] [port=N] [priority=N] [mtu=N] [mode=auto|multicast|unicast] [ttl=N]',
          ],
          details:
            'Each node validates its address first. The change is rolled back unless all members respond on the new ' +
            'link.',
          arguments: [many('NODE=ADDRESS', 'text')],
          isRaw: true,
          run: async (context, args) => (await netCommands()).addLink(context, args),
        },
        {
          word: 'update',
          aliases: ['set'],
          summary: 'change the addresses or options of a link',
          safety: { simulatedAs: 'procedure address' },
          details:
            'Accepts the same options as "net link add". The other links carry cluster traffic during the change.',
          arguments: [one('LINK', 'text'), many('NODE=ADDRESS|OPTION=VALUE', 'text')],
          isRaw: true,
          run: async (context, args) => (await netCommands()).updateLink(context, args),
        },
        {
          word: 'remove',
          aliases: ['delete'],
          summary: 'remove a link, unless it is the only link to a node',
          safety: { simulatedAs: 'removeLink' },
          arguments: [one('LINK', 'text')],
          run: async (context, args) => (await netCommands()).removeLink(context, args),
        },
      ],
      alone: async (context) => (await netCommands()).showLinks(context, []),
    },
  ],
};

export const key: Level = {
  word: 'key',
  summary: 'manage the shared cluster key',
  alone: async (context) => (await keyCommands()).keyStatus(context),
  children: [
    {
      word: 'generate',
      changesMachine: true,
      summary: 'generate a key file to copy to all nodes',
      safety: 'harmless',
      arguments: [one('FILE', 'file')],
      run: async (context, args) => (await keyCommands()).generateKey(context, args),
    },
    {
      word: 'rotate',
      summary: 'rotate the cluster key without downtime',
      safety: { simulatedAs: 'rotateKey' },
      usage: ['[--without NODE,…]'],
      details:
        'All members first accept the new key, then switch to it, and then discard the old key. An offline node ' +
        'blocks the rotation unless you exclude it.',
      options: rotateKeyOptions,
      arguments: [any('--without NODE', 'node')],
      isRaw: true,
      run: async (context, args) => (await keyCommands()).rotateKey(context, args),
    },
    {
      word: 'status',
      summary: 'show the keys in use and the progress of a rotation',
      safety: 'read-only',
      arguments: [],
      run: async (context) => (await keyCommands()).keyStatus(context),
    },
  ],
};

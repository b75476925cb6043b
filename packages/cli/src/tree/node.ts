/** The `node` level. */
import { any, type Command, type Level, one, optional, valueCommand } from '../interpreter/command-tree.ts';
import { rebootOptions } from '../options/node-reboot.ts';

const nodeCommands = () => import('../commands/node/node.ts');
const valueCommands = () => import('../commands/resource/values.ts');

export const fenceNode: Command = {
  word: 'fence',
  summary: 'fence a node immediately',
  safety: { simulatedAs: 'procedure fence' },
  arguments: [one('NODE', 'node'), optional('reboot|off|on', ['reboot', 'off', 'on'])],
  needsCluster: true,
  run: async (context, args) => (await nodeCommands()).fence(context, args),
};

export const confirmDown: Omit<Command, 'word' | 'summary'> = {
  safety: 'override',
  details:
    'Make sure that the node is powered off. If it is still running resources, they will run twice and may corrupt data.',
  arguments: [one('NODE', 'node')],
  needsCluster: true,
  run: async (context, args) => (await nodeCommands()).clearState(context, args),
};

export const node: Level = {
  word: 'node',
  summary: 'manage nodes: standby, maintenance, attributes, fencing',
  alone: async (context) => (await nodeCommands()).show(context, []),
  children: [
    {
      word: 'show',
      aliases: ['list', 'print', 'status'],
      summary: 'show nodes with their state and attributes',
      safety: 'read-only',
      arguments: [optional('NODE', 'node')],
      run: async (context, args) => (await nodeCommands()).show(context, args),
    },
    {
      word: 'standby',
      summary: 'put nodes in standby: move all resources away and start none there',
      safety: { simulatedAs: 'standby' },
      details:
        'NODE defaults to this node. With "reboot", standby ends when the node leaves the cluster. With --wait, ' +
        'returns when the last resource has moved. If a replica that has to take over is catching up, it is awaited ' +
        'first, for up to a minute or the timeout of --wait; --force skips that.',
      arguments: [any('NODE … [reboot|forever]', 'node')],
      run: async (context, args) => (await nodeCommands()).standby(context, args),
    },
    {
      word: 'online',
      summary: 'take nodes out of standby',
      safety: { simulatedAs: 'online' },
      arguments: [any('NODE', 'node')],
      run: async (context, args) => (await nodeCommands()).online(context, args),
    },
    {
      word: 'maintenance',
      summary: 'put nodes in maintenance mode: resources keep running but are not monitored or recovered',
      safety: { simulatedAs: 'maintenance' },
      arguments: [any('NODE', 'node')],
      run: async (context, args) => (await nodeCommands()).maintenance(context, args),
    },
    {
      word: 'ready',
      summary: 'take nodes out of maintenance mode',
      safety: { simulatedAs: 'maintenance' },
      arguments: [any('NODE', 'node')],
      run: async (context, args) => (await nodeCommands()).ready(context, args),
    },
    {
      word: 'unguard',
      summary: "let systemctl start the cluster's units on this machine while its daemon is stopped",
      safety: 'override',
      details:
        'The start guard (prevent-external-start) stays closed while the daemon is stopped, because another node may be ' +
        'running the service. This command releases the given units, or all of them, until the daemon runs again. ' +
        'While the daemon is running, use "systole resource maintenance" instead.',
      examples: ['systole node unguard shop.service'],
      arguments: [any('UNIT', 'text')],
      changesMachine: true,
      run: async (context, args) => (await import('../commands/node/unguard.ts')).unguard(context, args),
    },
    {
      word: 'reboot',
      summary: 'drain, update and reboot this node, one node at a time',
      safety: { simulatedAs: 'reboot' },
      details:
        'Waits until no other node is being rebooted and the cluster can run without this one. Once the node is ' +
        'back, its standby checks pass and its replicas have caught up, it returns to service and the next node may ' +
        'start. All nodes can therefore run this command at the same time. Once a node has begun, it continues ' +
        'even if the terminal is lost; its output is in the journal, as systole-reboot.\n\nAny failure stops the rollout. To ' +
        'resume, repeat the command on the failed node; to cancel, run "systole cluster cancel". With --force, ' +
        'resources that no other node can run are stopped, and failed standby checks are ignored.',
      options: rebootOptions,
      examples: ['systole node reboot --if-needed --upgrade'],
      arguments: [],
      isRaw: true,
      needsCluster: true,
      run: async (context, args) => (await import('../commands/node/reboot.ts')).reboot(context, args),
    },
    fenceNode,
    {
      word: 'power',
      summary: 'power a node on or off through its fence device, or show its power state',
      safety: { simulatedAs: 'procedure fence' },
      details: '"off" cuts the power without stopping the resources first, like "node fence NODE off".',
      arguments: [one('on|off|status', ['on', 'off', 'status']), one('NODE', 'node')],
      needsCluster: true,
      run: async (context, args) => await (await import('../commands/node/power.ts')).power(context, args),
    },
    {
      word: 'clearstate',
      aliases: ['confirm-down'],
      summary: 'confirm manually that a node is down when fencing has failed',
      ...confirmDown,
    },
    {
      word: 'readmit',
      summary: 'allow a quarantined or replaced node to rejoin immediately',
      safety: 'override',
      details:
        'A node that repeatedly loses its connection is quarantined for a while. A new machine that uses the name ' +
        'of an existing node cannot join until the old machine is known to be down.',
      arguments: [one('NODE', 'node')],
      run: async (context, args) => (await nodeCommands()).readmit(context, args),
    },
    {
      word: 'delete',
      aliases: ['remove'],
      summary: 'remove a node from the cluster; stop its daemon first',
      safety: { simulatedAs: 'procedure remove' },
      arguments: [one('NODE', 'node')],
      run: async (context, args) => (await import('../commands/cluster/members.ts')).remove(context, args),
    },
    valueCommand(
      'attribute',
      'set, show or delete a permanent node attribute',
      { simulatedAs: 'standby' },
      one('NODE', 'node'),
      async (context, args) => (await valueCommands()).nodeAttribute(context, args),
    ),
    valueCommand(
      'status-attr',
      'set, show or delete a transient node attribute (cleared when the node leaves the cluster)',
      { simulatedAs: 'standby' },
      one('NODE', 'node'),
      async (context, args) => (await valueCommands()).transientAttribute(context, args),
      { aliases: ['status_attr'] },
    ),
    valueCommand(
      'utilization',
      'set, show or delete the capacity of a node',
      { simulatedAs: 'standby' },
      one('NODE', 'node'),
      async (context, args) => (await valueCommands()).nodeUtilization(context, args),
    ),
  ],
};

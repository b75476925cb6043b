/** The `resource` level. */
import { any, type Level, many, one, optional, valueCommand } from '../interpreter/command-tree.ts';
import { logOptions } from '../options/resource-logs.ts';

const resourceCommands = () => import('../commands/resource/resource.ts');
const moveCommands = () => import('../commands/resource/move.ts');
const valueCommands = () => import('../commands/resource/values.ts');

const traceArguments = [
  one('RESOURCE', 'primitive'),
  optional('OPERATION', ['start', 'stop', 'monitor', 'promote', 'demote']),
  optional('INTERVAL', 'text'),
];

export const resource: Level = {
  word: 'resource',
  // Not a unique prefix, because of `resilience`, but common in scripts.
  aliases: ['res'],
  summary: 'manage resources: start, stop, move, clean up',
  alone: async (context) => (await resourceCommands()).status(context, []),
  children: [
    {
      word: 'status',
      aliases: ['show', 'list'],
      summary: 'show the state of resources',
      safety: 'read-only',
      arguments: [any('RESOURCE', 'resource')],
      run: async (context, args) => (await resourceCommands()).status(context, args),
    },
    {
      word: 'start',
      summary: 'start resources (sets target-role=Started)',
      safety: { simulatedAs: 'start' },
      arguments: [many('RESOURCE', 'resource')],
      run: async (context, args) => (await resourceCommands()).start(context, args),
    },
    {
      word: 'stop',
      summary: 'stop resources (sets target-role=Stopped)',
      safety: { simulatedAs: 'stop' },
      details: 'Lists any dependent resources that would also stop. Use --dry-run to see the full plan.',
      arguments: [many('RESOURCE', 'resource')],
      run: async (context, args) => (await resourceCommands()).stop(context, args),
    },
    {
      word: 'restart',
      needsCluster: true,
      summary: 'stop resources, wait until they have stopped, and start them again',
      safety: { simulatedAs: 'begin' },
      arguments: [many('RESOURCE', 'resource')],
      run: async (context, args) => (await resourceCommands()).restart(context, args),
    },
    {
      word: 'promote',
      summary: 'allow a promotable clone to be promoted (sets target-role=Promoted)',
      safety: { simulatedAs: 'start' },
      arguments: [one('RESOURCE', 'resource')],
      run: async (context, args) => (await resourceCommands()).promote(context, args),
    },
    {
      word: 'demote',
      summary: 'keep a promotable clone unpromoted (sets target-role=Unpromoted)',
      safety: { simulatedAs: 'stop' },
      arguments: [one('RESOURCE', 'resource')],
      run: async (context, args) => (await resourceCommands()).demote(context, args),
    },
    {
      word: 'move',
      aliases: ['migrate'],
      summary: 'move a resource to a node, or away from its current node',
      safety: { simulatedAs: 'begin' },
      details:
        'Adds a temporary location constraint, which the cluster removes once the resource has moved and would stay ' +
        'there without it. With DURATION (PT1H, 30min), the constraint lasts that long. With "keep", it lasts ' +
        'until you run "resource clear".',
      arguments: [one('RESOURCE', 'resource'), optional('NODE', 'node'), optional('DURATION|keep', ['keep'])],
      run: async (context, args) => (await moveCommands()).move(context, args),
    },
    {
      word: 'relocate',
      needsCluster: true,
      summary: 'move all resources to their preferred nodes (run), or preview the moves (show)',
      safety: { simulatedAs: 'begin' },
      details: 'Resource stickiness is ignored until the moves are complete, and applies again afterwards.',
      arguments: [optional('show|run', ['show', 'run'])],
      run: async (context, args) => (await moveCommands()).relocate(context, args),
    },
    {
      word: 'safe-stop',
      aliases: ['safe-disable'],
      summary: 'stop resources only if no other resource would stop or move',
      safety: { simulatedAs: 'stop' },
      arguments: [many('RESOURCE', 'resource')],
      run: async (context, args) => (await resourceCommands()).safeStop(context, args),
    },
    {
      word: 'ban',
      summary: 'prevent a resource from running on a node, for DURATION or until resource clear',
      safety: { simulatedAs: 'move' },
      arguments: [one('RESOURCE', 'resource'), optional('NODE', 'node'), optional('DURATION', 'text')],
      run: async (context, args) => (await moveCommands()).ban(context, args),
    },
    {
      word: 'clear',
      aliases: ['unmove', 'unmigrate', 'unban'],
      summary: 'remove the constraints created by move and ban',
      safety: { simulatedAs: 'clear' },
      arguments: [one('RESOURCE', 'resource'), optional('NODE', 'node')],
      run: async (context, args) => (await moveCommands()).clear(context, args),
    },
    {
      word: 'cleanup',
      summary: 'clear failures and fail counts so that a resource can run again',
      safety: { simulatedAs: 'cleanUp' },
      arguments: [optional('RESOURCE', 'resource'), optional('NODE', 'node')],
      run: async (context, args) => (await resourceCommands()).cleanUp(context, args),
    },
    {
      word: 'refresh',
      aliases: ['reprobe'],
      summary: 'clear the operation history and probe the current state again',
      safety: { simulatedAs: 'refresh' },
      arguments: [optional('RESOURCE', 'resource'), optional('NODE', 'node')],
      run: async (context, args) => (await resourceCommands()).refresh(context, args),
    },
    {
      word: 'locate',
      answers: true,
      summary: 'show where a resource is running',
      safety: 'read-only',
      arguments: [one('RESOURCE', 'resource')],
      run: async (context, args) => (await resourceCommands()).locate(context, args),
    },
    {
      word: 'logs',
      summary: "show the recent output of a resource's services, from every node that has run them",
      safety: 'read-only',
      details:
        'The output comes from the journal and from log files, and secrets in it are masked. The log that was written last ' +
        'is shown last. For a group, all members are shown.',
      options: logOptions,
      examples: ['systole resource logs shop', 'systole resource logs shop n2 --lines 200'],
      arguments: [one('RESOURCE', 'resource'), optional('NODE', 'node')],
      isRaw: true,
      needsCluster: true,
      run: async (context, args) => (await import('../commands/resource/logs.ts')).showLogs(context, args),
    },
    {
      word: 'failcount',
      summary: 'show, clear or set the fail count of a resource on a node',
      safety: { simulatedAs: 'cleanUp' },
      arguments: [
        one('RESOURCE', 'resource'),
        one('show|delete|set', ['show', 'delete', 'set']),
        optional('NODE', 'node'),
        optional('VALUE', 'text'),
      ],
      run: async (context, args) => (await resourceCommands()).failCount(context, args),
    },
    {
      word: 'manage',
      summary: 'resume managing resources (sets is-managed=true)',
      safety: { simulatedAs: 'managed' },
      arguments: [many('RESOURCE', 'resource')],
      run: async (context, args) => (await resourceCommands()).manage(context, args),
    },
    {
      word: 'unmanage',
      summary: 'stop managing resources but keep monitoring them (sets is-managed=false)',
      safety: { simulatedAs: 'managed' },
      arguments: [many('RESOURCE', 'resource')],
      run: async (context, args) => (await resourceCommands()).unmanage(context, args),
    },
    {
      word: 'maintenance',
      summary: 'turn maintenance mode on or off for a resource: not managed, not monitored',
      safety: { simulatedAs: 'managed' },
      arguments: [one('RESOURCE', 'resource'), optional('on|off', ['on', 'off'])],
      run: async (context, args) => (await resourceCommands()).maintenance(context, args),
    },
    {
      word: 'constraints',
      summary: 'show the constraints that refer to a resource',
      safety: 'read-only',
      arguments: [one('RESOURCE', 'resource')],
      run: async (context, args) => (await resourceCommands()).constraints(context, args),
    },
    {
      word: 'operations',
      summary: 'show the operation history with results',
      safety: 'read-only',
      arguments: [optional('RESOURCE', 'resource'), optional('NODE', 'node')],
      run: async (context, args) => (await resourceCommands()).operations(context, args),
    },
    {
      word: 'scores',
      summary: 'show the placement scores calculated by the policy engine',
      safety: 'read-only',
      arguments: [optional('RESOURCE', 'resource')],
      run: async (context, args) => (await import('../commands/resource/scores.ts')).scores(context, args),
    },
    valueCommand(
      'param',
      'set, show or delete a resource parameter',
      { simulatedAs: 'parameter' },
      one('RESOURCE', 'resource'),
      async (context, args) => (await import('../commands/service/values.ts')).resourceParameter(context, args),
      { names: 'parameter' },
    ),
    valueCommand(
      'meta',
      'set, show or delete a meta attribute',
      { simulatedAs: 'managed' },
      one('RESOURCE', 'resource'),
      async (context, args) => (await import('../commands/service/values.ts')).resourceMeta(context, args),
      { names: 'meta' },
    ),
    valueCommand(
      'utilization',
      'set, show or delete the capacity that a resource requires',
      { simulatedAs: 'managed' },
      one('RESOURCE', 'resource'),
      async (context, args) => (await valueCommands()).resourceUtilization(context, args),
    ),
    {
      word: 'secret',
      needsCluster: true,
      summary: 'store a parameter value in a file on each node instead of in the configuration',
      safety: { simulatedAs: 'parameter' },
      details:
        'The configuration contains lrm:// in place of the value. Every node needs its own copy of the file, so ' +
        'run "set" on each node.\n\n' +
        '  set      write the file on this node; without VALUE, read the value from standard input\n' +
        '  stash    move the value from the configuration to the file\n' +
        '  unstash  move the value from the file back to the configuration\n' +
        '  delete   delete the parameter and the file\n' +
        '  check    verify the file on this node\n' +
        '  show     print the stored value',
      arguments: [
        one('RESOURCE', 'primitive'),
        one('set|stash|unstash|delete|check|show', ['set', 'stash', 'unstash', 'delete', 'check', 'show']),
        one('PARAMETER', 'parameter'),
        optional('VALUE', 'text'),
      ],
      run: async (context, args) => (await import('../commands/resource/secret.ts')).secret(context, args),
    },
    {
      word: 'trace',
      summary: 'enable agent tracing for one or all operations of a resource',
      safety: { simulatedAs: 'parameter' },
      arguments: traceArguments,
      run: async (context, args) => (await import('../commands/resource/trace.ts')).trace(context, args),
    },
    {
      word: 'untrace',
      summary: 'disable agent tracing',
      safety: { simulatedAs: 'parameter' },
      arguments: traceArguments,
      run: async (context, args) => (await import('../commands/resource/trace.ts')).untrace(context, args),
    },
  ],
};

/** The `ra` level, and the `maintenance` level. */
import { any, type Level, one, optional } from '../interpreter/command-tree.ts';
import { newAgentOptions } from '../options/agents.ts';

const agentCommands = () => import('../commands/ra/ra.ts');
const maintenanceCommands = () => import('../commands/maintenance.ts');

export const ra: Level = {
  word: 'ra',
  summary: 'list, inspect, create and test resource agents',
  children: [
    {
      word: 'classes',
      summary: 'list the agent classes available on this node',
      safety: 'read-only',
      arguments: [],
      run: async (context) => (await agentCommands()).classes(context),
    },
    {
      word: 'list',
      summary: 'list installed agents, optionally of one class and provider',
      safety: 'read-only',
      arguments: [optional('CLASS', ['ocf', 'lsb', 'systemd', 'stonith']), optional('PROVIDER', 'text')],
      run: async (context, args) => (await agentCommands()).list(context, args),
    },
    {
      word: 'providers',
      summary: 'list the providers of an agent',
      safety: 'read-only',
      arguments: [one('TYPE', 'text'), optional('CLASS', ['ocf'])],
      run: async (context, args) => (await agentCommands()).providers(context, args),
    },
    {
      word: 'info',
      aliases: ['meta'],
      summary: "show an agent's description, parameters and actions",
      safety: 'read-only',
      arguments: [one('AGENT', 'agent')],
      run: async (context, args) => (await agentCommands()).info(context, args),
    },
    {
      word: 'validate',
      summary: "validate parameters with an agent's validate-all action",
      safety: 'read-only',
      arguments: [one('AGENT', 'agent'), any('NAME=VALUE', 'parameter')],
      run: async (context, args) => (await agentCommands()).validate(context, args),
    },
    {
      word: 'new',
      changesMachine: true,
      summary: 'create a resource agent or init script from a template',
      safety: 'harmless',
      details: 'A command that runs in the foreground needs no agent of its own: use ocf:systole:command.',
      options: newAgentOptions,
      isRaw: true,
      examples: ['systole ra new mydaemon --python --promotable'],
      arguments: [one('FILE', 'text')],
      run: async (context, args) => (await import('../commands/ra/new-agent.ts')).newAgent(context, args),
    },
    {
      word: 'test',
      changesMachine: true,
      summary: 'test an agent for OCF compliance',
      safety: 'bypasses-daemon',
      details: "The test starts and stops the agent's service on this node. Do not run it on a service that is in use.",
      arguments: [one('AGENT', 'agent'), any('NAME=VALUE', 'parameter')],
      run: async (context, args) => (await import('../commands/ra/test-agent.ts')).test(context, args),
    },
  ],
};

export const maintenance: Level = {
  word: 'maintenance',
  summary: 'manage cluster-wide maintenance mode and run agent actions manually',
  children: [
    {
      word: 'on',
      summary: 'enable maintenance mode: resources keep running but are not managed or monitored',
      safety: { simulatedAs: 'maintenance' },
      arguments: [],
      run: async (context) => (await maintenanceCommands()).clusterMaintenance(context, true),
    },
    {
      word: 'off',
      summary: 'disable maintenance mode',
      safety: { simulatedAs: 'maintenance' },
      arguments: [],
      run: async (context) => (await maintenanceCommands()).clusterMaintenance(context, false),
    },
    {
      word: 'action',
      needsCluster: true,
      changesMachine: true,
      summary: 'run an agent action on this node; the resource must be unmanaged',
      safety: 'bypasses-daemon',
      arguments: [
        one('PRIMITIVE', 'primitive'),
        one('ACTION', ['start', 'stop', 'monitor', 'promote', 'demote', 'validate-all']),
      ],
      run: async (context, args) => (await agentCommands()).action(context, args),
    },
  ],
};

/** The `sbd` level: watchdog and storage-based fencing. */
import { any, type Level, many, one } from '../interpreter/command-tree.ts';

const sbdCommands = () => import('../commands/sbd.ts');

export const sbd: Level = {
  word: 'sbd',
  aliases: ['disks'],
  summary: 'configure the watchdog and storage-based fencing (SBD)',
  alone: async (context) => (await sbdCommands()).status(context),
  children: [
    {
      word: 'status',
      summary: 'show the watchdog, SBD disks, slots and messages',
      safety: 'read-only',
      arguments: [],
      run: async (context) => (await sbdCommands()).status(context),
    },
    {
      word: 'configure',
      needsCluster: true,
      changesMachine: true,
      summary: 'show or change the watchdog and SBD settings of this node',
      safety: 'bypasses-daemon',
      details:
        'The settings are watchdog-device, watchdog-module, watchdog-timeout, start (always or clean) and timeout-action (reboot, ' +
        'off or crashdump). They are saved in the configuration file. An empty value removes a setting. Disk ' +
        'timeouts are set by "sbd device add".',
      arguments: [any('NAME=VALUE', 'text')],
      run: async (context, args) => (await sbdCommands()).configure(context, args),
    },
    {
      word: 'device',
      summary: 'add and remove SBD disks',
      children: [
        {
          word: 'add',
          needsCluster: true,
          changesMachine: true,
          summary: 'initialize SBD disks and add them to the configuration file',
          safety: 'bypasses-daemon',
          details:
            'The settings, with their defaults in seconds, are watchdog-timeout (5), msgwait-timeout (10), ' +
            'allocate-timeout (2) and loop-timeout (1). A disk that is already initialized keeps its slots.',
          arguments: [many('DEVICE|NAME=VALUE', 'text')],
          run: async (context, args) => (await sbdCommands()).addDevices(context, args),
        },
        {
          word: 'remove',
          needsCluster: true,
          changesMachine: true,
          summary: 'remove SBD disks from the configuration file without erasing them',
          safety: 'bypasses-daemon',
          arguments: [many('DEVICE', 'text')],
          run: async (context, args) => (await sbdCommands()).removeDevices(context, args),
        },
      ],
    },
    {
      word: 'message',
      needsCluster: true,
      changesMachine: true,
      summary: "write a message to a node's slot on the SBD disks",
      safety: 'bypasses-daemon',
      details:
        'This does not confirm that the node is down. Use "systole node fence NODE" to fence a node and wait for ' +
        'confirmation.',
      arguments: [one('NODE', 'node'), one('MESSAGE', ['clear', 'test', 'reset', 'off', 'exit', 'crashdump'])],
      run: async (context, args) => (await sbdCommands()).message(context, args),
    },
    {
      word: 'purge',
      needsCluster: true,
      changesMachine: true,
      summary: 'remove all watchdog and SBD settings from this node',
      safety: 'bypasses-daemon',
      arguments: [],
      run: async (context) => (await sbdCommands()).purge(context),
    },
  ],
};

/** The `stonith` level. */
import { type Level, one, optional } from '../interpreter/command-tree.ts';
import { confirmDown, fenceNode } from './node.ts';

const fencingCommands = () => import('../commands/stonith/stonith.ts');

export const fence: Level = {
  word: 'stonith',
  aliases: ['fencing'],
  summary: 'manage fence devices and fencing history',
  alone: async (context) => (await fencingCommands()).showFencing(context),
  children: [
    {
      word: 'list',
      aliases: ['show'],
      summary: 'list fence devices, where they run and which nodes they can fence',
      safety: 'read-only',
      arguments: [],
      run: async (context) => (await fencingCommands()).listDevices(context),
    },
    {
      word: 'level',
      summary: 'show fencing levels (change them with configure fencing_topology)',
      safety: 'read-only',
      arguments: [],
      run: async (context) => (await fencingCommands()).showLevels(context),
    },
    {
      word: 'verify',
      answers: true,
      summary: 'check that every fence device works and every node can be fenced',
      safety: 'read-only',
      arguments: [],
      run: async (context) => await (await fencingCommands()).verifyDevices(context),
    },
    {
      word: 'history',
      summary: 'show the fencing history',
      safety: 'read-only',
      arguments: [],
      run: async (context) => (await fencingCommands()).showFencing(context),
    },
    {
      word: 'cleanup',
      summary: 'clear the fencing history of one node or all nodes',
      safety: 'harmless',
      arguments: [optional('NODE', 'node')],
      run: async (context, args) => (await fencingCommands()).cleanFencing(context, args),
    },
    {
      word: 'devices',
      summary: 'list the devices that can fence a node',
      safety: 'read-only',
      arguments: [one('NODE', 'node')],
      run: async (context, args) => (await fencingCommands()).fencingDevices(context, args),
    },
    {
      word: 'test',
      summary: 'test a fence device without fencing anything',
      safety: 'read-only',
      arguments: [
        one('DEVICE', 'primitive'),
        optional('monitor|list|status', ['monitor', 'list', 'status']),
        optional('NODE', 'node'),
      ],
      run: async (context, args) => (await fencingCommands()).testDevice(context, args),
    },
    {
      word: 'prove',
      summary: 'test the fencing of a node without an outage: move its resources away, then fence it',
      safety: { simulatedAs: 'procedure prove' },
      details:
        'Refused unless all members are online and the cluster would survive the loss of NODE. Waits until NODE has ' +
        'rejoined with a new boot, which "systole resilience" then shows as proof. Run it on another node.',
      arguments: [one('NODE', 'node')],
      needsCluster: true,
      run: async (context, args) => await (await import('../commands/stonith/prove.ts')).proveFencing(context, args),
    },
    {
      word: 'trust',
      summary: 'use a distrusted fence device for a node again',
      safety: 'override',
      details:
        'A device is distrusted if a node keeps running after the device has reported that it is off. Correcting the ' +
        "device's address or plug ends that. Use this command if you have corrected the cabling or the device instead.",
      arguments: [one('DEVICE', 'primitive'), one('NODE', 'node')],
      needsCluster: true,
      run: async (context, args) => (await fencingCommands()).trustDevice(context, args),
    },
    fenceNode,
    { word: 'confirm', summary: 'confirm manually that a node is down', ...confirmDown },
  ],
};

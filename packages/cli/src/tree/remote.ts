/** The `remote` level: nodes that run resources but do not vote. */
import { type Level, one, optional } from '../interpreter/command-tree.ts';

const remoteCommands = () => import('../commands/remote.ts');

export const remote: Level = {
  word: 'remote',
  summary: 'manage remote nodes, which run resources but do not vote',
  alone: async (context) => (await remoteCommands()).checkRemotes(context, []),
  children: [
    {
      word: 'key',
      summary: 'print the key for a remote node',
      safety: 'read-only',
      details:
        'Copy the key to /etc/systole/remote-key on the remote node, with mode 0600. It is valid only for that ' +
        'node.',
      examples: ['systole remote key r1 >remote-key'],
      arguments: [one('NODE', 'text')],
      run: async (context, args) => (await remoteCommands()).remoteKey(context, args),
    },
    {
      word: 'add',
      summary: 'add a remote node after checking that it is reachable',
      safety: { simulatedAs: 'create' },
      usage: ['NODE ADDRESS[:PORT]'],
      details:
        'systole-remote must be running on the node with its key. Use --force to add the node even if it is ' +
        'unreachable.',
      examples: ['systole remote add r1 192.0.2.9'],
      arguments: [one('NODE', 'text'), one('ADDRESS', 'text')],
      run: async (context, args) => (await remoteCommands()).addRemote(context, args),
    },
    {
      word: 'check',
      answers: true,
      summary: 'check that every cluster member can reach one or all remote nodes',
      safety: 'read-only',
      arguments: [optional('NODE', 'node'), optional('ADDRESS', 'text')],
      run: async (context, args) => (await remoteCommands()).checkRemotes(context, args),
    },
  ],
};

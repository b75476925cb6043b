/** The `postgresql` level. */
import { any, type Level } from '../interpreter/command-tree.ts';
import { postgresqlOptions } from '../options/postgresql.ts';
import type { Context } from '../shell/context.ts';
import { setupOf } from './databases.ts';

const recovery = () => import('../commands/service/recovery.ts');

const localPair = async (context: Context, args: readonly string[]) =>
  (await import('../commands/postgresql/local-pair.ts')).localPair(context, args);

const onThisNode = { arguments: [any('OPTION', 'text')], isRaw: true, needsCluster: true } as const;

export const postgresql: Level = {
  word: 'postgresql',
  summary: 'set up and recover a PostgreSQL primary and its standbys',
  children: [
    {
      ...setupOf(
        'postgresql',
        'One standby is synchronous, and another takes its place if it fails. For a resource that has the parameter rep_mode, the ' +
          'command enables automatic rejoin, which restarts the servers.',
      ),
      run: async (context, args) => (await import('../commands/postgresql/convert.ts')).convertOrSetUp(context, args),
    },
    {
      word: 'encrypt',
      summary: 'make a running database require TLS, for replication and for the clients that the setup has admitted',
      safety: 'bypasses-daemon',
      details:
        'This is "service set NAME --tls". Run it while all standbys are streaming. Nothing is restarted. The rules that the setup added to ' +
        'pg_hba.conf then require TLS, and do not admit the superuser. It refuses if a connected client could be locked out.',
      options: postgresqlOptions,
      changesMachine: true,
      ...onThisNode,
      run: async (context, args) => (await import('../commands/postgresql/encrypt.ts')).encrypt(context, args),
    },
    {
      word: 'rotate-password',
      summary: 'give the replication user a new random password, on every node',
      safety: 'bypasses-daemon',
      details:
        'This is "service rotate-password NAME". As root on the primary, it also lists other open sessions of that user. ' +
        'Other programs that log in as this user, such as backups, need the new password from ~postgres/.pgpass.',
      options: postgresqlOptions,
      changesMachine: true,
      ...onThisNode,
      run: async (context, args) =>
        (await import('../commands/postgresql/rotate-password.ts')).rotatePassword(context, args),
    },
    {
      word: 'promote',
      summary: 'promote the server on this node although it may lack acknowledged transactions',
      safety: 'override',
      details: 'A spelling of "systole service promote NAME NODE" for the database on this node.',
      options: postgresqlOptions,
      ...onThisNode,
      run: async (context, args) => {
        const { clone, self } = await localPair(context, args);
        await (await recovery()).promote(context, clone, self);
      },
    },
    {
      word: 'rejoin',
      summary: "replace this node's data with a copy of the primary's",
      safety: 'override',
      details: 'A spelling of "systole service rejoin NAME NODE" for the database on this node.',
      options: postgresqlOptions,
      ...onThisNode,
      run: async (context, args) => {
        const { clone, self } = await localPair(context, args);
        await (await recovery()).rejoin(context, clone, self);
      },
    },
  ],
};

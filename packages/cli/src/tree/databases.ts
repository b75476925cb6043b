/** The setup of each kind of database, and the levels `redis` and `mariadb`. */
import { databaseKinds, type DatabaseName } from '@systole/services/databases/kinds';
import { any, type Command, type Level } from '../interpreter/command-tree.ts';
import { databaseSetupOptions } from '../options/database.ts';

/** @param particulars What only this kind has. */
export const setupOf = (kind: DatabaseName, particulars: string): Command => ({
  word: 'setup',
  summary: `set up a ${databaseKinds[kind].title} primary and its standbys, or change the standbys`,
  safety: 'bypasses-daemon',
  usage: ['[--ip IP[/PREFIX]] [--standby NODE …] [OPTION …]'],
  details:
    `This is "service add ${kind} --database ${kind}" for a new database, and "service set" for one that exists. Run it once, on ` +
    "any member. It checks all servers, restarts the one that has the data under the cluster's control, and copies the data to " +
    'the standbys. It never overwrites a server that has data.\n\n' +
    'Repeat it with other standbys to add, move or remove them, also offline ones. The primary keeps running.\n\n' +
    'The cluster finishes a setup whose command is killed. After a failure, Ctrl-C or "systole cluster cancel", it ' +
    `restores the stand-alone servers.\n\n${particulars}`,
  options: databaseSetupOptions(kind),
  examples: [
    `systole ${kind} setup --ip 10.0.0.101/24 --standby n2 --standby n3`,
    `systole ${kind} setup --standby n2 --standby n4`,
  ],
  arguments: [any('OPTION', 'text')],
  isRaw: true,
  needsCluster: true,
  run: async (context, args) => (await import('../commands/database/setup.ts')).setup(context, kind, args),
});

const levelOf = (kind: DatabaseName, title: string, guarantee: string): Level => ({
  word: kind,
  summary: `set up a ${title} primary with standbys`,
  children: [setupOf(kind, guarantee)],
});

export const mariadb = levelOf('mariadb', 'MariaDB', 'A failover loses no acknowledged commit.');
export const redis = levelOf(
  'redis',
  'Redis or Valkey',
  'Replication is asynchronous, so a failover can lose recent writes.',
);

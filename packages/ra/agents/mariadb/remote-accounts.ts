/**
 * The accounts with which other nodes log in. MariaDB prefers an anonymous account for a specific host to a named one for any host, so each
 * of these exists for the hosts of the anonymous accounts too.
 */
import { passwordsDigest, passwordsMark } from '../../drivers/replication/credentials.ts';
import { wordsOf } from '../../src/replication/member.ts';
import { accounts, identification, remoteAccountStatements, toolAccountStatements } from './accounts.ts';
import { type MariadbServer, nodeOf } from './server.ts';
import type { Row } from './session.ts';

/** Each has a `user` and a `host`. They differ from when a dump of `mysql` is restored until the privileges are flushed. */
export interface Accounts {
  readonly active: readonly Row[];
  readonly stored: readonly Row[];
}

export async function readAccounts({ local }: MariadbServer): Promise<Accounts> {
  const grantees = await local.query('SELECT DISTINCT grantee AS grantee FROM information_schema.user_privileges');
  const active = grantees.map(({ grantee }) => {
    const [, user = null, host = null] = /^'(.*)'@'(.*)'$/su.exec(grantee ?? '') ?? [];
    return { user, host };
  });
  return { active, stored: await local.query('SELECT user AS user, host AS host FROM mysql.global_priv') };
}

/** Creates the account for each host for which it is not active. A stored row of that name would make `GRANT` fail. */
export async function allowRemoteLogin(
  server: MariadbServer,
  account: 'monitor' | 'replica',
  name: string,
  { active }: Accounts,
): Promise<void> {
  const hostsOf = (user: string): ReadonlySet<string> =>
    new Set(active.flatMap((row) => (row['user'] === user ? (row['host'] ?? []) : [])));
  for (const host of new Set(['%']).union(hostsOf('')).difference(hostsOf(name)))
    for (const statement of ['DROP USER IF EXISTS ?@?', ...remoteAccountStatements(account, server.sharedSecrets)])
      await server.change(statement, name, host);
}

/** Gives the accounts the passwords of a rotation. Established sessions stay open. */
export async function updatePasswords(server: MariadbServer): Promise<void> {
  const { sharedSecrets: secrets, instance } = server;
  const digest = passwordsDigest(secrets);
  if (secrets.length === 0 || instance.marks.get(passwordsMark) === digest) return;
  for (const row of (await readAccounts(server)).active) {
    const account = row['user'] === accounts.monitor ? 'monitor' : nodeOf(row) && 'replica';
    if (account)
      await server.change(`ALTER USER ?@? ${identification(account, secrets)}`, row['user'] ?? '', row['host'] ?? '');
  }
  instance.marks.set(passwordsMark, digest);
}

/** Another server's dump brings its anonymous accounts, and lacks the agent's. The table is empty while a dump is being restored. */
export async function repairLogins(server: MariadbServer): Promise<void> {
  const existing = await readAccounts(server);
  if (existing.stored.length === 0) return;
  if (!existing.stored.some(({ user }) => user === accounts.agent))
    for (const statement of toolAccountStatements(server.secret)) await server.change(statement);
  await allowRemoteLogin(server, 'monitor', accounts.monitor, existing);
  const { marks } = server.instance;
  if (!marks.has('promoted') || marks.has('changing')) return;
  for (const node of wordsOf(marks.get('admitted')))
    await allowRemoteLogin(server, 'replica', accounts.replica + node, existing);
}

/**
 * The accounts with which other nodes log in. MariaDB prefers an anonymous account for a specific host to a named one for any host, so each
 * of these exists for the hosts of the anonymous accounts too.
 */
import { accounts, remoteAccountStatements } from './accounts.ts';
import { type MariadbServer, nodeOf } from './server.ts';
import type { Row } from './session.ts';

/** Creates the account for each host for which `existing`, the server's accounts, lacks it. */
export async function allowRemoteLogin(
  server: MariadbServer,
  account: 'monitor' | 'replica',
  name: string,
  existing: readonly Row[],
): Promise<void> {
  const hostsOf = (user: string): ReadonlySet<string> =>
    new Set(existing.flatMap((row) => (row['user'] === user ? (row['host'] ?? []) : [])));
  for (const host of new Set(['%']).union(hostsOf('')).difference(hostsOf(name)))
    for (const statement of remoteAccountStatements(account, server.secret)) await server.change(statement, name, host);
}

/** An anonymous account can appear at any time, for example with a restored dump. */
export async function repairRemoteLogins(server: MariadbServer): Promise<void> {
  const existing = await server.local.query('SELECT user AS user, host AS host FROM mysql.global_priv');
  await allowRemoteLogin(server, 'monitor', accounts.monitor, existing);
  for (const node of new Set(existing.flatMap((row) => nodeOf(row) ?? [])))
    await allowRemoteLogin(server, 'replica', accounts.replica + node, existing);
}

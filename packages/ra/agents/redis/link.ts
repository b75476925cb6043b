/**
 * The account and the TLS port with which the servers replicate. They are set on the running server, so that no password is on a command
 * line, clients keep their own port, and an existing database gets them without a restart.
 */
import { hash } from 'node:crypto';
import { missingCredentials, passwordsDigest, passwordsMark } from '../../drivers/replication/credentials.ts';
import { messageOf, now } from '../../drivers/replication/instance.ts';
import { upstreamAddress } from '../../drivers/replication/upstream.ts';
import type { Info } from './info.ts';
import type { RedisServer } from './server.ts';
import { account, checkKey } from './settings.ts';

/** How long a replica waits for the primary's new port. Until that responds, it keeps its link. */
const newPortMs = 1000;
const permissions = ['+psync', '+sync', '+replconf', '+ping', '+info'];
/** The agent can access no key but that of its write test. */
const agentPermissions = ['resetkeys', `~${checkKey}`, '+@all'];

function passwordOf({ settings: { credentials } }: RedisServer): string | undefined {
  if (credentials !== undefined && credentials.password === undefined) throw new Error(missingCredentials(credentials));
  return credentials?.passwords[0];
}

/** Redis 6 takes only one setting in each command. */
async function configure(server: RedisServer, values: Readonly<Record<string, string>>): Promise<void> {
  for (const [name, value] of Object.entries(values)) await server.order('CONFIG', 'SET', name, value);
}

/** Why the server cannot accept replicas, or become one. */
export async function linkProblem(server: RedisServer, info: Info): Promise<string | undefined> {
  try {
    await acceptReplicas(server, info);
    return undefined;
  } catch (error) {
    server.instance.call.signal.throwIfAborted();
    return `cannot set up replication: ${messageOf(error)}`;
  }
}

/** Lets the other servers, and the agent itself, connect. The accounts are created again each time, because `ACL LOAD` deletes them. */
async function acceptReplicas(server: RedisServer, { isLoading }: Info): Promise<void> {
  const { tls, ownLogin, credentials, keepsReplicationLogin } = server.settings;
  const { marks } = server.instance;
  const password = passwordOf(server);
  if (password === undefined || isLoading) return;
  const setUser = (name: string, secrets: readonly string[], rules: readonly string[]): Promise<void> =>
    server.order(
      'ACL',
      'SETUSER',
      name,
      'on',
      'resetpass',
      ...secrets.map((one) => `#${hash('sha256', one)}`),
      ...rules,
    );
  const passwords = credentials?.passwords ?? [];
  await setUser(account, passwords, permissions);
  if (ownLogin !== undefined) await setUser(ownLogin.username, [ownLogin.password], agentPermissions);
  if (marks.get(passwordsMark) !== passwordsDigest(passwords)) {
    // The link stays up, and uses the password when it connects again.
    if (!keepsReplicationLogin && server.info?.upstream)
      await configure(server, { masteruser: account, masterauth: password });
    marks.set(passwordsMark, passwordsDigest(passwords));
  }
  if (tls === undefined || tls.isConfigured || marks.get('tls-port') === String(tls.port)) return;
  await configure(server, {
    'tls-cert-file': tls.certificate,
    'tls-key-file': tls.key,
    'tls-ca-cert-file': tls.authority,
    'tls-port': String(tls.port),
  });
  marks.set('tls-port', String(tls.port));
}

const replicationPort = ({ settings }: RedisServer): number => settings.tls?.port ?? settings.port;

export async function replicateFrom(server: RedisServer, primary: string): Promise<void> {
  const password = passwordOf(server);
  if (password !== undefined && server.info !== undefined) {
    await acceptReplicas(server, server.info);
    if (!server.settings.keepsReplicationLogin) await configure(server, { masteruser: account, masterauth: password });
    // A server that is built without TLS rejects the setting.
    if (server.settings.tls === undefined) await server.send(['CONFIG', 'SET', 'tls-replication', 'no']);
    else await configure(server, { 'tls-replication': 'yes' });
  }
  await server.order('REPLICAOF', await upstreamAddress(server.instance, primary), String(replicationPort(server)));
}

/**
 * Moves the link after the parameter `tls`, or the primary's address, has changed. The replica continues where it was. Returns a problem
 * if the new port stays unreachable, because the next failover would need it.
 */
export async function updateLink(
  server: RedisServer,
  { upstream, upstreamHost, upstreamPort, isCopying }: Info,
): Promise<string | undefined> {
  const {
    settings,
    instance: { marks, cluster },
  } = server;
  const port = replicationPort(server);
  const host = upstream && (await cluster.addressOf(upstream));
  const hasMoved = upstreamHost !== host || (settings.credentials !== undefined && upstreamPort !== port);
  const isDue = upstream !== undefined && !isCopying && hasMoved;
  if (isDue && (await server.readOn(upstream, newPortMs))?.isPrimary !== true) {
    if (!marks.has('old-port')) marks.set('old-port', String(now()));
    return now() - Number(marks.get('old-port')) > settings.maxLagMs
      ? `cannot connect to ${upstream} at ${host} on TCP port ${port}, so replication would break after a failover; open that port in the firewall`
      : undefined;
  }
  marks.delete('old-port');
  if (isDue) await replicateFrom(server, upstream);
  return undefined;
}

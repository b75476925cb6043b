/** The database user with which the standby connects, and its password in the system user's `.pgpass` file. */
import { createHash, createHmac, pbkdf2Sync, randomBytes } from 'node:crypto';
import { SystoleError } from '@systole/kernel';
import { type LocalServer, query, runAs } from './local-server.ts';

/** PostgreSQL's default. */
const scramIterations = 4096;

const entryOf = ({ port, user }: LocalServer): string => `*:${port}:*:${user}:`;

const readPasswordFile = ({ owner }: LocalServer, name = '.pgpass'): readonly string[] =>
  runAs(owner, ['sh', '-c', '[ ! -e ~/"$1" ] || cat ~/"$1"', 'sh', name]).split('\n').filter(Boolean);

export function storedPassword(server: LocalServer, name?: string): string | undefined {
  const entries = [entryOf(server), `*:*:*:${server.user}:`];
  const lines = readPasswordFile(server, name).flatMap((line) =>
    entries.flatMap((entry) => (line.startsWith(entry) ? line.slice(entry.length) : [])),
  );
  return lines[0]?.replaceAll(/\\(.)/g, '$1');
}

function writePasswordFile(server: LocalServer, name: string, password: string | undefined): void {
  const entry = entryOf(server);
  const own = password === undefined ? [] : [entry + password.replaceAll(/[\\:]/g, String.raw`\$&`)];
  const lines = [...own, ...readPasswordFile(server).filter((line) => !line.startsWith(entry))];
  const write = lines.length === 0 ? 'rm -f "$1"' : 'cat >"$1.new" && sync -d "$1.new" && mv "$1.new" "$1"';
  runAs(
    server.owner,
    ['sh', '-c', `umask 077 && cd && ${write} && sync -d .`, 'sh', name],
    lines.map((line) => `${line}\n`).join(''),
  );
}

/** A password that the server may already have. The agent tries it if the one in `.pgpass` is rejected. */
const nextPasswordFile = ({ port }: LocalServer): string => `.pgpass-next-${port}`;

export function storePassword(server: LocalServer, password: string): void {
  writePasswordFile(server, '.pgpass', password);
  runAs(server.owner, ['sh', '-c', 'rm -f ~/"$1"', 'sh', nextPasswordFile(server)]);
}

export function removePassword(server: LocalServer): void {
  if (storedPassword(server) !== undefined) writePasswordFile(server, '.pgpass', undefined);
}

/** What the server stores instead of a password (RFC 5803). Sending this keeps the password out of its log. */
function scramVerifier(password: string): string {
  const salt = randomBytes(16);
  const salted = pbkdf2Sync(password, salt, scramIterations, 32, 'sha256');
  const key = (name: string): Buffer => createHmac('sha256', salted).update(name).digest();
  const stored = createHash('sha256').update(key('Client Key')).digest('base64');
  return `SCRAM-SHA-256$${scramIterations}:${salt.toString('base64')}$${stored}:${key('Server Key').toString('base64')}`;
}

const identifier = (name: string): string => `"${name.replaceAll('"', '""')}"`;

/** pg_rewind reads the primary's files with these functions. */
const rewindFunctions = `FUNCTION pg_ls_dir(text, boolean, boolean), pg_stat_file(text, boolean), pg_read_binary_file(text),
  pg_read_binary_file(text, bigint, bigint, boolean)`;

/** Runs statements that must not wait for a standby, because there may be none. */
const execute = (server: LocalServer, statements: string): void =>
  void query(server, `SET synchronous_commit = local;\n${statements}`);

export const allowRewind = (server: LocalServer): void =>
  execute(server, `GRANT EXECUTE ON ${rewindFunctions} TO ${identifier(server.user)}`);

export const hasUser = (server: LocalServer): boolean =>
  query(server, 'SELECT rolname FROM pg_roles').split('\n').includes(server.user);

const newPassword = (): string => randomBytes(32).toString('base64url');

/** Creates or repairs the user on a running primary. */
export function provideUser(server: LocalServer): void {
  const { user, owner } = server;
  const exists = hasUser(server);
  const known = storedPassword(server);
  if (exists && known === undefined) {
    throw new SystoleError(
      'refused',
      `the role ${user} exists, but its password is unknown; add the line "${entryOf(server)}PASSWORD" to ~${owner}/.pgpass, ` +
        'or run "systole postgresql rotate-password"',
    );
  }
  const password = known ?? newPassword();
  storePassword(server, password);
  const attributes = `REPLICATION LOGIN PASSWORD '${scramVerifier(password)}'`;
  execute(server, `${exists ? 'ALTER' : 'CREATE'} ROLE ${identifier(user)} ${attributes}`);
  allowRewind(server);
}

export function dropUser(server: LocalServer): void {
  const user = identifier(server.user);
  if (hasUser(server)) execute(server, `REVOKE EXECUTE ON ${rewindFunctions} FROM ${user};\nDROP ROLE ${user}`);
}

/**
 * The password is on disk before the server has it, and a repeated attempt uses the same one. The change waits for the standby,
 * so that a failover does not bring the old password back.
 */
export function replacePassword(server: LocalServer): void {
  const password = storedPassword(server, nextPasswordFile(server)) ?? newPassword();
  writePasswordFile(server, nextPasswordFile(server), password);
  const change = `ALTER ROLE ${identifier(server.user)} PASSWORD '${scramVerifier(password)}'`;
  query(server, `SET synchronous_commit = on;\n${change}`);
  storePassword(server, password);
}

/** The database user with which the standby connects, and its password in the system user's `.pgpass` file. */
import { createHash, createHmac, pbkdf2Sync, randomBytes } from 'node:crypto';
import { SystoleError } from '@systole/kernel';
import { type LocalServer, query, runAs } from './local-server.ts';

/** PostgreSQL's default. */
const scramIterations = 4096;

const entryOf = ({ port }: LocalServer, user: string): string => `*:${port}:*:${user}:`;

const readPasswordFile = ({ owner }: LocalServer): readonly string[] =>
  runAs(owner, ['sh', '-c', '[ ! -e ~/.pgpass ] || cat ~/.pgpass']).split('\n').filter(Boolean);

export function storedPassword(server: LocalServer, user: string): string | undefined {
  const entries = [entryOf(server, user), `*:*:*:${user}:`];
  const lines = readPasswordFile(server).flatMap((line) =>
    entries.flatMap((entry) => (line.startsWith(entry) ? line.slice(entry.length) : [])),
  );
  return lines[0]?.replaceAll(/\\(.)/g, '$1');
}

export function storePassword(server: LocalServer, user: string, password: string): void {
  const entry = entryOf(server, user);
  const others = readPasswordFile(server).filter((line) => !line.startsWith(entry));
  const lines = [entry + password.replaceAll(/[\\:]/g, String.raw`\$&`), ...others];
  const write = 'umask 077 && cat >~/.pgpass.new && sync ~/.pgpass.new && mv ~/.pgpass.new ~/.pgpass && sync ~';
  runAs(server.owner, ['sh', '-c', write], `${lines.join('\n')}\n`);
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
export function allowRewind(server: LocalServer, user: string): void {
  query(
    server,
    `GRANT EXECUTE ON FUNCTION pg_ls_dir(text, boolean, boolean), pg_stat_file(text, boolean), pg_read_binary_file(text),
      pg_read_binary_file(text, bigint, bigint, boolean) TO ${identifier(user)}`,
  );
}

/** Creates or repairs the user on a running primary. @returns its password. */
export function provideUser(server: LocalServer, user: string): string {
  const exists = query(server, 'SELECT rolname FROM pg_roles').split('\n').includes(user);
  const known = storedPassword(server, user);
  if (exists && known === undefined) {
    throw new SystoleError(
      'refused',
      `the role ${user} exists, but its password is unknown; add the line "${entryOf(server, user)}PASSWORD" to ~${server.owner}/.pgpass`,
    );
  }
  const password = known ?? randomBytes(32).toString('base64url');
  storePassword(server, user, password);
  const attributes = `REPLICATION LOGIN PASSWORD '${scramVerifier(password)}'`;
  query(server, `${exists ? 'ALTER' : 'CREATE'} ROLE ${identifier(user)} ${attributes}`);
  allowRewind(server, user);
  return password;
}

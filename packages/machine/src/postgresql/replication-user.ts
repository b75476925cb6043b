/** The database user with which the standby connects, and its password in the system user's `.pgpass` file. */
import { createHash, createHmac, pbkdf2Sync, randomBytes } from 'node:crypto';
import { SystoleError } from '@systole/kernel';
import { type LocalServer, query, runAs } from './local-server.ts';

/** PostgreSQL's default. */
const scramIterations = 4096;

const entryOf = ({ port, user }: LocalServer): string => `*:${port}:*:${user}:`;

const readPasswordFile = ({ owner }: LocalServer): readonly string[] =>
  runAs(owner, ['sh', '-c', '[ ! -e ~/.pgpass ] || cat ~/.pgpass']).split('\n').filter(Boolean);

export function storedPassword(server: LocalServer): string | undefined {
  const entries = [entryOf(server), `*:*:*:${server.user}:`];
  const lines = readPasswordFile(server).flatMap((line) =>
    entries.flatMap((entry) => (line.startsWith(entry) ? line.slice(entry.length) : [])),
  );
  return lines[0]?.replaceAll(/\\(.)/g, '$1');
}

/** Undefined removes it. Two database clusters on one node share the file, so the change takes a lock. */
export function storePassword(server: LocalServer, password: string | undefined): void {
  const entry = entryOf(server);
  const own = password === undefined ? '' : `${entry}${password.replaceAll(/[\\:]/g, String.raw`\$&`)}\n`;
  const script = `umask 077; cd; exec 9<.; flock 9
    cat >.pgpass.new; [ ! -e .pgpass ] || awk -v entry="$0" 'index($0, entry) != 1' .pgpass >>.pgpass.new
    if [ -s .pgpass.new ]; then sync -d .pgpass.new; mv .pgpass.new .pgpass; else rm -f .pgpass.new .pgpass; fi; sync -d .`;
  runAs(server.owner, ['sh', '-ec', script, entry], own);
}

export function removePassword(server: LocalServer): void {
  if (storedPassword(server) !== undefined) storePassword(server, undefined);
}

/** What the server stores instead of a password (RFC 5803). Sending this keeps the password out of its log. */
export function scramVerifier(password: string, salt: Buffer = randomBytes(16), iterations = scramIterations): string {
  const salted = pbkdf2Sync(password, salt, iterations, 32, 'sha256');
  const key = (name: string): Buffer => createHmac('sha256', salted).update(name).digest();
  const stored = createHash('sha256').update(key('Client Key')).digest('base64');
  return `SCRAM-SHA-256$${iterations}:${salt.toString('base64')}$${stored}:${key('Server Key').toString('base64')}`;
}

/** Whether the role exists on the running server, and has this password. */
export function hasPassword(server: LocalServer, role: string, password: string): boolean {
  const stored = query(server, `SELECT rolpassword FROM pg_authid WHERE rolname = '${role.replaceAll("'", "''")}'`);
  const [, iterations, salt] = /^SCRAM-SHA-256\$(\d+):([^$]+)\$/.exec(stored) ?? [];
  return salt !== undefined && stored === scramVerifier(password, Buffer.from(salt, 'base64'), Number(iterations));
}

export const identifier = (name: string): string => `"${name.replaceAll('"', '""')}"`;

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
      `the role ${user} exists, but its password is unknown; add the line "${entryOf(server)}PASSWORD" to ~${owner}/.pgpass`,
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

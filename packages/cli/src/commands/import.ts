/** `systole import`: reads the files, and prints the configuration and the report. It needs no daemon. */
import { existsSync, globSync, readFileSync, statSync } from 'node:fs';
import { lint } from '@systole/admission/lint/lint';
import { emptyCib } from '@systole/cib';
import { printable, SystoleError } from '@systole/kernel';
import { Session } from '@systole/language/session';
import { decodeText } from '@systole/language/text/decode';
import { importKeepalived } from '@systole/takeover/import/keepalived/import-keepalived';
import type { Files } from '@systole/takeover/import/keepalived/preprocess';
import { importLdirectord, type Names } from '@systole/takeover/import/ldirectord/import-ldirectord';
import { formatFindings, type ImportResult } from '@systole/takeover/import/report';
import { host } from '../editing/editing-session.ts';
import type { Context } from '../shell/context.ts';
import { UsageError } from '../shell/failure.ts';

function read(path: string): string {
  let bytes: Buffer;
  try {
    bytes = readFileSync(path);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const kind = code === 'ENOENT' ? 'notFound' : code === 'EACCES' ? 'permission' : 'invalid';
    throw new SystoleError(kind, `cannot read ${path}: ${message}`, { cause: error });
  }
  return decodeText(bytes, path);
}

const localFiles: Files = {
  read,
  glob: (pattern) =>
    globSync(pattern)
      .filter((path) => statSync(path, { throwIfNoEntry: false })?.isFile())
      .toSorted(),
};

export function keepalived(context: Context, args: readonly string[]): void {
  const nodes = args.map((argument) => {
    const [, node, path] = /^([\w.-]+)=(.+)$/.exec(argument) ?? [];
    if (node === undefined || path === undefined) {
      throw new UsageError(
        `expected NODE=FILE, but found "${argument}"`,
        'Example: systole import keepalived n1=n1.conf n2=n2.conf',
      );
    }
    return { node, path, files: localFiles };
  });
  const repeated = nodes.find(({ node }, index) => nodes.findIndex((other) => other.node === node) < index);
  if (repeated !== undefined) throw new UsageError(`the node ${repeated.node} is given twice; pass only its main file`);
  print(context, importKeepalived(nodes));
}

export function ldirectord(context: Context, [file = '']: readonly string[]): void {
  print(context, importLdirectord(file, read(file), localNames));
}

/** Ports that must resolve even on a machine without /etc/services, such as a container. */
const commonPorts: Readonly<Record<string, number>> = {
  ftp: 21,
  ssh: 22,
  smtp: 25,
  domain: 53,
  http: 80,
  www: 80,
  pop3: 110,
  imap: 143,
  ldap: 389,
  https: 443,
  mysql: 3306,
};

/** Names are looked up only in local files, so that an import sends nothing to the network. */
const localNames: Names = {
  port: (service) => {
    const row = rowsOf('/etc/services').find((words) => words.includes(service));
    return row === undefined ? commonPorts[service] : Number.parseInt(row[1] ?? '', 10);
  },
  address: (host) => rowsOf('/etc/hosts').find((words) => words.includes(host, 1))?.[0],
};

const rowsOf = (file: string): readonly (readonly string[])[] =>
  (existsSync(file) ? read(file) : '').split('\n').map((line) => line.replace(/#.*/, '').trim().split(/\s+/));

/** @throws SystoleError if the cluster would refuse the configuration, for example because a value is too large. */
function requireLoadable(context: Context, text: string): void {
  const session = new Session(emptyCib.configuration, host(context));
  session.load(text, 'the imported configuration', 'update');
  const errors = lint(session.draft.finish(), Date.now()).filter(({ level }) => level === 'error');
  if (errors.length === 0) return;
  const lines = errors.map(({ text: problem, advice }) => `\n  ${problem}; ${advice}`);
  throw new SystoleError('invalid', `the result of the import could not be loaded:${lines.join('')}`);
}

function print(context: Context, result: ImportResult): void {
  requireLoadable(context, result.configuration);
  context.answerExactly(result, result.configuration);
  if (!context.isJson) for (const line of formatFindings(result.findings)) context.remark(printable(line));
}

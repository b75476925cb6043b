/**
 * What commands work with: the daemon, the terminal, the options. One context lives as long as the program; in the
 * interactive shell it also keeps the configuration being edited.
 */
import { existsSync, readFileSync } from 'node:fs';
import { dirname, isAbsolute, join, resolve } from 'node:path';
import { Client } from '@systole/api/client';
import type { Cib } from '@systole/cib';
import { printableJson, printableLines, SystoleError } from '@systole/kernel';
import type { Session } from '@systole/language/session';
import { setAgentFolders } from './agent-folders.ts';
import { UsageError } from './failure.ts';
import type { HistoryFilter } from './history-filter.ts';
import type { GlobalOptions } from './options.ts';
import { page } from './pager.ts';
import type { Terminal } from './terminal.ts';
import { socketTransport } from './transport.ts';
import type { CopyInUse } from './working-copy.ts';

const DEFAULT_SOCKET = '/run/systole/systole.sock';
export const DEFAULT_CONFIG = '/etc/systole/systole.yaml';

export class Context {
  options: GlobalOptions;
  readonly terminal: Terminal;
  /** The configuration being edited in an interactive shell or a script; absent when nothing is being edited. */
  session: { readonly session: Session; cib: Cib; readonly shadow?: string } | undefined;
  /** The command that runs has said something on standard output. */
  hasAnswered = false;
  /** What the command that runs has remarked; programs get it with the answer. */
  remarks: string[] = [];
  /** The version that the command that runs has committed. */
  committed: string | undefined;
  /** This is the interactive shell: edits that are not committed stay until the user decides about them. */
  isShell = false;
  /** Starts the interactive shell, in a level if one is named. `main.ts` sets it: no command knows the prompt. */
  interact: ((level?: string) => Promise<number>) | undefined;
  /** What the cluster was called by this shell. */
  renamedTo: string | undefined;
  /** What commands of the history look at. */
  filter: HistoryFilter = {};
  /** The shadow copy in use. */
  shadow: string | undefined;
  /** The CIB that takes the cluster's place, as `CIB_file` says. */
  readonly #cibFile = process.env['CIB_file'] || undefined;
  readonly #socket: string;
  #client: Client | undefined;

  constructor(options: GlobalOptions, terminal: Terminal, socket: string) {
    this.options = options;
    this.terminal = terminal;
    this.#socket = socket;
    this.shadow = options.cib ?? (process.env['SYSTOLE_SHADOW'] || process.env['CIB_shadow'] || undefined);
  }

  /** The same work with other options: the same daemon, terminal and edits. */
  withOptions(options: GlobalOptions): Context {
    const other = new Context(options, this.terminal, this.#socket);
    other.session = this.session;
    other.shadow = this.shadow;
    other.filter = this.filter;
    other.isShell = this.isShell;
    other.remarks = this.remarks;
    return other;
  }

  /** What is worked on: the cluster, or a copy in its place, which leaves the cluster alone. */
  get client(): Client {
    const { copy } = this;
    if (copy === undefined) {
      this.#client ??= new Client(socketTransport(this.#socket));
      return this.#client;
    }
    const live = socketTransport(this.#socket);
    return new Client({
      request: async (request) => (await import('./working-copy.ts')).requestOfCopy(copy, live, request),
      lines: (path) => live.lines(path),
    });
  }

  get copy(): CopyInUse | undefined {
    if (this.shadow !== undefined) return { shadow: this.shadow };
    return this.#cibFile === undefined ? undefined : { file: this.#cibFile };
  }

  /** The same work on what shadow copies are made of and committed to. */
  withoutShadow(): Context {
    if (this.shadow === undefined) return this;
    const other = this.withOptions(this.options);
    other.session = undefined;
    other.shadow = undefined;
    return other;
  }

  get isJson(): boolean {
    return this.options.format === 'json';
  }

  out(text: string, isStyled = false): void {
    this.hasAnswered = true;
    const whole = text.endsWith('\n') || text === '' ? text : `${text}\n`;
    if (this.isJson) this.terminal.out(printableJson(whole));
    else if (!page(this.terminal, whole, isStyled)) this.terminal.out(whole, isStyled);
  }

  /** Facts for programs, or text for people. */
  answer(facts: unknown, text: string | (() => string)): void {
    if (this.isJson) this.out(JSON.stringify(this.#withRemarks(facts)));
    else this.out(printableLines(typeof text === 'function' ? text() : text));
  }

  /** The same where the text is what was asked for: a value, a configuration. In a file or a pipe nothing of it is changed. */
  answerExactly(facts: unknown, text: string | (() => string)): void {
    if (this.isJson) this.answer(facts, '');
    else this.out(typeof text === 'function' ? text() : text);
  }

  /** Remarks go to standard error, so that what is piped on stays clean; for programs, into the answer where that has fields. */
  remark(text: string): void {
    this.remarks.push(text);
    if (!this.isJson) this.terminal.error(`${text}\n`);
  }

  #withRemarks(facts: unknown): unknown {
    const hasFields = typeof facts === 'object' && facts !== null && !Array.isArray(facts);
    return hasFields && this.remarks.length > 0 ? { ...facts, remarks: this.remarks } : facts;
  }

  /** True if the question was answered with yes, or need not be asked. @throws SystoleError `refused` if no person can be asked. */
  async confirm(question: string): Promise<boolean> {
    if (this.options.isForced) return true;
    if (!this.terminal.isInteractive) {
      throw new SystoleError('refused', `${question} Nobody is there to ask; say --force if you mean it`);
    }
    return (await this.terminal.ask(question, ['no', 'yes'])) === 'yes';
  }
}

/** Where the daemon listens: as told, as the environment says, as the node's file says, or the usual place. */
export async function findSocket(options: GlobalOptions): Promise<string> {
  if (options.socket !== undefined) return options.socket;
  const fromEnvironment = process.env['SYSTOLE_SOCKET'];
  if (options.config === undefined && fromEnvironment !== undefined && fromEnvironment !== '') return fromEnvironment;
  const file =
    options.config ?? process.env['SYSTOLE_CONFIG'] ?? (existsSync(DEFAULT_CONFIG) ? DEFAULT_CONFIG : undefined);
  return file === undefined ? DEFAULT_SOCKET : await socketOf(file);
}

/** The socket that a node's file names, by the same rule as the daemon has. */
async function socketOf(file: string): Promise<string> {
  const settings = await readSettings(file);
  const absolute = (path: string): string => (isAbsolute(path) ? path : join(dirname(resolve(file)), path));
  setAgentFolders((settings.agents ?? []).map(absolute));
  if (settings.api?.socket !== undefined) return absolute(settings.api.socket);
  return join(absolute(settings.run ?? '/run/systole'), 'systole.sock');
}

interface NodeFile {
  readonly run?: string;
  readonly api?: { readonly socket?: string };
  readonly agents?: readonly string[];
}

/** Most files of programs are JSON, and then the YAML reader need not be loaded; a brace alone does not make it so. */
function readJson(text: string): NodeFile | undefined {
  if (!text.trimStart().startsWith('{')) return undefined;
  try {
    return JSON.parse(text) as NodeFile;
  } catch {
    return undefined;
  }
}

/** The daemon checks its file; here only a few of its settings count. */
async function readSettings(file: string): Promise<NodeFile> {
  let text: string;
  try {
    text = readFileSync(file, 'utf8');
  } catch (error) {
    throw new UsageError(`cannot read ${file}: ${(error as Error).message}`);
  }
  try {
    return readJson(text) ?? (((await import('yaml')).parse(text) ?? {}) as NodeFile);
  } catch (error) {
    throw new UsageError(`cannot read ${file}: ${(error as Error).message}`);
  }
}

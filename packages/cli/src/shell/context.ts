/**
 * The context that commands run in: the daemon client, the terminal and the options. One context lasts for the whole
 * process; in the interactive shell it also holds the pending edits.
 */
import { existsSync, readFileSync } from 'node:fs';
import { dirname, isAbsolute, join, resolve } from 'node:path';
import type { Transport } from '@systole/api';
import { Client } from '@systole/api/client';
import type { Cib } from '@systole/cib';
import { isJson, printableJson, printableLines, SystoleError } from '@systole/kernel';
import type { Session } from '@systole/language/session';
import { socketTransport } from '@systole/machine/system/socket-transport';
import { setAgentDirectories } from '../host/agent-directories.ts';
import { guardDryRun } from './dry-run.ts';
import { UsageError } from './failure.ts';
import type { HistoryFilter } from './history-filter.ts';
import type { GlobalOptions } from './options.ts';
import { page } from './pager.ts';
import type { Terminal } from './terminal.ts';
import type { CopyInUse } from './working-copy.ts';

const DEFAULT_SOCKET = '/run/systole/systole.sock';
export const DEFAULT_CONFIG = '/etc/systole/systole.yaml';

export class Context {
  options: GlobalOptions;
  readonly terminal: Terminal;
  /** The editing session of the interactive shell or script; undefined if there is none. */
  session: { readonly session: Session; cib: Cib; readonly shadow?: string } | undefined;
  /** Whether the current command has written to standard output. */
  hasAnswered = false;
  /** The current command's notes and warnings. JSON output includes them in the result. */
  remarks: string[] = [];
  /** The CIB version that the current command committed. */
  committed: string | undefined;
  /**
   * Whether this is the interactive shell, where uncommitted edits are kept until the user commits or discards them.
   */
  isShell = false;
  /**
   * Starts the interactive shell, optionally in a level. Set by `main.ts`, so that commands do not depend on `prompt/`.
   */
  interact: ((level?: string) => Promise<number>) | undefined;
  /** The new cluster name after `cluster rename`, for the prompt. */
  renamedTo: string | undefined;
  /** The filter that history commands apply. */
  filter: HistoryFilter = {};
  /** The shadow copy in use. */
  shadow: string | undefined;
  /** The file named by `CIB_file`, which is used instead of the live cluster. */
  readonly #cibFile = process.env['CIB_file'] || undefined;
  readonly #socket: string;
  #client: Client | undefined;

  constructor(options: GlobalOptions, terminal: Terminal, socket: string) {
    this.options = options;
    this.terminal = terminal;
    this.#socket = socket;
    this.shadow = options.cib ?? (process.env['SYSTOLE_SHADOW'] || process.env['CIB_shadow'] || undefined);
  }

  /** Returns a context with different options but the same daemon, terminal and edits. */
  withOptions(options: GlobalOptions, terminal = this.terminal): Context {
    const other = new Context(options, terminal, this.#socket);
    other.session = this.session;
    other.shadow = this.shadow;
    other.filter = this.filter;
    other.isShell = this.isShell;
    other.remarks = this.remarks;
    return other;
  }

  /**
   * A client for the cluster or, if a copy is in use, one that operates on the copy and leaves the cluster unchanged.
   */
  get client(): Client {
    const { copy } = this;
    const isDryRun = (): boolean => this.options.isDryRun;
    if (copy === undefined) {
      this.#client ??= new Client(guardDryRun(socketTransport(this.#socket), isDryRun));
      return this.#client;
    }
    const live = socketTransport(this.#socket);
    const redirected: Transport = {
      request: async (request) => (await import('./working-copy.ts')).requestOfCopy(copy, live, request),
      lines: (path, signal) => live.lines(path, signal),
    };
    return new Client(guardDryRun(redirected, isDryRun));
  }

  get copy(): CopyInUse | undefined {
    if (this.shadow !== undefined) return { shadow: this.shadow };
    return this.#cibFile === undefined ? undefined : { file: this.#cibFile };
  }

  /** Returns a context for the CIB that shadow copies are created from and committed to. */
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

  /** Prints the command's result: `facts` as JSON, or else `text`. */
  answer(facts: unknown, text: string | (() => string)): void {
    if (this.isJson) this.out(JSON.stringify(this.#withRemarks(facts)));
    else this.out(printableLines(typeof text === 'function' ? text() : text));
  }

  /**
   * Like `answer`, for text that is itself the requested data, such as a value or a configuration. It is written to
   * files and pipes unescaped.
   */
  answerExactly(facts: unknown, text: string | (() => string)): void {
    if (this.isJson) this.answer(facts, '');
    else this.out(typeof text === 'function' ? text() : text);
  }

  /**
   * Prints a note to standard error, so that piped output stays clean. With JSON output, it is added to the result
   * object instead.
   */
  remark(text: string): void {
    this.remarks.push(text);
    if (!this.isJson) this.terminal.error(`${text}\n`);
  }

  #withRemarks(facts: unknown): unknown {
    const hasFields = typeof facts === 'object' && facts !== null && !Array.isArray(facts);
    return hasFields && this.remarks.length > 0 ? { ...facts, remarks: this.remarks } : facts;
  }

  /**
   * Returns true if the user confirms or `--force` is set. @throws SystoleError `refused` if there is no terminal to
   * prompt on.
   */
  async confirm(question: string): Promise<boolean> {
    if (this.options.isForced) return true;
    if (!this.terminal.isInteractive) {
      throw new SystoleError(
        'refused',
        `${question}\nCannot prompt for confirmation: standard input is not a terminal. Use --force to proceed.`,
      );
    }
    return (await this.terminal.ask(question, ['no', 'yes'])) === 'yes';
  }
}

/** Finds the daemon's socket from, in order: the options, the environment, the configuration file, the default. */
export async function findSocket(options: GlobalOptions): Promise<string> {
  if (options.socket !== undefined) return options.socket;
  const fromEnvironment = process.env['SYSTOLE_SOCKET'];
  if (options.config === undefined && fromEnvironment !== undefined && fromEnvironment !== '') return fromEnvironment;
  const file =
    options.config ?? process.env['SYSTOLE_CONFIG'] ?? (existsSync(DEFAULT_CONFIG) ? DEFAULT_CONFIG : undefined);
  return file === undefined ? DEFAULT_SOCKET : await socketOf(file);
}

/** Reads the socket path from a configuration file, using the same rules as the daemon. */
async function socketOf(file: string): Promise<string> {
  const settings = await readSettings(file);
  const absolute = (path: string): string => (isAbsolute(path) ? path : join(dirname(resolve(file)), path));
  setAgentDirectories((settings.agents ?? []).map(absolute));
  if (settings.api?.socket !== undefined) return absolute(settings.api.socket);
  return join(absolute(settings.run ?? '/run/systole'), 'systole.sock');
}

interface NodeFile {
  readonly run?: string;
  readonly api?: { readonly socket?: string };
  readonly agents?: readonly string[];
}

/**
 * Generated configuration files are usually JSON, which avoids loading the YAML parser. A leading brace may also be
 * YAML.
 */
function readJson(text: string): NodeFile | undefined {
  return text.trimStart().startsWith('{') && isJson(text) ? (JSON.parse(text) as NodeFile) : undefined;
}

/** Reads the few settings that the shell needs. Validation is left to the daemon. */
async function readSettings(file: string): Promise<NodeFile> {
  try {
    const text = readFileSync(file, 'utf8');
    return readJson(text) ?? (((await import('yaml')).parse(text) ?? {}) as NodeFile);
  } catch (error) {
    throw new UsageError(`cannot read ${file}: ${(error as Error).message}`);
  }
}

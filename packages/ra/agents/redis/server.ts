/** Queries the Redis server of this node, and explains its failures. Nothing here depends on the cluster. */
import { readIfPresent } from '@systole/linux/system/optional-file';
import { fullDisk, type Instance, now, readOwnedFile } from '../../drivers/replication/instance.ts';
import { upstreamNode } from '../../drivers/replication/upstream.ts';
import type { Connect, Connection, Endpoint, Reply } from './connection.ts';
import { type Info, parseInfo } from './info.ts';
import { account, type CommandNames, type Settings } from './settings.ts';

/** A server that does not respond is busy if it has used this much CPU time meanwhile, in hundredths of a second. */
const busyTicks = 10;
/** A primary that one command has blocked for this long is in an endless loop, unless `response_timeout` is longer. */
const busyLimitMs = 60_000;
/** How long other actions wait for a server that a monitor has found hung. */
const hungResponseMs = 1000;
/** The later words of a command may be a password. */
const shownWords = 3;
const logLinesMax = 40;
const causeLengthMax = 160;

const firstLine = (text: string): string => text.replace(/[\r\n].*/su, '');
const isBusy = ({ type, text }: Reply): boolean => type === 'error' && text.startsWith('BUSY');
const isFull = ({ type, text }: Reply): boolean => type === 'error' && text.includes('max number of clients');

/** Whether the server would fail any other command in the same way. */
export const isUnreadable = (reply: Reply): boolean =>
  reply.type === 'silent' || reply.type === 'closed' || isBusy(reply) || isFull(reply);

export const isInfo = (result: Info | Reply): result is Info => 'lineage' in result;

export class RedisServer implements Disposable {
  readonly instance: Instance;
  readonly settings: Settings;
  /** The latest successful observation. */
  info: Info | undefined;
  readonly #connect: Connect;
  #connection: Connection;
  readonly #peers = new Map<string, Promise<Connection>>();

  constructor(instance: Instance, settings: Settings, connect: Connect) {
    this.instance = instance;
    this.settings = settings;
    this.#connect = connect;
    this.#connection = this.#connectLocally();
  }

  /** A running server has the command names with which it was started, even if the file has changed since. */
  #connectLocally(): Connection {
    const { marks, call } = this.instance;
    const started = marks.get('commands');
    const commands = started ? (JSON.parse(started) as CommandNames) : this.settings.commands;
    return this.#connect({ ...this.settings, commands }, call.signal);
  }

  /** For a server that is about to start. */
  useConfiguredCommands(): void {
    this.instance.marks.set('commands', JSON.stringify(this.settings.commands));
    this.#connection.close();
    this.#connection = this.#connectLocally();
  }

  [Symbol.dispose](): void {
    this.#connection.close();
    for (const peer of this.#peers.values()) void Promise.allSettled([peer.then(({ close }) => close())]);
  }

  send(command: readonly string[], timeoutMs: number = this.settings.responseMs): Promise<Reply> {
    return this.#connection.send(command, timeoutMs);
  }

  /** Throws unless the server accepts the command. */
  async order(...command: readonly string[]): Promise<void> {
    const reply = await this.send(command);
    if (reply.type === 'answer') return;
    throw new Error(
      `Redis refused ${command.slice(0, shownWords).join(' ')}: ${reply.text || (await this.describe(reply))}`,
    );
  }

  /** The CPU time of the server's main thread. */
  #ticks(): number {
    const { pid } = this.instance;
    const fields = readIfPresent(`/proc/${pid}/task/${pid}/stat`)
      ?.replace(/^.*\) /su, '')
      .split(' ');
    return Number(fields?.[11] ?? 0) + Number(fields?.[12] ?? 0);
  }

  /** Like `send`, but a silent server that computes is busy. */
  async ask(command: readonly string[], timeoutMs?: number): Promise<Reply> {
    const before = this.#ticks();
    const reply = await this.send(command, timeoutMs);
    return reply.type === 'silent' && this.#ticks() - before >= busyTicks ? { type: 'error', text: 'BUSY' } : reply;
  }

  async read(timeoutMs?: number): Promise<Info | Reply> {
    const reply = await this.ask(['INFO'], timeoutMs);
    const info = reply.type === 'answer' ? parseInfo(reply.text, this.settings.port) : undefined;
    if (info === undefined) return reply;
    if (info.aof.hasWriteError) this.instance.marks.set('aof-damaged', '');
    const upstream = info.upstreamHost && upstreamNode(this.instance, info.upstreamHost);
    this.info = { ...this.#withoutErasedPosition(info), upstream };
    return this.info;
  }

  /** Redis erases its data before it loads a full copy. If the loading fails, it still shows the replication ID and offset of that data. */
  #withoutErasedPosition(info: Info): Info {
    const { marks } = this.instance;
    if (info.hasBacklog) marks.set('backlog', '');
    if (info.hasBacklog || info.keys > 0 || info.isPrimary || !marks.has('backlog')) return info;
    marks.delete('synchronized');
    return { ...info, lineage: '', offset: 0 };
  }

  /** Does not wait long for a server that a monitor has found hung. */
  readPromptly(): Promise<Info | Reply> {
    return this.read(this.instance.marks.has('hung') ? hungResponseMs : undefined);
  }

  /** Connects as a replica would. Like Redis, it checks who has signed the certificate, but not its name. */
  async #peer(node: string): Promise<Endpoint> {
    const host = await this.instance.cluster.addressOf(node);
    const { credentials, tls } = this.settings;
    const password = credentials?.passwords[0];
    const plain = {
      ...this.settings,
      host,
      socket: '',
      ownLogin: undefined,
      ...(password && { login: { username: account, password } }),
    };
    if (tls === undefined) return plain;
    const [ca, cert, key] = await Promise.all([tls.authority, tls.certificate, tls.key].map(readOwnedFile));
    return { ...plain, port: tls.port, encryption: { ca, cert, key, checkServerIdentity: () => undefined } };
  }

  /** The replication state of another node's server, if it responds in time. */
  async readOn(node: string, timeoutMs: number, section = 'replication'): Promise<Info | undefined> {
    const open = async (): Promise<Connection> => this.#connect(await this.#peer(node), this.instance.call.signal);
    const connection = await this.#peers.getOrInsertComputed(node, open);
    const { type, text } = await connection.send(['INFO', section], timeoutMs);
    return type === 'answer' ? parseInfo(text, this.settings.port) : undefined;
  }

  /** Whether the server has stopped working. A refusal is an answer, and a replica may be busy for as long as it needs. */
  isHung(reply: Reply): boolean {
    const { marks } = this.instance;
    if (reply.type === 'silent') return true;
    if (!isBusy(reply)) marks.delete('busy');
    if (!isBusy(reply) || !marks.has('promoted')) return false;
    if (!marks.has('busy')) marks.set('busy', String(now()));
    return now() - Number(marks.get('busy')) >= Math.max(busyLimitMs, this.settings.responseMs);
  }

  async describe(reply: Reply): Promise<string> {
    const { directory, responseMs, config, login } = this.settings;
    const leak = 'maxclients; look for a client that leaks them';
    if (reply.type === 'silent')
      return (await fullDisk(directory)) ?? `Redis does not respond within ${responseMs / 1000} s`;
    if (reply.type === 'closed') return `Redis closes new connections, probably because it has reached ${leak}`;
    if (isBusy(reply)) return 'Redis is busy with a slow command or script; afterwards, see: redis-cli SLOWLOG GET';
    if (isFull(reply)) return `Redis refuses new connections, because it has reached ${leak}`;
    if (reply.text.startsWith('NOAUTH'))
      return `Redis rejects the agent's password; check requirepass in ${config}, or set the parameters username and password`;
    if (reply.text.startsWith('NOPERM'))
      return `the Redis user ${login.username || 'default'} lacks permissions; set the parameters username and password to those of an administrator`;
    return `Redis refuses queries: ${firstLine(reply.text)}`;
  }

  get #logFile(): string {
    return this.settings.logFile || `${this.instance.runtime}/output`;
  }

  /** The most recent warning in the log that matches, without its timestamp. */
  async #logged(pattern: RegExp): Promise<string | undefined> {
    const { stdout } = await this.instance.call.run(['tail', '-n', String(logLinesMax), this.#logFile]);
    const warnings = stdout.match(/(?<=^\d+:[A-Z] .{24} # ).+/gmu);
    return warnings?.findLast((line) => pattern.test(line))?.slice(0, causeLengthMax);
  }

  async saveFailure(): Promise<string> {
    const { directory } = this.settings;
    return (await fullDisk(directory)) ?? `Redis cannot save its data in ${directory}; see ${this.#logFile}`;
  }

  async linkFailure(primary: string): Promise<string> {
    const { directory, config, credentials } = this.settings;
    const logged = (await this.#logged(/./u)) ?? `no response; see ${this.#logFile}`;
    const remedy =
      credentials === undefined ? `check masterauth in ${config}` : `compare ${credentials.directory} on both nodes`;
    const cause = /AUTH|WRONGPASS/u.test(logged) ? `authentication failed; ${remedy}` : logged;
    return (await fullDisk(directory)) ?? `cannot replicate from ${primary}: ${cause}`;
  }

  /** Redis quotes an invalid line of its configuration, which may contain a password, before the last line of its output. */
  async exitCause(): Promise<string> {
    const output = this.instance.marks.get('output') ?? '';
    if (output.includes('FATAL CONFIG FILE ERROR'))
      return `invalid configuration in ${this.settings.config}: ${output.split('\n').at(-1)}`;
    return (
      (await fullDisk(this.settings.directory)) ??
      (await this.#logged(/Could not|Fatal|Failed|Bad file|Unrecoverable|Can.t/u)) ??
      `Redis has exited; see ${this.#logFile}`
    );
  }
}

/**
 * Tracks the health of a service's real servers, its quorum, and the resulting weights. A state machine without I/O.
 */
import type { Check } from '../../../checks/check-line.ts';
import { kernelAddress } from './kernel-names.ts';
import type { CheckResult } from '../../../checks/result.ts';
import { checksOf, isNamedIn, type RealServer, type SorryServer, type VirtualService } from './rules.ts';
import { afterResult, type Streak } from '../../../checks/streak.ts';

interface CheckState {
  readonly check: Check;
  streak: Streak;
  /** The weight that a script or file check has set. */
  weight: number | undefined;
}

interface ServerState {
  readonly checks: CheckState[];
  isUp: boolean;
  /** When the server recovered, for a slow start. */
  upSince: number;
  /** Drained by an operator. */
  isDrained: boolean;
  /** The reason from the result that last changed the state. */
  reason: string;
}

/** A state change of a service or one of its servers, for the log and the notify program. */
export interface PoolEvent {
  readonly what: 'up' | 'down';
  readonly service: string;
  /** Absent when the service as a whole gained or lost its quorum. */
  readonly server?: string;
  readonly reason: string;
}

/** A server that belongs in the kernel's table. */
export interface WantedServer {
  /** As the kernel lists it. */
  readonly address: string;
  readonly weight: number;
  /** The ipvsadm command that adds the server. */
  readonly line: string;
}

/** How many steps a slow start takes. */
const slowStartSteps = 10;

export class Pool {
  readonly service: VirtualService;
  readonly #servers = new Map<string, ServerState>();
  #hasQuorum: boolean;
  #revision = 0;

  /**
   * `known` continues from an earlier state: it has the servers that are down, with the reason, and all others are up.
   * `weights` are those in the kernel, which a server keeps until the check that sets its weight has run.
   */
  constructor(service: VirtualService, known?: ReadonlyMap<string, string>, weights?: ReadonlyMap<string, number>) {
    this.service = service;
    for (const server of service.servers) {
      const before = known?.get(server.address);
      const isChecked = checksOf(service, server).length > 0;
      const isUp = !isChecked || (known === undefined ? !service.isDownAtFirst : before === undefined);
      const checks = checksOf(service, server).map((check) => ({
        check,
        streak: { isUp, last: undefined, count: 0 },
        weight: (setsWeight(check) && weights?.get(server.kernelAddress)) || undefined,
      }));
      const reason = before ?? 'not checked yet';
      const isDrained = isNamedIn(service.drained, server.address);
      this.#servers.set(server.address, { checks, isUp, upSince: Number.NEGATIVE_INFINITY, isDrained, reason });
    }
    this.#hasQuorum = this.#weightUp() >= service.quorum;
  }

  get hasQuorum(): boolean {
    return this.#hasQuorum;
  }

  /** Increases whenever a result or a drain changes what the kernel should have. */
  get revision(): number {
    return this.#revision;
  }

  /** The kernel's name for the server in one of this pool's commands. */
  serverOf(command: string): string {
    const address = /\s(?:-r|--real-server)\s+(\S+)/u.exec(command)?.[1] ?? '';
    return command.startsWith('-d ') ? address : kernelAddress(this.service.name, address, command);
  }

  isUp(address: string): boolean {
    return this.#servers.get(address)?.isUp ?? false;
  }

  /** Records a result. `index` is the check's position among the server's checks. */
  report(address: string, index: number, result: CheckResult, now: number): readonly PoolEvent[] {
    const server = this.#servers.get(address);
    const state = server?.checks[index];
    if (server === undefined || state === undefined) return [];
    const { streak: before, weight } = state;
    state.streak = afterResult(before, result.ok, state.check);
    if (result.ok) state.weight = result.weight;
    if (state.streak.isUp === before.isUp && state.weight === weight) return [];
    this.#revision += 1;

    const events: PoolEvent[] = [];
    const isUp = server.checks.every(({ streak }) => streak.isUp);
    if (isUp !== server.isUp) {
      server.isUp = isUp;
      server.reason = result.reason;
      if (isUp) server.upSince = now;
      events.push({ what: isUp ? 'up' : 'down', service: this.service.name, server: address, reason: result.reason });
    }
    return [...events, ...this.#judgeQuorum()];
  }

  /** Records a result as if it had been the same for a long time. */
  settle(address: string, index: number, result: CheckResult): void {
    const state = this.#servers.get(address)?.checks[index];
    if (state === undefined) return;
    state.streak = { ...state.streak, last: result.ok, count: Number.POSITIVE_INFINITY };
    this.report(address, index, result, Number.NEGATIVE_INFINITY);
    const server = this.#servers.get(address);
    if (server !== undefined && !result.ok) server.reason = result.reason;
  }

  /** The servers that are down, by their names in the kernel's table. */
  failures(): readonly { readonly server: string; readonly reason: string }[] {
    return this.service.servers.flatMap(({ address, kernelAddress: listed }) => {
      const state = this.#servers.get(address);
      return state?.isUp === false ? [{ server: `${this.service.name} -r ${listed}`, reason: state.reason }] : [];
    });
  }

  /** Whether the last result contradicts the current state, so that the retry interval applies. */
  isInDoubt(address: string, index: number): boolean {
    const state = this.#servers.get(address)?.checks[index]?.streak;
    return state?.last !== undefined && state.last !== state.isUp;
  }

  /** A drained server gets no new connections, but its established ones continue. */
  drain(address: string, isDrained: boolean): readonly PoolEvent[] {
    const server = this.#servers.get(address);
    if (server === undefined || server.isDrained === isDrained) return [];
    server.isDrained = isDrained;
    this.#revision += 1;
    return this.#judgeQuorum();
  }

  /** Returns one line for a lost quorum and one for each server that is down. */
  describe(): readonly string[] {
    const { name, servers } = this.service;
    const lines = servers.flatMap(({ address }) => {
      const state = this.#servers.get(address);
      return state === undefined || state.isUp
        ? []
        : [`${address} of ${name} is down: ${state.reason.replaceAll('\n', ' ')}`];
    });
    return this.#hasQuorum ? lines : [`without quorum ${name}: ${this.#describeWeight()}`, ...lines];
  }

  #judgeQuorum(): readonly PoolEvent[] {
    const { quorum, hysteresis, name } = this.service;
    const weight = this.#weightUp();
    const has = this.#hasQuorum ? weight > 0 && weight >= quorum - hysteresis : weight >= quorum + hysteresis;
    if (has === this.#hasQuorum) return [];
    this.#hasQuorum = has;
    return [{ what: has ? 'up' : 'down', service: name, reason: this.#describeWeight() }];
  }

  #describeWeight(): string {
    return `the servers that are up have a total weight of ${this.#weightUp()}, and the quorum is ${this.service.quorum}`;
  }

  #weightUp(): number {
    return this.service.servers.reduce((sum, server) => {
      const state = this.#servers.get(server.address);
      return sum + (state?.isUp === true && !state.isDrained ? weightOf(server, state) : 0);
    }, 0);
  }

  /** The servers that the kernel should have now. */
  wanted(now: number): readonly WantedServer[] {
    const { service } = this;
    if (!this.#hasQuorum && service.sorry !== undefined) {
      // The sorry server may also be one of the real servers.
      const line = sorryLine(service, service.sorry);
      const address = this.serverOf(line);
      const kept = service.onDown === 'quiesce' ? service.servers.filter((one) => one.kernelAddress !== address) : [];
      return [{ address, weight: 1, line }, ...kept.map((server) => wantedAs(server, 0))];
    }
    return service.servers.flatMap((server): readonly WantedServer[] => {
      const state = this.#servers.get(server.address);
      if (state?.isUp !== true) return service.onDown === 'quiesce' ? [wantedAs(server, 0)] : [];
      return [wantedAs(server, state.isDrained ? 0 : this.#weight(server, state, now))];
    });
  }

  #weight(server: RealServer, state: ServerState, now: number): number {
    const full = weightOf(server, state);
    const passed = now - state.upSince;
    if (this.service.slowStartMs === 0 || passed >= this.service.slowStartMs || full === 0) return full;
    const step = Math.floor((passed / this.service.slowStartMs) * slowStartSteps) + 1;
    return Math.max(1, Math.floor((full * step) / slowStartSteps));
  }
}

export const wantedAs = ({ kernelAddress: address, line }: RealServer, weight: number): WantedServer => ({
  address,
  weight,
  line,
});

const setsWeight = ({ kind, options }: Check): boolean =>
  kind === 'file' || (kind === 'script' && options['weighted'] === 'yes');

/** The lowest weight that a check has set, or else the configured one. */
function weightOf(server: RealServer, { checks }: ServerState): number {
  const said = checks.flatMap(({ weight }) => (weight === undefined ? [] : [weight]));
  return said.length === 0 ? server.weight : Math.min(...said);
}

/** By default, the sorry server uses the forwarding method of the real servers, or direct routing if it is local. */
function sorryLine(service: VirtualService, { address, options }: SorryServer): string {
  const method = /\s(-[gmi])\b/u.exec(service.servers[0]?.line ?? '')?.[1] ?? '-g';
  const way = options === '' ? (address.startsWith('127.') ? '-g' : method) : options;
  return `-a ${service.name} -r ${address} ${way} -w 1`;
}

/** Returns the ipvsadm commands that turn `present` into `wanted`. */
export function commands(
  service: string,
  present: readonly WantedServer[],
  wanted: readonly WantedServer[],
): readonly string[] {
  const lines: string[] = [];
  const unwanted = new Map(present.map((server) => [server.address, server]));
  for (const server of wanted) {
    const old = unwanted.get(server.address);
    unwanted.delete(server.address);
    if (old?.line === server.line && old.weight === server.weight) continue;
    const line = withWeight(server.line, server.weight);
    if (old === undefined) lines.push(line);
    else if (withWeight(old.line, old.weight) !== line) lines.push(line.replace(/^(?:-a|--add-server)\b/u, '-e'));
  }
  for (const address of unwanted.keys()) lines.push(`-d ${service} -r ${address}`);
  return lines;
}

export const withWeight = (line: string, weight: number): string =>
  /\s(?:-w|--weight)\s+\d+/u.test(line)
    ? line.replace(/\s(?:-w|--weight)\s+\d+/u, ` -w ${weight}`)
    : `${line} -w ${weight}`;

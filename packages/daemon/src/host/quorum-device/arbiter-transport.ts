/**
 * The sockets, clock and heuristics around `ArbiterConnection`. Runs in the messaging thread, because quorum depends on
 * it. Heuristics are commands configured by the operator, all of which must succeed.
 */
import { createSocket, type Socket } from 'node:dgram';
import { isIPv6 } from 'node:net';
import { printable, type Random } from '@systole/kernel';
import { type ClusterKey, cryptoSeal, type EngineStatus } from '@systole/messaging';
import { ArbiterConnection, type ArbiterConnectionEffect, type ArbiterConnectionOptions } from '@systole/node';
import { familyOf, knownAddress } from '../names/known-addresses.ts';
import { withoutBlocking } from '@systole/linux/processes/indirect-launch';
import { Alarm, systemClock } from '@systole/linux/system/clock';
import { runFile } from '@systole/machine/system/run-file';
import type { QuorumDeviceTransport, QuorumDeviceEvents } from './device-transport.ts';

/** Plain data that is passed to the thread. */
export interface ArbiterTransportOptions extends Pick<
  ArbiterConnectionOptions,
  'cluster' | 'self' | 'keys' | 'device'
> {
  readonly arbiters: readonly { readonly host: string; readonly port: number }[];
  /** Each is a program with its arguments. They run on every view change and every 30 s. */
  readonly heuristics: readonly (readonly string[])[];
}

/** A heuristic that takes longer counts as failed. */
const heuristicMs = 1000;
const heuristicsEveryMs = 30_000;
/** An arbiter is reported as unresponsive after this long. It normally replies within 250 ms. */
const silentMs = 5000;

export class ArbiterTransport implements QuorumDeviceTransport {
  readonly #options: ArbiterTransportOptions;
  readonly #voter: ArbiterConnection;
  readonly #sockets: readonly Socket[];
  readonly #events: QuorumDeviceEvents;
  #areBehind = false;
  #isClosed = false;
  #problem: string | undefined;
  #judging: NodeJS.Timeout | undefined;
  /** When each arbiter last replied. `#silent` has those reported as unresponsive. */
  readonly #heardAt: number[];
  readonly #silent = new Set<number>();
  readonly #alarm = new Alarm(() => this.#execute(this.#voter.tick(systemClock.now())));

  constructor(options: ArbiterTransportOptions, incarnation: number, random: Random, events: QuorumDeviceEvents) {
    const { arbiters, heuristics } = options;
    this.#options = options;
    this.#events = events;
    this.#heardAt = arbiters.map(() => systemClock.now());
    this.#voter = new ArbiterConnection({
      ...options,
      arbiters: arbiters.length,
      incarnation,
      seal: cryptoSeal,
      random,
    });
    this.#sockets = arbiters.map(({ host }, arbiter) => {
      const socket = createSocket(isIPv6(host) ? 'udp6' : 'udp4');
      socket.on('message', (datagram) => {
        const effects = this.#voter.received(arbiter, datagram, systemClock.now());
        if (effects.length > 0) this.#heardAt[arbiter] = systemClock.now();
        this.#execute(effects);
      });
      socket.on('error', () => undefined); // an unreachable arbiter gives no vote; the next report retries
      return socket;
    });
    if (heuristics.length > 0) this.#judging = setInterval(() => void this.#judge(), heuristicsEveryMs);
  }

  close(): void {
    this.#isClosed = true;
    clearInterval(this.#judging);
    this.#alarm.clear();
    for (const socket of this.#sockets) socket.close();
  }

  /** Switches to a new set of cluster keys. */
  useKeys(keys: readonly ClusterKey[]): void {
    this.#voter.useKeys(keys);
    this.#reportKeyState();
  }

  #reportUnresponsive(): void {
    for (const [arbiter, { host }] of this.#options.arbiters.entries()) {
      const isSilent = systemClock.now() - (this.#heardAt[arbiter] ?? 0) > silentMs;
      if (isSilent === this.#silent.has(arbiter)) continue;
      if (isSilent) {
        this.#silent.add(arbiter);
        const problem =
          knownAddress(host, familyOf(host)) === undefined ? 'has no known IP address' : 'does not answer';
        this.#events.voteChanged('wait', `the arbiter at ${host} ${problem}: its vote will be missing if it is needed`);
      } else {
        this.#silent.delete(arbiter);
        this.#events.voteChanged('grant', `the arbiter at ${host} answers again`);
      }
    }
  }

  /** Reports a problem unless a majority of the arbiters could vote for a new view. */
  #reportProblem(): void {
    const { arbiters } = this.#options;
    const problems = arbiters.flatMap(({ host }, arbiter) => {
      if (this.#silent.has(arbiter)) return [`no response from ${host}`];
      const problem = this.#voter.problems.get(arbiter);
      return problem === undefined ? [] : [`${host} ${printable(problem)}`];
    });
    const problem = 2 * problems.length < arbiters.length ? undefined : problems.join('; ');
    if (problem !== this.#problem) this.#events.problemChanged(problem);
    this.#problem = problem;
  }

  #reportKeyState(): void {
    const { areBehind } = this.#voter;
    if (areBehind !== this.#areBehind) this.#events.behind(areBehind);
    this.#areBehind = areBehind;
  }

  /** Call whenever the engine's view, activity or voter set may have changed. */
  update(status: EngineStatus): void {
    const effects = this.#voter.update(status, systemClock.now());
    if (effects === undefined) return;
    this.#execute(effects);
    if (this.#options.heuristics.length > 0) void this.#judge();
  }

  #execute(effects: readonly ArbiterConnectionEffect[]): void {
    if (this.#isClosed) return; // a heuristic may finish after the arbiter was removed
    for (const effect of effects) {
      if (effect.type !== 'datagram') {
        this.#events.give(effect);
        continue;
      }
      const to = this.#options.arbiters[effect.arbiter];
      const address = to && knownAddress(to.host, familyOf(to.host));
      // A lost report is followed by the next within 250 ms.
      if (address !== undefined)
        this.#sockets[effect.arbiter]?.send(effect.datagram, to?.port, address, () => undefined);
    }
    this.#reportKeyState();
    this.#reportUnresponsive();
    this.#reportProblem();
    const wakeAt = this.#voter.wakeAt();
    if (wakeAt !== undefined) this.#alarm.set(wakeAt - systemClock.now());
  }

  async #judge(): Promise<void> {
    const results = await Promise.all(this.#options.heuristics.map(succeeds));
    this.#execute(this.#voter.heuristics(results.every(Boolean) ? 'pass' : 'fail', systemClock.now()));
  }
}

/** A heuristic that writes more is stopped, and fails. */
const heuristicOutputBytes = 1024 * 1024;

function succeeds(argv: readonly string[]): Promise<boolean> {
  const [program = '', ...rest] = withoutBlocking(argv);
  return runFile(program, rest, { timeout: heuristicMs, killSignal: 'SIGKILL', maxBuffer: heuristicOutputBytes }).then(
    () => true,
    () => false,
  );
}

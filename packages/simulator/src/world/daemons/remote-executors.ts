/** The executors that run on remote nodes, and the connections from cluster members to them. */
import { isReplicaAddress } from '@systole/cib';
import type { NodeInput } from '@systole/node';
import {
  type RemoteEffect,
  type RemoteInput,
  RemoteNode,
  type RemoteRecord,
  type RemoteStart,
} from '@systole/remote/remote-node';
import type { RemoteLinkEffect } from '@systole/remote/remote-link';
import { epoch, instant, type Instant, type StartProcess } from '@systole/kernel';
import { installed, places } from '../../configuration/node-configuration.ts';
import type { EventQueue } from '../../determinism/event-queue.ts';
import type { WorldEvent } from '../../reporting/world-event.ts';
import type { Machine } from '../machines/machine.ts';
import type { Stream, StreamEnd, Streams } from '../network/streams.ts';
import { operationIn } from '../services/agents.ts';
import { promotionScore } from '../services/promotion-scores.ts';
import type { Replicas } from '../services/replicas.ts';

/** The part of `RemoteNode` that the simulator uses. */
interface SimRemote {
  begin(now: Instant): readonly RemoteEffect[];
  step(input: RemoteInput, now: Instant): readonly RemoteEffect[];
  wakeAt(): Instant;
}

export type MakeRemote = (start: RemoteStart) => SimRemote;

export const shippedRemote: MakeRemote = (start) => new RemoteNode(start);

interface Running {
  readonly number: number;
  readonly remote: SimRemote;
  readonly links: Map<number, { readonly stream: Stream; term: string }>;
  wakeAt: number;
  isOver: boolean;
}

export interface ExecutorParts {
  readonly events: EventQueue;
  readonly replicas: Replicas;
  readonly streams: Streams;
  readonly makeRemote: MakeRemote;
  readonly see: (event: WorldEvent) => void;
  /** Returns the daemon that runs on a member, given its machine number. */
  readonly member: (
    machine: number,
  ) => { readonly number: number; readonly give: (input: NodeInput) => void } | undefined;
  readonly guestsOn: (host: number) => readonly number[];
  readonly reset: (machine: number, why: string) => void;
}

/** Executors are numbered from here, so that their numbers do not collide with those of daemons. */
const FIRST_NUMBER = 1_000_000;

export class RemoteExecutors {
  readonly #parts: ExecutorParts;
  readonly #running = new Map<number, Running>();
  readonly #machines = new Map<string, Machine>();
  readonly #bootOfLast = new Map<number, number>();
  /** Open connections, keyed by member, daemon number and connection number. */
  readonly #ofMembers = new Map<string, Stream>();
  #count = 0;

  constructor(parts: ExecutorParts) {
    this.#parts = parts;
  }

  isRunning(machine: number): boolean {
    return this.#running.has(machine);
  }

  // --- start and exit ---

  begin(machine: Machine): void {
    this.#machines.set(machine.name, machine);
    if (machine.power !== 'on' || this.#running.has(machine.id)) return;
    this.#count += 1;
    const number = FIRST_NUMBER + this.#count;
    const hasRebooted = this.#bootOfLast.get(machine.id) !== machine.boots;
    this.#bootOfLast.set(machine.id, machine.boots);
    const now = instant(machine.monotonic());
    const remote = this.#parts.makeRemote({
      node: machine.name,
      lrm: {
        places,
        probesAtOnce: 2,
        firstExisting: (paths) => paths.find((path) => installed.has(path)),
        wallClock: () => epoch(machine.wall()),
      },
      record: machine.disk.read('remote') as RemoteRecord | undefined,
      resources: machine.savedResources,
      survivors: machine.processes.filter((id) => id.startsWith('lrm/')),
      hasRebooted,
      onLost: 'keep',
      lostAfterMs: 60_000,
      observe: (effect) =>
        this.#parts.see({ type: 'seen', machine: machine.id, daemon: number, seen: { part: 'lrm', effect } }),
      now,
    });
    const running: Running = { number, remote, links: new Map(), wakeAt: Infinity, isOver: false };
    this.#running.set(machine.id, running);
    this.#parts.see({ type: 'daemonStarted', machine: machine.id, daemon: number });
    this.#do(machine, running, () => remote.begin(now));
  }

  end(machine: Machine, why: string): void {
    const running = this.#running.get(machine.id);
    if (running === undefined) return;
    running.isOver = true;
    this.#running.delete(machine.id);
    machine.disk.abandon();
    for (const { stream } of running.links.values())
      if (machine.power === 'on' && why !== 'power') stream.close(machine.id, 'ECONNRESET');
    this.#parts.see({ type: 'daemonEnded', machine: machine.id, daemon: running.number, why });
  }

  // --- connections ---

  /** Connects a member's daemon to a remote node. */
  dial(from: Machine, daemon: number, dial: Extract<RemoteLinkEffect, { type: 'dialRemote' }>): void {
    const { link, node } = dial;
    const { streams, member, guestsOn } = this.#parts;
    const key = `${from.id} ${daemon} ${link}`;
    const to = this.#machines.get(node);
    const give = (input: NodeInput): void =>
      from.whenAwake(() => {
        const now = member(from.id);
        if (now?.number === daemon) now.give(input);
      });
    const caller: StreamEnd = {
      machine: from.id,
      isAlive: () => (from.power === 'on' ? member(from.id)?.number === daemon : undefined),
      received: (text) => give({ type: 'remoteReceived', link, message: JSON.parse(text) as unknown }),
      closed: (reason) => {
        this.#ofMembers.delete(key);
        give({ type: 'remoteClosed', link, reason, isRefused: reason === 'ECONNREFUSED' });
      },
    };
    // The socket of a bundle replica is reachable only from its host.
    if (to === undefined || (isReplicaAddress(dial) && !guestsOn(from.id).includes(to.id))) {
      caller.closed('ENOTFOUND');
      return;
    }
    let number = 0;
    const callee = (): StreamEnd => {
      const running = this.#running.get(to.id);
      this.#count += 1;
      number = this.#count;
      const own = number;
      const deliver = (input: RemoteInput): void =>
        to.whenAwake(() => {
          if (running !== undefined && !running.isOver) this.#give(to, running, input);
        });
      return {
        machine: to.id,
        isAlive: () => (to.power === 'on' ? running !== undefined && !running.isOver : undefined),
        received: (text) => deliver({ type: 'received', link: own, message: JSON.parse(text) as unknown }),
        closed: () => {
          deliver({ type: 'disconnected', link: own });
          // A paused executor must read the data that arrived before the close, so the connection is removed only when
          // it resumes.
          to.whenAwake(() => running?.links.delete(own));
        },
      };
    };
    streams.dial(caller, callee, to.id, (stream) => {
      const running = this.#running.get(to.id);
      if (running === undefined) return;
      running.links.set(number, { stream, term: '' });
      this.#ofMembers.set(key, stream);
      const own = number;
      to.whenAwake(() => {
        give({ type: 'remoteAccepted', link }); // a pause stops the kernel too
        this.#give(to, running, { type: 'connected', link: own });
      });
      give({ type: 'remoteOpened', link });
    });
  }

  send(from: number, daemon: number, link: number, message: object): void {
    this.#ofMembers.get(`${from} ${daemon} ${link}`)?.send(from, message);
  }

  close(from: number, daemon: number, link: number): void {
    const key = `${from} ${daemon} ${link}`;
    this.#ofMembers.get(key)?.close(from, 'closed');
    this.#ofMembers.delete(key);
  }

  /** A member's daemon has exited. Its machine resets the connections if it still has power. */
  memberEnded(machine: Machine, daemon: number): void {
    for (const [key, stream] of this.#ofMembers) {
      if (!key.startsWith(`${machine.id} ${daemon} `)) continue;
      this.#ofMembers.delete(key);
      if (machine.power === 'on') stream.close(machine.id, 'ECONNRESET');
    }
  }

  // --- turns ---

  #give(machine: Machine, running: Running, input: RemoteInput): void {
    if (running.isOver) return;
    this.#do(machine, running, () => {
      const effects = running.remote.step(input, instant(machine.monotonic()));
      if (input.type === 'received') this.#note(machine, running, input, effects);
      return effects;
    });
  }

  /** Records for the laws which term a connection was opened in, and which commands arrive over it. */
  #note(
    machine: Machine,
    running: Running,
    { link, message }: Extract<RemoteInput, { type: 'received' }>,
    effects: readonly RemoteEffect[],
  ): void {
    const received = message as {
      readonly type: string;
      readonly term?: string;
      readonly order?: { readonly type: string; readonly operation?: string; readonly resource?: string };
    };
    const known = running.links.get(link);
    if (known === undefined) return;
    if (received.type === 'hello') known.term = received.term ?? '';
    const { order } = received;
    if (received.type !== 'order' || order === undefined) return;
    const { operation = order.type, resource = '' } = order;
    const hasEffect = effects.some(({ type }) => type === 'startProcess' || type === 'saveResource');
    this.#parts.see({
      type: 'remoteCommand',
      machine: machine.id,
      daemon: running.number,
      term: known.term,
      operation,
      resource,
      hasEffect,
    });
  }

  #do(machine: Machine, running: Running, act: () => readonly RemoteEffect[]): void {
    try {
      for (const effect of act()) this.#execute(machine, running, effect);
    } catch (error) {
      this.#parts.see({ type: 'threw', machine: machine.id, daemon: running.number, error });
      this.end(machine, 'threw');
      return;
    }
    this.#arm(machine, running);
  }

  #arm(machine: Machine, running: Running): void {
    if (running.isOver) return;
    const { events } = this.#parts;
    const time = Math.max(events.now, machine.trueTime(running.remote.wakeAt()));
    if (time >= running.wakeAt && running.wakeAt > events.now) return;
    running.wakeAt = time;
    events.at(time, () => {
      if (running.wakeAt !== time || running.isOver) return;
      machine.whenAwake(() => {
        if (running.wakeAt !== time || running.isOver) return;
        running.wakeAt = Infinity;
        this.#give(machine, running, { type: 'tick' });
      });
    });
  }

  #execute(machine: Machine, running: Running, effect: RemoteEffect): void {
    if (running.isOver) return;
    const give = (input: RemoteInput): void => this.#give(machine, running, input);
    switch (effect.type) {
      case 'send': {
        const known = running.links.get(effect.link);
        if (effect.message.type === 'welcome' && known !== undefined)
          this.#parts.see({ type: 'termAccepted', machine: machine.id, daemon: running.number, term: known.term });
        known?.stream.send(machine.id, effect.message);
        break;
      }
      case 'close':
        running.links.get(effect.link)?.stream.close(machine.id, effect.reason);
        running.links.delete(effect.link);
        break;
      case 'saveObeyed':
        machine.disk.replace('remote', effect.record, ({ ok }) =>
          machine.whenAwake(() => give({ type: 'obeyedSaved', isOk: ok })),
        );
        break;
      case 'saveResource':
        machine.saveResource(effect.resource, effect.saved);
        break;
      case 'startProcess':
        this.#startProcess(machine, running, effect);
        break;
      case 'killProcess':
        machine.kill(effect.id, effect.signal);
        break;
      case 'readSecrets':
        give({ type: 'secretsRead', id: effect.id, outcome: { type: 'read', values: {} } });
        break;
      case 'resetSelf':
        this.#parts.reset(machine.id, effect.reason);
        break;
      case 'said':
      case 'watchResource':
      case 'report':
        break;
    }
  }

  #startProcess(machine: Machine, running: Running, effect: StartProcess): void {
    const operation = operationIn(effect);
    if (operation !== undefined)
      this.#parts.see({ type: 'operation', machine: machine.id, daemon: running.number, ...operation });
    machine.start(effect, (ended) => {
      const score =
        ended.type === 'processEnded' ? promotionScore(this.#parts.replicas, machine, effect, ended) : undefined;
      const now = this.#running.get(machine.id);
      if (now === undefined) return;
      if (score !== undefined) this.#give(machine, now, { type: 'ask', id: effect.id, call: score });
      this.#give(machine, now, ended);
    });
  }
}

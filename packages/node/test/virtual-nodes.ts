/**
 * Several complete nodes on a virtual network, with disks that survive restarts. Runs the production code in virtual
 * time.
 */
import { predict } from '@systole/diagnostics/decision/stranded-services';
import type { Answer } from '@systole/crm';
import { type Epoch, epoch, instant, type Instant, seededRandom } from '@systole/kernel';
import { cryptoSeal, type KeyRing, protocolRange, type StateRecord, timingProfiles } from '@systole/messaging';
import { standardPlaces } from '@systole/ra';
import {
  type CibRecord,
  type ClusterNode,
  createNode,
  type NodeEffect,
  type NodeInput,
  type NodeRequest,
} from '../src/index.ts';
import { schedule } from '../../../test/support/engine.ts';

interface Machine {
  readonly name: string;
  node: ClusterNode | undefined;
  run: number;
  disk: { membership?: StateRecord; cib?: CibRecord; keys?: KeyRing };
  /** The disk was wiped, except perhaps for an older CIB record. */
  hasLost?: boolean;
}

const firstKey = { id: 0, key: new Uint8Array(32).fill(9), primary: true };

export class VirtualNodes {
  readonly machines: readonly Machine[];
  readonly views: string[] = [];
  readonly reports: string[] = [];
  /** What the agent at a path prints as its metadata; undefined: it hangs. */
  metadataOf: (path: string) => string | undefined = () => '<resource-agent name="any"/>';
  /** `message_max` of the nodes that start from now on. */
  messageBytesMax = 1_048_576;
  /** The exit code of an agent's action; undefined: it hangs. */
  runAgent: (node: string, action: string, resource: string, argv?: readonly string[]) => number | undefined = () =>
    undefined;
  /** How long an agent's action takes. */
  agentMs = 0;
  /** The wall clock at the start, in milliseconds since the Unix epoch. */
  startedAt = 1_800_000_000_000;
  #now = 1000;
  #inbox: { readonly to: Machine; readonly run: number; readonly input: NodeInput; readonly at: number }[] = [];
  readonly #answers = new Map<string, Answer>();
  #requests = 0;

  /** The protocol versions of each node. Defaults to those of this release. */
  readonly speaks: Map<string, typeof protocolRange | { readonly min: number; readonly max: number }>;

  constructor(
    names: readonly string[],
    speaks: Readonly<Record<string, { readonly min: number; readonly max: number }>> = {},
  ) {
    this.speaks = new Map(Object.entries(speaks));
    this.machines = names.map((name) => ({ name, node: undefined, run: 0, disk: {} }));
    for (const { name } of this.machines) this.start(name);
  }

  wall(): Epoch {
    return epoch(this.startedAt + this.#now);
  }

  machine(name: string): Machine {
    const machine = this.machines.find((one) => one.name === name);
    if (machine === undefined) throw new Error(`no machine ${name}`);
    return machine;
  }

  node(name: string): ClusterNode {
    const { node } = this.machine(name);
    if (node === undefined) throw new Error(`${name} is down`);
    return node;
  }

  start(name: string): void {
    const machine = this.machine(name);
    machine.run += 1;
    const { membership, cib, keys } = machine.disk;
    const wallClock = () => this.wall();
    machine.node = createNode({
      configuration: {
        self: name,
        nodes: this.machines.map((one) => one.name),
        messaging: {
          clusterName: 'test',
          keys: keys?.keys ?? [firstKey],
          links: [{ id: 0, mode: 'multicast', priority: 0, mtu: 1500, family: 4 }],
          linkMode: 'passive',
          timing: timingProfiles.lan,
          messageBytesMax: this.messageBytesMax,
          protocol: this.speaks.get(name) ?? protocolRange,
        },
        ...(keys?.rotation === undefined ? {} : { rotation: keys.rotation }),
        quorum: {},
        places: standardPlaces({ ra: '/nowhere', stonith: '/nowhere' }),
        probesAtOnce: 4,
      },
      ports: {
        random: seededRandom(100 * machine.run + this.machines.indexOf(machine)),
        seal: cryptoSeal,
        wallClock,
        firstExisting: ([first]) => first,
      },
      saved: {
        ...(membership === undefined ? {} : { membership }),
        ...(machine.hasLost === true
          ? { membership: { incarnation: 0, highestNumber: 0, hasForgotten: true }, hasLostCib: true }
          : {}),
        ...(cib === undefined ? {} : { cib }),
        resources: [],
        survivors: [],
        hasRebooted: true,
      },
      now: this.now(),
    });
  }

  crash(name: string): void {
    const machine = this.machine(name);
    machine.node = undefined;
    machine.run += 1;
  }

  /** Wipes the node's disk, except for an older CIB record, and restarts it. */
  startWithout(name: string, previous?: CibRecord): void {
    const machine = this.machine(name);
    this.crash(name);
    machine.disk = previous === undefined ? {} : { cib: previous };
    machine.hasLost = true;
    this.start(name);
    machine.hasLost = false;
  }

  /** Sends a request without waiting. The result returns its answer, once there is one. */
  send(name: string, request: NodeRequest): () => Answer | undefined {
    const requestId = `r${(this.#requests += 1)}`;
    this.#give(this.machine(name), { type: 'request', requestId, request });
    return () => this.#answers.get(requestId);
  }

  /** Sends a request and advances time until it is answered. */
  ask(name: string, request: NodeRequest): Answer {
    const answered = this.send(name, request);
    for (let waited = 0; answered() === undefined && waited < 6000; waited += 5) this.run(5);
    const answer = answered();
    if (answer === undefined) throw new Error(`no answer to ${request.type}`);
    return answer;
  }

  run(ms: number): void {
    for (const end = this.#now + ms; this.#now < end; this.#now += 5) {
      const due = this.#inbox.filter(({ at }) => at <= this.#now);
      this.#inbox = this.#inbox.filter(({ at }) => at > this.#now);
      for (const { to, run, input } of due) if (to.run === run) this.#give(to, input);
      for (const machine of this.machines) {
        for (let rounds = 0; machine.node !== undefined && machine.node.wakeAt() <= this.#now && rounds < 20; rounds++)
          this.#give(machine, { type: 'tick' });
      }
    }
  }

  now(): Instant {
    return instant(this.#now);
  }

  #give(machine: Machine, input: NodeInput): void {
    for (const effect of machine.node?.step(input, this.now()) ?? []) this.#carryOut(machine, effect);
  }

  /** Delivers the input in the next round, as a disk or another thread would. */
  #later(to: Machine, input: NodeInput, delayMs = 0): void {
    this.#inbox.push({ to, run: to.run, input, at: this.#now + delayMs });
  }

  #describe(machine: Machine, { id, argv }: Extract<NodeEffect, { type: 'startProcess' }>): void {
    const stdout = this.metadataOf(argv[0] ?? '');
    if (stdout === undefined) return;
    const outcome = { type: 'exited', code: 0 } as const;
    this.#later(machine, { type: 'processEnded', id, outcome, stdout, stderr: '', startedAt: epoch(0), durationMs: 5 });
  }

  #execute(machine: Machine, { id, argv, environment }: Extract<NodeEffect, { type: 'startProcess' }>): void {
    const code = this.runAgent(machine.name, argv.at(-1) ?? '', environment['OCF_RESOURCE_INSTANCE'] ?? '', argv);
    if (code === undefined) return;
    const ended = { id, outcome: { type: 'exited', code }, stdout: '', stderr: '' } as const;
    this.#later(machine, { type: 'processEnded', ...ended, startedAt: this.wall(), durationMs: 5 }, this.agentMs);
  }

  #carryOut(machine: Machine, effect: NodeEffect): void {
    switch (effect.type) {
      case 'transmit':
        for (const to of this.machines) {
          if (to === machine) continue;
          const from = { host: machine.name, port: 5405 };
          this.#later(to, { type: 'datagram', link: 0, via: 'multicast', from, bytes: Uint8Array.from(effect.bytes) });
        }
        break;
      case 'saveMembership':
        machine.disk.membership = effect.record;
        // The save completes synchronously, so the following effects may run.
        this.#give(machine, { type: 'saved', token: effect.token, isOk: true });
        break;
      case 'saveCib':
        machine.disk.cib = effect.record;
        this.#later(machine, { type: 'saved', token: effect.token, isOk: true });
        break;
      case 'saveKeys':
        machine.disk.keys = effect.ring;
        this.#later(machine, { type: 'saved', token: effect.token, isOk: true });
        break;
      case 'predict':
        this.#later(machine, { type: 'predicted', cib: predict(effect.query, effect.cib, effect.present) });
        break;
      case 'schedule': {
        const { transition } = schedule(effect.cib, { now: effect.at });
        const outcome = { type: 'transition', transition } as const;
        this.#later(machine, { type: 'scheduled', scheduleId: effect.scheduleId, outcome });
        break;
      }
      case 'startProcess':
        if (effect.owner === 'admission' || effect.argv.at(-1) === 'meta-data') this.#describe(machine, effect);
        else this.#execute(machine, effect);
        break;
      case 'answer':
        this.#answers.set(effect.requestId, effect.answer);
        break;
      case 'report':
        this.reports.push(`${machine.name} ${effect.event}: ${effect.text}`);
        break;
      default:
        break; // nothing runs on these nodes
    }
  }
}

/**
 * One member for the messaging benchmark: the engine on real sockets, without the rest of the daemon. Run it as
 * `node.ts NODE ADDRESS`, and append `corosync` to use that transport. It reads commands from standard input and writes
 * results to standard output, as JSON lines.
 */
import { randomBytes } from 'node:crypto';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { parseArgs } from 'node:util';
import {
  createEngine,
  cryptoSeal as seal,
  type Engine,
  type EngineEffect,
  type EngineInput,
  protocolRange,
  type Service,
  timingProfiles,
} from '@systole/messaging';
import { Alarm, systemClock } from '../../../packages/linux/src/system/clock.ts';
import { becomeRealtime } from '../../../packages/linux/src/native/realtime.ts';
import { CorosyncLink } from '../../../packages/daemon/src/host/corosync/corosync-link.ts';
import { Link, type Outgoing } from '../../../packages/daemon/src/host/messaging/udp.ts';
import { majorityPolicy } from '../../../packages/messaging/test/harness/majority-policy.ts';

const { positionals } = parseArgs({ allowPositionals: true });
const [nodeText = '1', address = '127.0.0.1', over] = positionals;
const node = Number(nodeText);
const nodes = [1, 2, 3];

interface Order {
  readonly count: number;
  readonly bytes: number;
  readonly window: number;
  readonly service?: Service;
}

const say = (value: object): void => void process.stdout.write(`${JSON.stringify(value)}\n`);

class Member {
  readonly #engine: Engine;
  readonly #alarm = new Alarm(() => this.#turn());
  readonly #inbox: EngineInput[] = [];
  #link: (Pick<Link, 'readAside'> & { readonly send: (datagrams: readonly Outgoing[]) => void }) | undefined;
  #isScheduled = false;
  /** The datagrams to send at the end of this step. */
  readonly #datagrams: Outgoing[] = [];
  /** The submission time of each message of the current batch, by handle. */
  readonly #submitted = new Map<number, number>();
  #run:
    | {
        left: number;
        readonly body: Uint8Array;
        readonly service: Service;
        readonly latencies: number[];
        readonly begin: number;
        delivered: number;
        readonly count: number;
      }
    | undefined;
  #handle = 1;

  constructor() {
    this.#engine = createEngine({
      configuration: {
        clusterName: 'bench',
        self: node,
        nodes,
        keys: [{ id: 0, key: new Uint8Array(32).fill(7), primary: true }],
        links:
          over === undefined
            ? [{ id: 0, mode: 'auto', priority: 10, mtu: 1500, family: 4 }]
            : [{ id: 0, mode: 'multicast', priority: 0, mtu: 16_384, family: 4 }],
        linkMode: 'passive',
        timing: over === undefined ? timingProfiles.lan : timingProfiles.corosync,
        messageBytesMax: 1024 * 1024,
        protocol: protocolRange,
      },
      seal,
      random: {
        integer: (below) => Math.floor((randomBytes(6).readUIntBE(0, 6) / 2 ** 48) * below),
        bytes: (length) => randomBytes(length),
      },
      quorum: majorityPolicy(nodes),
      wall: systemClock.wall(),
      now: systemClock.now(),
    });
  }

  async open(): Promise<void> {
    if (over !== undefined) return this.#openCorosync();
    this.#link = await Link.open(
      { link: 0, address, port: 15_405, group: '239.255.77.9', ttl: 1, isLoopback: false },
      {
        received: (datagrams) => {
          for (const datagram of datagrams) this.give(datagram);
        },
        failed: (link, code) => this.give({ type: 'sendFailed', link, code }),
      },
    );
    this.#schedule();
  }

  async #openCorosync(): Promise<void> {
    const link = new CorosyncLink(
      {
        group: 'bench',
        node: `n${node}`,
        nodes: nodes.map((one) => `n${one}`),
        suspectMs: timingProfiles.corosync.suspectMs,
        isRealtime: true,
      },
      { give: (input) => this.give(input), problem: (problem) => say({ problem }), address: () => undefined },
    );
    const refusal = await link.open();
    if (refusal !== undefined) throw new Error(refusal);
    this.#link = {
      send: (datagrams) => (datagrams.length === 0 ? undefined : link.send(0, datagrams)),
      readAside: () => [],
    };
    this.#schedule();
  }

  give(input: EngineInput): void {
    this.#inbox.push(input);
    this.#schedule();
  }

  /** Sends `count` messages of `bytes` each, with at most `window` in flight. */
  begin({ count, bytes, window, service = 'agreed' }: Order): void {
    const body = new Uint8Array(bytes).fill(120);
    this.#run = { left: count, body, service, latencies: [], begin: performance.now(), delivered: 0, count };
    for (let index = 0; index < Math.min(window, count); index++) this.#submit();
  }

  #submit(): void {
    const run = this.#run;
    if (run === undefined || run.left === 0) return;
    run.left -= 1;
    const handle = this.#handle++;
    this.#submitted.set(handle, performance.now());
    this.give({ type: 'submit', handle, service: run.service, body: run.body });
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    setImmediate(() => this.#turn());
  }

  #turn(): void {
    this.#isScheduled = false;
    // Routine heartbeats wait in a second socket, and wake nobody.
    for (const input of [...(this.#link?.readAside() ?? []), ...this.#inbox.splice(0)]) this.#step(input);
    for (let round = 0; round < 8 && this.#engine.wakeAt() <= systemClock.now(); round++) this.#step({ type: 'tick' });
    this.#alarm.set(this.#engine.wakeAt() - systemClock.now());
  }

  #step(input: EngineInput): void {
    for (const effect of this.#engine.step(input, systemClock.now())) this.#do(effect);
    this.#link?.send(this.#datagrams.splice(0));
  }

  #do(effect: EngineEffect): void {
    switch (effect.type) {
      case 'transmit':
        this.#datagrams.push(effect);
        break;
      case 'save':
        // Saves complete immediately: the disk is not measured here, and views rarely change.
        this.give({ type: 'saved', token: effect.token });
        break;
      case 'deliver':
        if (effect.handle !== undefined) this.#delivered(effect.handle);
        break;
      case 'rejected':
        this.#rejected(effect.handle, effect.reason);
        break;
      case 'viewActive':
        say({ view: this.#engine.status(systemClock.now()).view.members.map((member) => member.node), at: Date.now() });
        break;
      case 'left':
        process.exit(0);
      default:
    }
  }

  /** A view ended before this message was ordered. It is resubmitted, and the delay counts towards its latency. */
  #rejected(handle: number, reason: string): void {
    const since = this.#submitted.get(handle);
    if (this.#run === undefined || since === undefined) return;
    say({ problem: `rejected: ${reason}` });
    this.#submitted.delete(handle);
    this.#run.left += 1;
    setTimeout(() => this.#submit(), 10);
  }

  #delivered(handle: number): void {
    const run = this.#run;
    const since = this.#submitted.get(handle);
    if (run === undefined || since === undefined) return;
    this.#submitted.delete(handle);
    run.latencies.push(performance.now() - since);
    run.delivered += 1;
    this.#submit();
    if (run.delivered < run.count) return;
    this.#run = undefined;
    say({ done: true, ms: performance.now() - run.begin, latencies: run.latencies });
  }
}

const member = new Member();
say({ scheduling: await becomeRealtime() });
await member.open();
createInterface({ input: process.stdin }).on('line', (line) => {
  const order = JSON.parse(line) as Order | { readonly leave: true } | { readonly readmit: number };
  if ('leave' in order) member.give({ type: 'leave', reason: 'requested' });
  else if ('readmit' in order) member.give({ type: 'readmit', node: order.readmit });
  else member.begin(order);
});

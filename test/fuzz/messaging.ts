/** Fuzzes datagram handling, with a malicious peer that has the key and with one that does not. */
import { invariant, seededRandom } from '@systole/kernel';
import { decodeFrames } from '../../packages/messaging/src/wire/decode.ts';
import { encodeFrame } from '../../packages/messaging/src/wire/encode.ts';
import type { Frame } from '../../packages/messaging/src/wire/frames.ts';
import { ArbiterChannel } from '../../packages/messaging/src/wire/arbiter-channel.ts';
import { readHeader } from '../../packages/messaging/src/wire/packet.ts';
import type { EngineInput } from '../../packages/messaging/src/context/contract.ts';
import type { ViewTag } from '../../packages/messaging/src/view/view.ts';
import { aKey } from '../../packages/messaging/test/harness/cluster.ts';
import { oneOfEach } from '../../packages/messaging/test/harness/frames.ts';
import { identitySeal } from '../../packages/messaging/test/harness/identity-seal.ts';
import { PuppetTheatre } from '../../packages/messaging/test/harness/puppets.ts';
import { Group } from '../../packages/messaging/test/key-group.ts';
import { Script, some, type Target } from './script.ts';

const encoded = oneOfEach.map(encodeFrame);

/** A frame of any type with some bytes changed, which may or may not refer to the current view or attempt. */
function frameFrom(script: Script, tag: ViewTag): readonly Frame[] {
  const bytes = Uint8Array.from(encoded[script.byte() % encoded.length] ?? []);
  const changes = script.byte() % 4;
  for (let change = 0; change < changes; change++) bytes[script.byte() % bytes.length] = script.byte();
  const isAimed = script.byte() % 4 !== 0;
  return (decodeFrames(bytes) ?? []).map((frame) => {
    if (!isAimed) return frame;
    if ('view' in frame) return { ...frame, view: tag };
    return 'attempt' in frame ? { ...frame, attempt: tag } : frame;
  });
}

function inputFrom(script: Script, tag: ViewTag): EngineInput {
  switch (script.byte() % 11) {
    case 0:
      return { type: 'submit', handle: script.byte(), service: 'agreed', body: new Uint8Array(script.number() % 4000) };
    case 1:
      return { type: 'submit', handle: script.byte(), service: 'durable', body: new Uint8Array(8) };
    case 2:
      return { type: 'persisted', view: tag, sequence: script.number(), ok: script.byte() % 2 === 0 };
    case 3:
      return { type: 'linkChanged', link: script.byte() % 3, up: script.byte() % 2 === 0, mtu: 576 + script.number() };
    case 4:
      return { type: 'sendFailed', link: script.byte() % 3, code: 'ENETUNREACH' };
    case 5:
      return { type: 'clockStepped', wallAheadMs: script.number() * 100 };
    case 6:
      return { type: 'backlog', present: script.byte() % 2 === 0 };
    case 7: {
      const vote = (['grant', 'deny', 'wait'] as const)[script.byte() % 3] ?? 'wait';
      return {
        type: 'deviceVerdict',
        view: tag,
        vote,
        leaseUntil: (script.number() * 100) as never,
        exclusiveAfterMs: 0,
      };
    }
    case 8:
      return { type: 'readmit', node: script.byte() % 4 };
    case 9:
      return { type: 'unreliable', to: script.byte() % 4 || 'all', body: new Uint8Array(script.number()) };
    default:
      return { type: 'applicationAlive' };
  }
}

/** One engine with two peers that send whatever the input specifies. */
function engine(program: Uint8Array): void {
  const script = new Script(program);
  const theatre = new PuppetTheatre([1, 2, 3]);
  const tag = theatre.join(2, script.byte() % 2 === 0 ? [1, 2, 3] : [2, 1, 3]);
  for (let steps = 0; !script.isOver && steps < 60; steps++) {
    const what = script.byte() % 8;
    if (what < 5) for (const frame of frameFrom(script, tag)) theatre.send(2 + (what % 2), frame);
    else if (what < 7) theatre.input(inputFrom(script, tag));
    else theatre.run(1 + (script.byte() % 60));
  }
  theatre.run(60);
  const { order } = theatre.engine.status(theatre.now as never);
  invariant(order.logEntries < 5000 && order.pendingEntries <= 1024 + 64, 'the engine stays within its bounds');
  invariant(order.delivered <= order.received, 'nothing is delivered that was not received');
}

/**
 * One engine whose peers start sessions and restart, while an attacker without the key delays, replays and modifies
 * their datagrams. Only a datagram that a peer really sent may change the peer's state, and only once.
 */
function datagrams(program: Uint8Array): void {
  const script = new Script(program);
  const theatre = new PuppetTheatre([1, 2, 3]);
  const known = (): string => JSON.stringify(theatre.engine.status(theatre.now as never).peers);
  const received = (): number => theatre.engine.status(theatre.now as never).counters['datagramsReceived'] ?? 0;
  const heard: { readonly node: number; readonly bytes: Uint8Array }[] = [];
  const heldBack: typeof heard = [];
  const arrive = (datagram: (typeof heard)[number]): void => {
    const before = received();
    theatre.arrive(datagram.node, datagram.bytes);
    if (received() > before) heard.push(datagram);
  };
  theatre.run(200);
  for (let steps = 0; !script.isOver && steps < 60; steps++) {
    const node = 2 + (script.byte() % 2);
    const puppet = theatre.puppet(node);
    const kind = script.byte() % 8;
    if (kind === 0) theatre.run(script.byte() % 16 === 0 ? 6000 : 1 + script.byte());
    else if (kind === 1) {
      puppet.session = [script.byte(), puppet.sessionNumber + 1];
      puppet.sessionNumber += 1;
      puppet.counter = script.byte() % 2 === 0 ? 0 : 2 ** 32 - 2;
    } else if (kind === 2) {
      puppet.incarnation += 1 + script.byte();
      Object.assign(puppet, { session: [puppet.incarnation % 2 ** 32, 1], sessionNumber: 1, counter: 0, beats: 0 });
    } else if (kind < 5) {
      const datagram = { node, bytes: theatre.datagram(node, [theatre.heartbeatOf(node)]) };
      if (kind === 3) arrive(datagram);
      else heldBack.push(datagram);
    } else if (kind === 5) {
      const datagram = heldBack.splice(script.byte() % (heldBack.length + 1), 1)[0];
      if (datagram !== undefined) arrive(datagram);
    } else {
      const source = [...heard, ...heldBack];
      const isRepeated = kind === 6 && heard.length > 0;
      const { bytes } =
        (isRepeated ? heard[script.byte() % heard.length] : source[script.byte() % source.length]) ?? {};
      const forged = Uint8Array.from(bytes ?? program);
      if (!isRepeated) {
        const at = script.byte() % forged.length;
        forged[at] = (forged[at] as number) ^ (1 + (script.byte() % 255));
      }
      const before = known();
      theatre.arrive(2 + (script.byte() % 2), forged);
      invariant(known() === before, `${isRepeated ? 'a replayed datagram' : 'a forged datagram'} is ignored`);
    }
  }
}

/** Three members rotate the key while receiving fabricated messages. */
function keys(program: Uint8Array): void {
  const script = new Script(program);
  const names = ['n1', 'n2', 'n3'];
  const group = new Group(names, 1 + (script.byte() % 8));
  for (let steps = 0; !script.isOver && steps < 60; steps++) {
    const name = names[script.byte() % 3] ?? '';
    const node = group.node(name);
    switch (script.byte() % 8) {
      case 0:
        group.crash(name);
        break;
      case 1:
        group.start(name);
        break;
      case 2:
        group.rotate(name, script.byte() % 3 === 0 ? [names[script.byte() % 3] ?? ''] : []);
        break;
      case 3:
        group.give(node, { type: 'arbiters', areBehind: script.byte() % 2 === 0 });
        break;
      case 4:
        group.changeView();
        break;
      case 5:
        group.give(node, {
          type: 'delivered',
          from: 'n2',
          message: JSON.parse(`{"type":"ring","ring":${script.byte()}}`),
        });
        break;
      default:
        group.step();
    }
  }
}

const arbiterDatagrams = (program: Uint8Array): void => {
  const channel = new ArbiterChannel({
    clusterName: 'test',
    self: 1,
    keys: [aKey(1)],
    incarnation: 5,
    seal: identitySeal,
    random: seededRandom(1),
  });
  const script = new Script(program);
  const datagram = Uint8Array.from(channel.seal(program.subarray(0, 64)));
  const changes = script.byte() % 5;
  for (let change = 0; change < changes; change++) datagram[script.byte() % datagram.length] = script.byte();
  channel.open(datagram);
  channel.open(datagram);
  channel.open(program);
};

export const messagingTargets: Readonly<Record<string, Target>> = {
  decoder: {
    covers: /messaging\/src\/wire\/(?:decode|quorum-memory-codec|bytes|packet)\.ts$/,
    run: (program) => {
      decodeFrames(program);
      readHeader(program);
    },
    seeds: () => encoded,
  },
  engine: {
    covers: /messaging\/src\/(?!wire\/)/,
    run: engine,
    seeds: () => [1, 2, 3, 4].map((salt) => some(120, salt)),
  },
  datagrams: {
    covers: /messaging\/src\/(?:transport\/|peers\/|wire\/(?:packet|replay-window)\.ts$)/,
    run: datagrams,
    seeds: () => [1, 2, 3, 4].map((salt) => some(120, salt)),
  },
  keys: {
    covers: /messaging\/src\/keys\//,
    run: keys,
    seeds: () => [1, 2, 3].map((salt) => some(60, salt)),
  },
  'arbiter-datagrams': {
    covers: /messaging\/src\/wire\/(?:arbiter-channel|packet|replay-window)\.ts$/,
    run: arbiterDatagrams,
    seeds: () => [some(80, 1)],
  },
};

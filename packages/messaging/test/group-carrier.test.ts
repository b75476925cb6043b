import type { Instant } from '@systole/kernel';
import { beforeEach, describe, expect, test } from 'vitest';
import { type CarrierEffect, type CarrierInput, GroupCarrier } from '../src/corosync/group-carrier.ts';
import { decodeGroupMessage, encodeGroupMessage } from '../src/corosync/group-message.ts';

const self = { machine: 2, process: 20 };
const other = { machine: 5, process: 50 };

let carrier: GroupCarrier;
let now = 0;

const step = (input: CarrierInput): readonly CarrierEffect[] => carrier.step(input, now as Instant);
const send = (bytes: Uint8Array, host?: string): readonly CarrierEffect[] =>
  step({ type: 'send', datagrams: [{ to: host === undefined ? 'multicast' : { host, port: 0 }, bytes }] });
const sent = (effects: readonly CarrierEffect[]): readonly Uint8Array[] =>
  effects.flatMap((effect) => (effect.type === 'multicast' ? [effect.bytes] : []));
const given = (effects: readonly CarrierEffect[]): readonly object[] =>
  effects.flatMap((effect) => (effect.type === 'give' ? [effect.input] : []));
const fromOther = (datagrams: readonly { to: number; bytes: Uint8Array }[]): readonly object[] =>
  given(step({ type: 'message', from: other, bytes: encodeGroupMessage({ number: 1, datagrams }) }));

beforeEach(() => {
  carrier = new GroupCarrier();
  now = 1000;
  step({ type: 'joined', self });
  step({ type: 'members', members: [self, other], left: [] });
});

describe('the process group carrier', () => {
  test('passes on broadcasts and datagrams for this machine, but not those for others', () => {
    const [mine, all, theirs] = [1, 2, 3].map((byte) => new Uint8Array([byte]));
    const datagrams = [
      { to: 2, bytes: mine as Uint8Array },
      { to: 0, bytes: all as Uint8Array },
      { to: 7, bytes: theirs as Uint8Array },
    ];

    expect(fromOther(datagrams)).toEqual([
      { type: 'datagram', link: 0, via: 'unicast', from: { host: 'corosync-5', port: 0 }, bytes: mine },
      { type: 'datagram', link: 0, via: 'multicast', from: { host: 'corosync-5', port: 0 }, bytes: all },
    ]);
  });

  test('replies to the source of a datagram', () => {
    const [message] = sent(send(new Uint8Array(9), 'corosync-5'));

    expect(decodeGroupMessage(message as Uint8Array)?.datagrams).toEqual([{ to: 5, bytes: new Uint8Array(9) }]);
  });

  test('stops sending when its messages are not looped back, and resumes with those that are not stale', () => {
    const under = Array.from({ length: 100 }, () => sent(send(new Uint8Array(10)))).flat();
    expect(under).toHaveLength(32);
    now += 5000;
    expect(sent(send(new Uint8Array(11)))).toEqual([]);
    const after = sent(step({ type: 'message', from: self, bytes: under[31] as Uint8Array }));

    expect(after.map((bytes) => decodeGroupMessage(bytes)?.datagrams.map(({ bytes: one }) => one.length))).toEqual([
      [11],
    ]);
    expect(carrier.dropped).toBe(68);
  });

  test('does not wait forever for messages that Corosync has dropped', () => {
    for (let count = 0; count < 40; count++) send(new Uint8Array(10));
    now += 3000;
    send(new Uint8Array(12));

    expect(
      sent(step({ type: 'message', from: other, bytes: encodeGroupMessage({ number: 9, datagrams: [] }) })),
    ).toHaveLength(1);
  });

  test('reports a machine as gone only when none of its processes is left', () => {
    const again = { machine: 5, process: 51 };
    const both = step({ type: 'members', members: [self, again], left: [other] });
    const none = step({ type: 'members', members: [self], left: [again] });

    expect(given(both)).toEqual([]);
    expect(given(none)).toEqual([{ type: 'gone', link: 0, hosts: ['corosync-5'] }]);
  });

  test('reports all machines as gone when Corosync exits, and sends nothing until it is back', () => {
    expect(given(step({ type: 'ended' }))).toEqual([
      { type: 'linkChanged', link: 0, up: false, mtu: 65_535 },
      { type: 'gone', link: 0, hosts: ['corosync-2', 'corosync-5'] },
    ]);
    expect(sent(send(new Uint8Array(1)))).toEqual([]);
    expect(sent(step({ type: 'joined', self }))).toHaveLength(1);
  });

  test('reports a foreign process once, and passes none of its messages to the engine', () => {
    const noise = { type: 'message', from: { machine: 5, process: 99 }, bytes: new Uint8Array(50).fill(1) } as const;

    expect(step(noise)).toEqual([{ type: 'stranger', from: noise.from }]);
    expect(step(noise)).toEqual([]);
  });

  test.for([0, 4, 7, 9, 15, 17])('rejects a message truncated to %i bytes', (length) => {
    const whole = encodeGroupMessage({ number: 1, datagrams: [{ to: 0, bytes: new Uint8Array(2) }] });

    expect(decodeGroupMessage(whole.subarray(0, length))).toBeUndefined();
    expect(decodeGroupMessage(whole)?.datagrams).toHaveLength(1);
  });
});

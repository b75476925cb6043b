import { seededRandom } from '@systole/kernel';
import { describe, expect, test } from 'vitest';
import { arbiterId, cryptoSeal, ArbiterChannel, arbiterMessageBytesMax } from '../src/index.ts';

const key = (fill: number, id = 0) => ({ id, key: new Uint8Array(32).fill(fill), primary: true });
const box = (self: number, more: Partial<ConstructorParameters<typeof ArbiterChannel>[0]> = {}) =>
  new ArbiterChannel({
    clusterName: 'demo',
    self,
    keys: [key(7)],
    incarnation: 100,
    seal: cryptoSeal,
    random: seededRandom(self + 1),
    ...more,
  });
const body = new TextEncoder().encode('report');

describe('an encrypted datagram', () => {
  test('arrives with its sender and body', () => {
    expect(box(arbiterId).open(box(3).seal(body))).toEqual({ ok: true, from: 3, body });
  });

  test('is accepted only once', () => {
    const arbiter = box(arbiterId);
    const datagram = box(3).seal(body);
    arbiter.open(datagram.slice());
    expect(arbiter.open(datagram.slice())).toEqual({ ok: false, why: 'replayed' });
  });

  test('from an earlier incarnation of its sender is rejected', () => {
    const arbiter = box(arbiterId);
    const recorded = box(3, { incarnation: 99 }).seal(body);
    arbiter.open(box(3, { random: seededRandom(50) }).seal(body));
    expect(arbiter.open(recorded)).toEqual({ ok: false, why: 'replayed' });
  });

  test('from a later incarnation on another machine is rejected while the original is active', () => {
    const arbiter = box(arbiterId);
    const copy = box(3, { incarnation: 200, random: seededRandom(50) });
    const open = (channel: ArbiterChannel, host: string, now: number) =>
      arbiter.open(channel.seal(body), { host, now });
    const original = box(3);
    expect(open(original, 'a', 0)).toMatchObject({ ok: true });
    expect(open(copy, 'b', 1000)).toEqual({ ok: false, why: 'nameTaken' });
    expect(open(original, 'a', 2000)).toMatchObject({ ok: true });
    expect(open(box(3, { incarnation: 150, random: seededRandom(51) }), 'a', 3000)).toMatchObject({ ok: true });
    expect(open(copy, 'b', 600_000)).toMatchObject({ ok: true });
  });

  test.for([50, 200])(
    'from the machine that other members confirm is accepted after one from a clone with incarnation %i',
    (incarnation) => {
      const arbiter = box(arbiterId);
      const [original, copy] = [box(3), box(3, { incarnation, random: seededRandom(50) })];
      const open = (channel: ArbiterChannel, host: string, isConfirmed = false): boolean =>
        arbiter.open(channel.seal(body), { host, now: 0, isConfirmed: () => isConfirmed }).ok;
      expect([open(copy, 'b'), open(original, 'a')]).toEqual([true, false]);
      expect([open(original, 'a', true), open(copy, 'b'), open(original, 'a')]).toEqual([true, false, true]);
    },
  );

  test.for<[string, () => Uint8Array, string]>([
    ['another cluster', () => box(3, { clusterName: 'other' }).seal(body), 'foreign'],
    ['another key', () => box(3, { keys: [key(8)] }).seal(body), 'unauthenticated'],
    ['an unknown key', () => box(3, { keys: [key(7, 5)] }).seal(body), 'unknownKey'],
    ['a flipped bit', () => box(3).seal(body).with(60, 0), 'unauthenticated'],
    ['too few bytes', () => new Uint8Array(10), 'short'],
    ['another format', () => new Uint8Array(200), 'foreign'],
  ])('is rejected if it has %s', ([, datagram, why]) => {
    expect(box(arbiterId).open(datagram())).toEqual({ ok: false, why });
  });

  test('is accepted under an older key while two are valid', () => {
    const keys = [key(9, 1), { ...key(7), primary: false }];
    expect(box(arbiterId, { keys }).open(box(3).seal(body))).toMatchObject({ ok: true });
  });

  test('never exceeds the maximum datagram size', () => {
    expect(() => box(3).seal(new Uint8Array(arbiterMessageBytesMax + 1))).toThrow('at most');
  });
});

import { instant } from '@systole/kernel';
import { type EngineEffect, type EngineInput, lengthOf, recorded, trimmed } from '@systole/messaging';
import { describe, expect, test } from 'vitest';
import { type Entry, RecorderTape } from '../../src/messaging/recorder-tape.ts';

const filled = (length: number): Uint8Array => Uint8Array.from({ length }, (_, index) => index + length);
const datagram = (length: number, more: object = {}): EngineInput => ({
  type: 'datagram',
  link: length % 8,
  via: 'multicast',
  from: { host: `10.0.0.${length % 250}`, port: 5405 },
  bytes: filled(length),
  ...more,
});

const timesOf = (entries: Iterable<Entry>): readonly number[] => [...entries].map(({ at }) => at);

describe("the flight recorder's tape", () => {
  test('returns every step unchanged and in order, whether or not it was serialized', () => {
    const report: EngineEffect = { type: 'report', event: 'paused', fields: {} };
    const kinds: readonly (readonly [EngineInput, (Uint8Array | undefined)?, number[]?, EngineEffect[]?])[] = [
      [{ type: 'tick' }],
      [{ type: 'tick' }, undefined, [7]],
      [{ type: 'applicationAlive' }],
      [datagram(175, { waitedMs: 0 }), filled(127)],
      [datagram(76, { via: 'unicast', waitedMs: 70_000 }), filled(28)],
      [datagram(175), filled(127), [], [report]],
      [datagram(48), filled(0)],
      [datagram(200)],
      [datagram(3)],
      [datagram(0)],
      [datagram(65_535), filled(65_487)],
    ];
    const steps = [...kinds, ...kinds].map(([input, plain, drawn = [], told = []], index) => ({
      at: instant(2 ** 40 + index),
      input,
      plain,
      drawn,
      told,
    }));
    const tape = new RecorderTape();
    for (const { at, input, plain, drawn, told } of steps) tape.keepStep(at, input, plain, drawn, told);
    const given = [...tape.entries()].filter((entry) => entry.type === 'step');
    expect(
      given.map(({ at, input, length, plain, drawn, told }) => [at, recorded(input, length, plain), drawn, told]),
    ).toEqual(
      steps.map(({ at, input, plain, drawn, told }) => [
        at,
        recorded(trimmed(input), lengthOf(input), plain),
        drawn,
        told,
      ]),
    );
  });

  test('keeps the last minute, plus at most 1 MiB of older steps', () => {
    const tape = new RecorderTape();
    const [input, plain] = [datagram(1048), filled(1000)];
    for (let at = 0; at <= 200_000; at += 20) tape.keepStep(instant(at), input, plain, [], []);
    const [oldest] = timesOf(tape.entries());
    expect(tape.isWhole).toBe(false);
    expect(oldest).toBeLessThanOrEqual(140_000);
    expect(oldest).toBeGreaterThan(138_000);
  });

  test('is read as a snapshot, unaffected by later writes', () => {
    const tape = new RecorderTape();
    for (const at of [1, 2]) tape.keepStep(instant(at), { type: 'tick' }, undefined, [], []);
    const entries = tape.entries();
    const [input, plain] = [datagram(1048), filled(1000)];
    for (let at = 3; at < 200_000; at += 50) tape.keepStep(instant(at), input, plain, [], []);
    expect(timesOf(entries)).toEqual([1, 2]);
  });
});

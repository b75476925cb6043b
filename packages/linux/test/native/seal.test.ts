import { cryptoSeal, type Seal } from '@systole/messaging';
import { describe, expect, test, vi } from 'vitest';
import { nativeSeal, quickestSeal } from '../../src/native/seal.ts';

const session = (low: number) =>
  [{ id: 0, key: new Uint8Array(32).fill(9), primary: true }, 'web', 3, [77, low]] as const;
const datagram = (length: number): Uint8Array =>
  Uint8Array.from({ length: 32 + length + 16 }, (_, index) => (index * 7) & 255);

async function installedSeal(): Promise<Seal> {
  const { calls, problem } = await nativeSeal();
  if (calls === undefined) throw new Error(problem);
  return calls;
}

describe('the native cipher', () => {
  test('is used if koffi is installed', async () => {
    const { seal, problem } = await quickestSeal();
    expect(seal).not.toBe(cryptoSeal);
    expect(problem).toBeUndefined();
  });

  test("falls back to Node.js's cipher without koffi, and reports why", async () => {
    const load = (): never => {
      throw new Error('no library');
    };
    vi.doMock('koffi', () => ({ default: { load } }));
    const { seal, problem } = await quickestSeal();
    vi.doUnmock('koffi');
    expect(seal).toBe(cryptoSeal);
    expect(problem).toContain('no library');
  });

  test.for([0, 1, 16, 1400, 60_000])('encrypts %i bytes exactly as Node.js does, and decrypts them', async (length) => {
    const native = await installedSeal();
    // Two alternating sessions, and counters beyond 32 bits.
    for (const [low, counter] of [
      [1, 1],
      [2, 1],
      [1, 2 ** 32 + 5],
      [1, 2 ** 40],
    ] as const) {
      const [ours, theirs] = [datagram(length), datagram(length)];
      native.cipher(...session(low)).seal(ours, length, counter);
      cryptoSeal.cipher(...session(low)).seal(theirs, length, counter);
      expect(Buffer.compare(ours, theirs)).toBe(0);
      const plain = native.cipher(...session(low)).open(theirs, counter);
      expect(plain).toEqual(datagram(length).subarray(32, 32 + length));
    }
  });

  test('rejects data that was modified, truncated, or encrypted for another counter or session', async () => {
    const native = await installedSeal();
    const sealed = datagram(100);
    const [one, other] = [native.cipher(...session(1)), native.cipher(...session(2))];
    one.seal(sealed, 100, 8);
    for (const at of [0, 31, 32, 131, 132, 147]) {
      const changed = sealed.slice();
      changed[at] = (changed[at] as number) ^ 1;
      expect(one.open(changed, 8), `byte ${at}`).toBeUndefined();
    }
    expect(one.open(sealed, 9)).toBeUndefined();
    expect(other.open(sealed, 8)).toBeUndefined();
    expect(one.open(sealed.subarray(0, 147), 8)).toBeUndefined();
    expect(one.open(sealed.subarray(0, 40), 8)).toBeUndefined();
    expect(one.open(sealed, 8)).toBeDefined();
  });
});

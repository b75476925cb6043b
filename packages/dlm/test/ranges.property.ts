/** Compares byte-range locks with a model that tracks each byte. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { close, conflict, type FileRanges, lock, noRanges, unlock } from '../src/ranges.ts';

const bytes = 12;
const owners = ['a', 'b', 'c'];

interface Request {
  readonly what: 'lock' | 'unlock' | 'close';
  readonly owner: string;
  readonly from: number;
  readonly length: number;
  readonly isExclusive: boolean;
}

const request: fc.Arbitrary<Request> = fc.record({
  what: fc.constantFrom('lock', 'lock', 'lock', 'unlock', 'close'),
  owner: fc.constantFrom(...owners),
  from: fc.nat(bytes - 1),
  length: fc.integer({ min: 1, max: bytes }),
  isExclusive: fc.boolean(),
});

/** For each owner and byte: `x` (exclusive), `s` (shared) or empty. */
type Model = Map<string, string[]>;

const modelOf = ({ held }: FileRanges): Model =>
  new Map(
    owners.map((owner) => [
      owner,
      Array.from({ length: bytes }, (_, at) => {
        const own = held.filter((one) => one.owner === owner && one.start <= BigInt(at) && BigInt(at) <= one.end);
        expect(own.length).toBeLessThanOrEqual(1);
        return own[0] === undefined ? '' : own[0].isExclusive ? 'x' : 's';
      }),
    ]),
  );

test('byte-range locks match a per-byte model', async () => {
  await fc.assert(
    fc.property(fc.array(request, { maxLength: 40 }), (requests) => {
      let file = noRanges;
      const model: Model = new Map(owners.map((owner) => [owner, Array.from({ length: bytes }, () => '')]));
      for (const { what, owner, from, length, isExclusive } of requests) {
        const end = Math.min(from + length, bytes) - 1;
        const range = { start: BigInt(from), end: BigInt(end) };
        const own = model.get(owner) ?? [];
        const who = { node: 'n', owner, pid: 1 };
        if (what === 'lock') {
          const isFree = owners.every(
            (other) =>
              other === owner ||
              (model.get(other) ?? [])
                .slice(from, end + 1)
                .every((mark) => mark === '' || (mark === 's' && !isExclusive)),
          );
          const outcome = lock(file, { ...who, ...range, isExclusive, id: 'r' }, false);
          expect(outcome.answer).toBe(isFree ? 'granted' : 'refused');
          file = outcome.file;
          if (isFree) own.fill(isExclusive ? 'x' : 's', from, end + 1);
        } else {
          file = (what === 'unlock' ? unlock(file, who, range) : close(file, who)).file;
          own.fill('', what === 'close' ? 0 : from, what === 'close' ? bytes : end + 1);
        }
        expect(modelOf(file)).toEqual(model);
      }
    }),
    { numRuns: 300 },
  );
});

test('waiters are granted as soon as nothing conflicts, and held locks never conflict', async () => {
  await fc.assert(
    fc.property(fc.array(request, { maxLength: 40 }), (requests) => {
      let file = noRanges;
      for (const [index, { what, owner, from, length, isExclusive }] of requests.entries()) {
        const range = { start: BigInt(from), end: BigInt(from + length) };
        const who = { node: 'n', owner, pid: 1 };
        if (what === 'lock') file = lock(file, { ...who, ...range, isExclusive, id: String(index) }, true).file;
        else file = (what === 'unlock' ? unlock(file, who, range) : close(file, who)).file;
        for (const one of file.held) expect(conflict(file, one)).toBeUndefined();
        for (const one of file.waiting) expect(conflict(file, one)).toBeDefined();
      }
    }),
    { numRuns: 1000 },
  );
});

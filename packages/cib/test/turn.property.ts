import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  addProcedure,
  applyChange,
  areInConflict,
  type Cib,
  diff,
  emptyCib,
  type Procedure,
  procedureOfRun,
  proceduresIn,
  type Scope,
  scopeData,
  scopeOf,
  withoutRun,
  withProcedure,
} from '../src/index.ts';
import { checkChangedCib } from '../src/schema/check.ts';

const scopes: fc.Arbitrary<Scope | undefined> = fc.option(
  fc.record({
    service: fc.stringMatching(/^[a-p]$/u),
    keys: fc.uniqueArray(fc.stringMatching(/^port:\d[01]$/u), { minLength: 1, maxLength: 2 }),
  }),
  { nil: undefined, freq: 10 },
);

const procedureOf = (runId: string, scope: Scope | undefined): Procedure => ({
  runId,
  kind: 'deploy',
  node: 'n1',
  holder: 'n1',
  user: 'root',
  command: 'service deploy',
  startedAt: 0,
  step: 'starting',
  data: scope === undefined ? {} : scopeData(scope),
});

test('two procedures conflict exactly if one has no scope, or they share the service or a key', async () => {
  await fc.assert(
    fc.property(scopes, scopes, (a, b) => {
      const isShared = !a || !b || a.service === b.service || a.keys.some((key) => b.keys.includes(key));
      expect([areInConflict(a, b), areInConflict(b, a), areInConflict(a, a)]).toEqual([isShared, isShared, true]);
      expect(scopeOf(procedureOf('a', a))).toEqual(a);
    }),
  );
});

const moves = fc.record({
  type: fc.constantFrom('add', 'add', 'step', 'release'),
  scope: scopes,
  pick: fc.nat(),
  age: fc.nat(3),
});

test('changes that were made from outdated copies never store a conflict, and affect only their own run', async () => {
  await fc.assert(
    fc.property(fc.array(moves, { maxLength: 40, size: 'max' }), (all) => {
      const copies: Cib[] = [emptyCib];
      const expected = new Map<string, Procedure>();
      for (const [index, { type, scope, pick, age }] of all.entries()) {
        const [now = emptyCib, seen = now] = [copies.at(-1), copies.at(-1 - age)];
        const running = proceduresIn(seen.status);
        const old = type === 'add' ? undefined : running[pick % running.length];
        const own = old === undefined ? procedureOf(`run${index}`, scope) : { ...old, step: `step ${index}` };
        const isRelease = old !== undefined && type === 'release';
        const added = addProcedure(seen, own, () => false);
        const started = added.ok ? added.value : undefined;
        const next = isRelease ? withoutRun(seen, own.runId) : old === undefined ? started : withProcedure(seen, own);
        if (next === undefined) continue;
        const applied = applyChange(now, diff(seen, next));
        expect(applied.ok || seen !== now).toBe(true);
        if (!applied.ok) continue;
        if (old !== undefined) expect(procedureOfRun(now.status, own.runId)).toEqual(old);
        if (isRelease) expected.delete(own.runId);
        else expected.set(own.runId, own);
        const stored = proceduresIn(applied.value.status);
        expect(new Map(stored.map((one) => [one.runId, one]))).toEqual(expected);
        expect(stored.some((a) => stored.some((b) => a !== b && areInConflict(scopeOf(a), scopeOf(b))))).toBe(false);
        // The previous release can read the CIB unless procedures do overlap.
        expect('concurrent' in applied.value.status).toBe(stored.length > 1);
        expect(checkChangedCib(now, applied.value).ok).toBe(true);
        copies.push(applied.value);
      }
    }),
    { numRuns: 200 },
  );
});

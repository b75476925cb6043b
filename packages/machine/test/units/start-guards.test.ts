import { globSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { guardDirectory, guardDropInOf, unitFile } from '@systole/ra/unit-files';
import { expect, onTestFinished, test, vi } from 'vitest';
import { GuardDropIns, lockChanges } from '../../src/units/start-guards.ts';

test.for([
  // The presence, whether the driver has begun a start, and the changes for an unlocked and a locked unit.
  ['stopped', false, 'lock', 'keep'],
  ['stopped', true, 'keep', 'keep'],
  ['running', false, 'keep', 'unlock'],
  ['unknown', false, 'keep', 'keep'],
  ['unknown', true, 'keep', 'keep'],
  ['unguarded', false, 'keep', 'unlock'],
] as const)('the lock of a unit that is %s (start begun: %s)', ([presence, isStarted, ...expected]) => {
  const guarded = new Map(presence === 'unguarded' ? [] : [['shop.service', presence]]);
  const changes = [[], ['shop.service']].map((locked) => {
    const { lock, unlock } = lockChanges(guarded, locked, () => isStarted);
    return [...lock.map(() => 'lock'), ...unlock.map(() => 'unlock')].join() || 'keep';
  });
  expect(changes).toEqual(expected);
});

test("a guard's drop-in is removed when its unit is no longer guarded, or when it has another name", async () => {
  const root = mkdtempSync(join(tmpdir(), 'systole-guards-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const units = join(root, 'etc/systemd/system');
  mkdirSync(join(root, guardDirectory), { recursive: true });
  mkdirSync(join(units, 'a.service.d'), { recursive: true });
  for (const name of ['override.conf', '50-systole-guard.conf']) writeFileSync(join(units, 'a.service.d', name), '');
  const files = (): readonly string[] => globSync('**/*', { cwd: units }).toSorted();
  const reload = vi.fn<() => Promise<void>>().mockResolvedValue();
  const dropIns = new GuardDropIns(root, reload);
  const kept = ['a.service.d', 'a.service.d/override.conf'];

  await dropIns.update(['a.service', 'b.service']);
  await dropIns.update(['b.service', 'a.service']);
  expect(files()).toEqual([
    ...kept,
    'a.service.d/~systole-guard.conf',
    'b.service.d',
    'b.service.d/~systole-guard.conf',
  ]);
  expect(reload).toHaveBeenCalledTimes(1);
  await dropIns.update([]);
  expect(files()).toEqual(kept);
  expect(reload).toHaveBeenCalledTimes(2);
});

test("systemd applies the guard after an operator's drop-ins, which may reset all conditions", () => {
  const ordered = ['99-local.conf', 'override.conf', 'zzz.conf', basename(guardDropInOf('a.service')), unitFile.stray];
  expect(ordered.toSorted()).toEqual(ordered);
});

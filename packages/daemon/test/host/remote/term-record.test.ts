import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { TermRecord } from '../../../src/host/remote/term-record.ts';
import type { Loaded } from '../../../src/host/storage/record-store.ts';

let run = '';
beforeEach(async () => {
  run = await mkdtemp(join(tmpdir(), 'systole-term-'));
});
afterEach(() => rm(run, { recursive: true, force: true }));

const older = { incarnation: 1, obeyed: { by: 'n1', term: '3.1' } };
const newer = { incarnation: 1, obeyed: { by: 'n2', term: '4.1' } };
const load = (): Promise<Loaded> => Promise.resolve({ type: 'present', content: JSON.stringify(older) });
const readOnly = (): Promise<void> => Promise.reject(new Error('EROFS'));

test.each([
  ['hangs', () => new Promise<void>(() => undefined)],
  ['is read-only', readOnly],
])('a new holder is accepted while the state disk %s, and is remembered by the next executor', async (_fault, save) => {
  const parts = { store: { load, save }, run, log: { error: vi.fn() } };
  await new TermRecord(parts).save(newer);
  expect(await new TermRecord(parts).load(false)).toEqual(newer);
  expect(await new TermRecord(parts).load(true)).toEqual(older);
});

test('a holder is refused if neither directory can be written', async () => {
  const term = new TermRecord({ store: { load, save: readOnly }, run: join(run, 'missing'), log: { error: vi.fn() } });
  await expect(term.save(newer)).rejects.toThrow('EROFS');
});

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { AvailabilityFile } from '../../../src/host/storage/availability-file.ts';

/** Records a running service over a file with this content, and reopens it as after a power loss. */
async function afterRestart(content?: string) {
  const state = mkdtempSync(join(tmpdir(), 'availability-'));
  onTestFinished(() => rmSync(state, { recursive: true }));
  const path = join(state, 'availability.json');
  if (content !== undefined) writeFileSync(path, content);
  const problems: string[] = [];
  const open = () => AvailabilityFile.open(state, ({ message }) => problems.push(message));
  const file = await open();
  file.ledger.observe(1000, new Map([['web', { name: 'web', state: 'up', servers: [] }]]), []);
  await file.save(2000);
  await file.save(9000);
  return { record: (await open()).ledger.record, problems, text: readFileSync(path, 'utf8') };
}

test('the record covers the time until its last save', async () => {
  expect(await afterRestart()).toMatchObject({ record: { observed: [{ from: 1000, to: 9000 }] }, problems: [] });
});

test('version 1 of the format opens', async () => {
  const { record } = await afterRestart(
    '{"format":"systole-availability/1","observed":[{"from":1,"to":9}],"services":[{"name":"web","firstUp":1,"outages":[{"from":2,"to":3,"cause":"x"}]}]}',
  );
  expect(record.services).toEqual([{ name: 'web', firstUp: 1, outages: [{ from: 2, to: 3, cause: 'x' }] }]);
});

test.for(['{"format', 'null', '{}', '{"observed":[null,{}],"services":[]}'])(
  'the damaged file %s is reported and replaced',
  async (content) => {
    const { record, problems } = await afterRestart(content);
    expect(problems).toEqual([expect.stringContaining('is damaged')]);
    expect(record.services).toHaveLength(1);
  },
);

test("a later release's file is left alone", async () => {
  const later = '{"format":"systole-availability/2"}';
  const { text, problems } = await afterRestart(later);
  expect([text, problems[0]]).toEqual([later, expect.stringContaining('a later release')]);
});

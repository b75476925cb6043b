import { appendFileSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { EventLog } from '../../../src/host/storage/event-log.ts';
import { Journal } from '../../../src/host/storage/journal.ts';

const directories: string[] = [];
afterEach(() => {
  for (const directory of directories.splice(0)) rmSync(directory, { recursive: true, force: true });
});

function newDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'systole-journal-'));
  directories.push(directory);
  return directory;
}

const event = (at: number, text = 'something') =>
  ({ at, level: 'info', subsystem: 'test', event: 'test.happened', text, fields: {} }) as const;

const fail = (error: Error): never => {
  throw error;
};

test('a restarted daemon continues the sequence numbers and events of the previous run', async () => {
  const directory = newDirectory();
  const first = new Journal(directory, fail);
  const before = await EventLog.open(first);
  before.add(event(1));
  before.add(event(2));
  await first.close();

  const second = new Journal(directory, fail);
  const after = await EventLog.open(second);
  after.add(event(3));
  await second.close();
  expect(after.from(0).map(({ number, at }) => [number, at])).toEqual([
    [1, 1],
    [2, 2],
    [3, 3],
  ]);
});

test('the newest events are kept in two files of bounded size', async () => {
  const directory = newDirectory();
  const journal = new Journal(directory, fail, 2000);
  for (let number = 1; number <= 100; number += 1) journal.append({ ...event(number), number });
  await journal.close();

  const names = readdirSync(directory);
  expect(names.toSorted()).toEqual(['journal.1.jsonl', 'journal.jsonl']);
  for (const name of names) expect(statSync(join(directory, name)).size).toBeLessThanOrEqual(2000);
  const kept = await new Journal(directory, fail).read(0, 1000);
  expect(kept.at(-1)?.number).toBe(100);
  expect(kept.length).toBeGreaterThan(10);
  expect(kept.length).toBeLessThan(100);
});

test('a line torn by a power failure is skipped', async () => {
  const directory = newDirectory();
  const journal = new Journal(directory, fail);
  journal.append({ ...event(1), number: 1 });
  await journal.close();
  appendFileSync(join(directory, 'journal.jsonl'), '{"at":2,"numb');
  expect((await new Journal(directory, fail).read(0, 10)).map(({ at }) => at)).toEqual([1]);
});

test('events older than those in memory are read from disk', async () => {
  const directory = newDirectory();
  const journal = new Journal(directory, fail);
  for (let number = 1; number <= 20; number += 1) journal.append({ ...event(number * 100), number });
  await journal.close();
  const log = new EventLog(new Journal(directory, fail), [{ ...event(2000), number: 20 }]);
  expect((await log.since(1000, 100)).map(({ at }) => at)[0]).toBe(1000);
  expect((await log.since(0, 3)).map(({ number }) => number)).toEqual([18, 19, 20]);
});

test('an unwritable directory loses events, and is reported', async () => {
  const problems: string[] = [];
  const directory = newDirectory();
  const journal = new Journal(directory, ({ message }) => problems.push(message));
  rmSync(directory, { recursive: true });
  journal.append({ ...event(1), number: 1 });
  await journal.close();
  expect(problems[0]).toMatch(/ENOENT/);
});

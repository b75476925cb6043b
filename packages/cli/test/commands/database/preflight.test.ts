import type { DatabaseFacts } from '@systole/procedures/database-task';
import type { Installed } from '@systole/services/databases/plan';
import { expect, test } from 'vitest';
import { enforce, handoverOf, judgeStandby } from '../../../src/commands/database/preflight.ts';
import type { Context } from '../../../src/shell/context.ts';

const database = { kind: 'redis', resource: 'redis-server', parameters: {} } as const;
const on = (node: string, facts: Partial<DatabaseFacts>): Installed => ({
  node,
  server: {
    parameters: {},
    release: 'Redis 7.0',
    contents: ['3 keys'],
    bytes: 10,
    freeBytes: 100,
    before: { isRunning: true, hasCredentials: false },
    problems: [],
    asPrimary: { problems: [], risks: [], warnings: [] },
    ...facts,
  },
});
const stopped = { before: { isRunning: false, hasCredentials: false } };

/** Returns the warnings. */
function check(facts: Partial<DatabaseFacts>, { isMember = false, isForced = false } = {}): readonly string[] {
  const remarks: string[] = [];
  const context = { options: { isForced }, remark: (text: string) => void remarks.push(text) } as Context;
  const judged = judgeStandby(on('n2', facts), on('n1', { fingerprint: 'ours' }), isMember);
  enforce(context, database, [judged]);
  return remarks;
}

test.for([
  ['of a stand-alone server', stopped, false],
  ['of another database', { fingerprint: 'theirs' }, true],
  ['that a reinstalled member has received since', {}, true],
] as const)('the data %s is replaced only with --force', ([, facts, isMember]) => {
  expect(() => check(facts, { isMember })).toThrow('n2: it contains 3 keys');
  expect(check(facts, { isMember, isForced: true })).toEqual([expect.stringContaining('moved aside')]);
});

test('a former copy of the same database needs no --force', () => {
  expect(check({ fingerprint: 'ours' })).toEqual([]);
  expect(check(stopped, { isMember: true })).toEqual([]);
});

test('a standby that was found empty must still be empty when it is stopped', () => {
  const mustBeEmpty = (contents: readonly string[], source?: string): boolean =>
    handoverOf(database, on('n2', { contents }), source).input.mustBeEmpty;
  expect([mustBeEmpty([], 'n1'), mustBeEmpty(['1 key'], 'n1'), mustBeEmpty([])]).toEqual([true, false, false]);
});

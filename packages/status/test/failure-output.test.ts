import type { EventRow, FailureRow } from '@systole/api';
import { expect, test } from 'vitest';
import { noFacts } from '../../diagnostics/src/findings/facts.ts';
import { resourceFindings } from '../../diagnostics/src/findings/resources.ts';
import { report } from '../../diagnostics/test/status-report.ts';
import { ChangeTimes } from '../src/change-times.ts';

const failedEvent = (at: number, operation: string, output?: string): EventRow => ({
  number: at,
  at,
  level: 'warn',
  subsystem: 'crm',
  event: 'resource.failed',
  text: '',
  fields: { resource: 'web', node: 'n2', operation, ...(output === undefined ? {} : { output }) },
});

/** The output of each finding, if the status has these failures at `last` (seconds) and this node has logged `events`. */
function outputsOf(events: readonly EventRow[], last: number, operations: readonly string[]): readonly unknown[] {
  const { facts } = new ChangeTimes({
    from: () => events,
    outputOf: ({ fields }: EventRow) => fields['output'],
    listen: () => () => undefined,
  });
  const failures = operations.map((operation): FailureRow => ({
    resource: 'web',
    node: 'n2',
    operation,
    intervalMs: 0,
    count: 1,
    last,
  }));
  return resourceFindings(report({ failures }), { ...noFacts, ...facts }).map(({ output }) => output);
}

test('two operations that fail in the same second each show their own output', () => {
  const events = [failedEvent(5100, 'monitor', 'not running'), failedEvent(5400, 'start', 'syntax error\nin line 3')];
  expect(outputsOf(events, 5, ['monitor', 'start'])).toEqual([['not running'], ['syntax error', 'in line 3']]);
});

test('the output of an earlier failure is not shown for a later one', () => {
  const earlier = failedEvent(5000, 'start', 'syntax error');
  expect(outputsOf([earlier, failedEvent(9000, 'start')], 9, ['start'])).toEqual([undefined]);
  // This node was down during the later failure.
  expect(outputsOf([earlier], 3600, ['start'])).toEqual([undefined]);
});

test('the latest forced stops are kept', () => {
  const killed = (at: number): EventRow => ({
    ...failedEvent(at, 'stop'),
    event: 'resource.killed',
    fields: { resource: 'web', node: 'n2', exitReason: 'forced stop: too slow' },
  });
  const events = [...Array.from({ length: 30 }, (_, at) => killed(at)), failedEvent(40, 'stop')];
  const { forcedStops } = new ChangeTimes({
    from: () => events,
    outputOf: ({ fields }: EventRow) => fields['output'],
    listen: () => () => undefined,
  });
  expect(forcedStops).toHaveLength(20);
  expect(forcedStops.at(-1)).toEqual({ resource: 'web', node: 'n2', at: 29, reason: 'forced stop: too slow' });
});

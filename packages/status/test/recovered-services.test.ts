/** What happened to a service before it recovered does not explain its present state. */
import type { EventRow, ResourceRow, StatusReport } from '@systole/api';
import { noFacts } from '@systole/diagnostics/findings/facts';
import { collectFindings } from '@systole/diagnostics/findings/findings';
import { incidentsOf } from '@systole/diagnostics/incidents/incidents';
import { expect, test } from 'vitest';
import { report, resource } from '../../diagnostics/test/status-report.ts';
import { ChangeTimes } from '../src/change-times.ts';

const now = 1_000_000;
const event = (name: string, operation = ''): EventRow => ({
  number: 1,
  at: now - 9000,
  level: 'info',
  subsystem: 'crm',
  event: name,
  text: '',
  fields: { resource: 'web', node: 'n1', operation },
});
const [crash, stop, start] = [
  event('resource.failed', 'monitor'),
  event('operation.done', 'stop'),
  event('operation.done', 'start'),
];
const idle = event('cluster.settled');

function outagesAfter(events: readonly EventRow[], more: Partial<StatusReport>) {
  const facts = {
    ...noFacts,
    ...new ChangeTimes({
      from: () => events,
      outputOf: ({ fields }: EventRow) => fields['output'],
      listen: () => () => undefined,
    }).facts,
  };
  const status = report({ ...more, troubles: collectFindings(report(more), now, facts) });
  return incidentsOf(status, now, facts).filter(({ level }) => level === 'down');
}

const busyWith = (row: Partial<ResourceRow>): Partial<StatusReport> => ({
  resources: [resource('web', row)],
  failures: [{ resource: 'web', node: 'n1', operation: 'monitor', intervalMs: 10_000, count: 1, last: 991 }],
  transition: { state: 'busy', controller: 'dc.transition' },
});

test.for<Partial<ResourceRow>>([
  { role: 'Stopping' },
  { role: 'Stopped', nodes: [] },
  { role: 'Starting', nodes: ['n2'] },
  { role: 'Promoting', nodes: ['n2'] },
])('a service that is $role is down because of a crash only until it has recovered', (row) => {
  expect(outagesAfter([crash, stop, start, idle], busyWith(row))).toEqual([]);
  expect(outagesAfter([crash, stop, start], busyWith(row))).toHaveLength(1);
  expect(outagesAfter([crash, stop, start, idle, crash], busyWith(row))).toHaveLength(1);
});

test('an outage after a power cut does not date from an earlier stop', () => {
  const stopped = { resources: [resource('web', { role: 'Stopped', nodes: [] })] };
  expect(outagesAfter([start, stop], stopped).map(({ since }) => since)).toEqual([stop.at]);
  expect(outagesAfter([stop, start], stopped).map(({ since }) => since)).toEqual([undefined]);
});

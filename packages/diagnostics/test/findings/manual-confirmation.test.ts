/** `node clearstate` causes a split brain if the node is running, so the status offers it only as a last resort. */
import type { FencingRow, NodeRow, StatusFinding, StatusReport } from '@systole/api';
import { expect, test } from 'vitest';
import { noFacts } from '../../src/findings/facts.ts';
import { collectFindings } from '../../src/findings/findings.ts';
import { formatStatusFinding } from '../../src/findings/format.ts';
import { incidentsOf } from '../../src/incidents/incidents.ts';
import { node, report } from '../status-report.ts';

const failed: FencingRow = {
  id: 'f1',
  target: 'n2',
  action: 'reboot',
  state: 'failed',
  devices: ['power2'],
  originator: 'n1',
  client: 'te',
  startedAt: 0,
  reason: 'timed out',
};
const withN2 = (more: Partial<NodeRow> = {}): Partial<StatusReport> => ({
  nodes: [node('n1'), node('n2', { state: 'offline', unclean: true, ...more })],
});
const findings = (status: Partial<StatusReport>, devices: readonly string[] = ['power2']): readonly StatusFinding[] =>
  collectFindings(report(status), 1000, { ...noFacts, devicesFor: () => devices });

/** The findings, followed by the next steps and remedies of the incidents that they are grouped into. */
function output(status: Partial<StatusReport>, devices?: readonly string[]): string {
  const found = findings(status, devices);
  const steps = incidentsOf({ ...report(status), troubles: found }, 1000).flatMap(({ next = '', remedies }) => [
    next,
    ...remedies.map(({ command }) => command),
  ]);
  return [...found.map(formatStatusFinding), ...steps].join('\n');
}

test.each<[string, string]>([
  ['fencing has failed', output({ ...withN2(), fencing: [failed] })],
  ['fencing is being retried', output({ ...withN2(), fencing: [{ ...failed, id: 'f2', state: 'pending' }, failed] })],
  ['no device can fence the node', output(withN2(), [])],
])('is offered, after the instruction to power the node off, if %s', (_, text) => {
  expect(text).toMatch(/power it off manually.*systole node clearstate n2/s);
});

test.each<[string, string]>([
  ['by a partition without quorum', output({ ...withN2(), quorate: false, fencing: [failed] }, [])],
  ['for the reporting node', output({ ...withN2(), node: 'n2' }, [])],
  ['for a member whose stop has failed', output({ ...withN2({ state: 'online' }), fencing: [failed] })],
  ['for a quarantined node that is running', output({ ...withN2({ keptOutMs: 5000 }), fencing: [failed] })],
  ['for a running node of another release', output({ ...withN2({ release: 'later' }), fencing: [failed] })],
  ['for a node that may only be paused', output(withN2({ graceLeftMs: 5000 }))],
  ['before fencing has been tried', output(withN2())],
])('is not offered %s', (_, text) => {
  expect(text).toContain('node n2');
  expect(text).not.toContain('clearstate');
});

test('a node that has just started reports itself as joining, not as unclean', () => {
  expect(findings({ ...withN2(), node: 'n2' }).map(formatStatusFinding)).toEqual(['warning: node n2 is joining']);
});

test('is not offered for a blocked lockspace, which only waits for fencing', () => {
  const waitsFor = { what: 'proof', nodes: ['n2'], forMs: 5000 } as const;
  const text = output({ ...withN2({ graceLeftMs: 5000 }), lockspaces: [{ name: 'data', members: ['n1'], waitsFor }] });
  expect(text).toContain('lockspace data');
  expect(text).not.toContain('clearstate');
});

test('in maintenance mode, no remedy gets a node fenced whose daemon may merely be stopped', () => {
  const text = output({ ...withN2(), modes: ['maintenance'] });
  expect(text).toContain('on n2, run: systole cluster start');
  expect(text).not.toMatch(/clearstate|node fence|maintenance off/);
});

test('is offered for a lockspace that waits for a removed node', () => {
  const lockspaces = [{ name: 'data', members: ['n1'], waitsFor: { what: 'proof', nodes: ['n9'], forMs: 5000 } }];
  expect(output({ lockspaces } as Partial<StatusReport>)).toMatch(/power it off manually.*systole node clearstate n9/u);
});

import type { Resilience } from '@systole/api';
import { emptyCib } from '@systole/cib';
import type { ClusterNode } from '@systole/node';
import { expect, test } from 'vitest';
import { alertCheck, ResilienceReporter } from '../../src/host/resilience-reporter.ts';

const weak = {
  state: 'degraded',
  summary: 'Would not survive the loss of n2',
  fix: 'add a node',
  losses: [{ kind: 'node', name: 'n2', isSurvived: false, problems: [] }],
} as const;

function reporterOn(dc: string, alerts: readonly object[] = [{ id: 'mail' }], procedure?: object) {
  const published: (string | null | undefined)[] = [];
  const node = {
    self: 'n1',
    controller: { state: { dc } },
    get cib() {
      const value = published.at(-1);
      const pairs = typeof value === 'string' ? [{ name: '#resilience', value }] : [];
      const nodes = [{ id: 'n1', name: 'n1', history: [], transientAttributes: [{ id: 'status-n1', pairs }] }];
      return {
        ...emptyCib,
        configuration: { ...emptyCib.configuration, alerts },
        status: { ...emptyCib.status, nodes, procedure },
      };
    },
  } as unknown as ClusterNode;
  let result: Partial<Resilience> = weak;
  const reporter = new ResilienceReporter({
    node,
    resilience: { current: () => Promise.resolve(result as Resilience) },
    publish: ({ values }) => Promise.resolve(published.push(values['#resilience'])),
  });
  const check = async (...results: readonly Partial<Resilience>[]) => {
    for (result of results) if (alertCheck(node, reporter).isNeeded()) await reporter.check();
    return published;
  };
  return check;
}

test('a lasting weak point is published once, and cleared when it is gone', async () => {
  const strong = { state: 'resilient' } as const;
  expect(await reporterOn('n1')(weak, weak, weak, { state: 'unknown' }, strong, strong)).toEqual([
    'Would not survive the loss of n2. Fix: add a node',
    null,
  ]);
});

test('a weak point that only one check finds is not published', async () => {
  expect(await reporterOn('n1')(weak, { state: 'resilient' }, { state: 'resilient' })).toEqual([]);
});

test('only the DC of a cluster with alerts runs the analysis', async () => {
  expect(await reporterOn('n2')(weak, weak)).toEqual([]);
  expect(await reporterOn('n1', [])(weak, weak)).toEqual([]);
});

test('a failed standby check is published even if every loss is survived', async () => {
  const problem = {
    kind: 'files',
    resource: 'www',
    primitives: [],
    node: 'n2',
    text: 'a file differs',
    fix: 'copy it',
  } as const;
  const drifted = { state: 'resilient', standbyProblems: [problem] } as const;
  expect(await reporterOn('n1')(drifted, drifted)).toEqual(['a file differs. Fix: copy it']);
});

test('a rolling reboot sends no alert, unless it has failed', async () => {
  const alerts = [{ id: 'mail' }];
  expect(await reporterOn('n1', alerts, { kind: 'reboot' })(weak, weak)).toEqual([]);
  expect(await reporterOn('n1', alerts, { kind: 'reboot', failure: 'timed out' })(weak, weak)).toHaveLength(1);
});

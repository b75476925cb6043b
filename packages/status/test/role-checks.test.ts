import type { Loss } from '@systole/api';
import type { Cib } from '@systole/cib';
import { settled, strandedServices } from '@systole/diagnostics/decision/stranded-services';
import { expect, test } from 'vitest';
import { analyzeLosses } from '../src/resilience/losses.ts';
import { summarizeLosses } from '../src/resilience/summary.ts';
import { readCib } from '../src/status-report.ts';
import { cluster, factsOf, fence, present } from './resilience-support.ts';

/** An address that follows the check `primary`, which passes on these nodes. */
function checked(meta: string, passing: readonly string[], ...more: readonly string[]): Cib {
  const cib = cluster([
    fence,
    'primitive primary ocf:systole:check params run=is-primary',
    `clone primary-clone primary meta ${meta}`,
    'primitive address ocf:heartbeat:Dummy',
    'location follow address rule -inf: not_defined primary or primary eq 0',
    ...more,
  ]);
  const nodes = cib.status.nodes.map((state) => {
    const pairs = passing.includes(state.name ?? '')
      ? [{ name: 'primary', value: '1' }]
      : [
          { name: 'primary', value: '0' },
          { name: '#check-primary', value: 'failed exit code 1' },
        ];
    return { ...state, transientAttributes: [{ id: `status-${state.id}`, pairs }] };
  });
  return settled({ ...cib, status: { ...cib.status, nodes } }, present);
}

const warnings = (cib: Cib): readonly string[] =>
  readCib(cib, { isQuorate: true, dc: 'n1', at: present.now, timeZone: 'UTC' }).messages.map(({ text }) => text);

const lossesOf = (cib: Cib): Promise<readonly Loss[]> =>
  analyzeLosses(factsOf(cib), (given, node) => Promise.resolve(strandedServices(given, node, present)));

test('a role check is a warning unless it passes on exactly one node', () => {
  expect(warnings(checked('role-check=true', ['n2']))).toEqual([]);
  expect(warnings(checked('role-check=true', []))).toHaveLength(3);
  expect(warnings(checked('role-check=true', ['n1', 'n2']))).toEqual(['on n3, check primary failed: exit code 1']);
  expect(warnings(checked('role-check=false', ['n2']))).toHaveLength(2);
});

test('the failure of the node that has the role is survived, but its drain is not', async () => {
  const losses = await lossesOf(checked('role-check=true', ['n2']));
  expect(summarizeLosses(losses, []).state).toBe('resilient');
  expect(losses.find(({ name }) => name === 'n2')).toMatchObject({
    isSurvived: true,
    problems: [{ kind: 'placement', resources: ['address'], isDrainOnly: true }],
  });
});

test('a role check does not hide another obstacle', async () => {
  const losses = await lossesOf(checked('role-check=true', ['n2'], 'location only address rule -inf: #uname ne n2'));
  expect(summarizeLosses(losses, []).state).toBe('degraded');
});

test('the fix for a failing check is never to remove its constraint', async () => {
  expect(summarizeLosses(await lossesOf(checked('role-check=false', ['n2'])), []).fix).toBe(
    'make the check primary pass on n1; if it passes on only one node by design, run: systole resource meta primary set role-check true',
  );
});

/**
 * Runs the policy engine on every case of the scheduler regression suite in a Pacemaker source tree, and compares the
 * resource operations and fencing with Pacemaker's recorded transition graphs:
 *
 *     PACEMAKER_SOURCE=PATH npm test -- pacemaker-source
 */
import { importCib } from '@systole/cib';
import { simulateResult, timeFor } from '@systole/pe';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import process from 'node:process';
import { expect, test } from 'vitest';
import { simulate } from '../support/engine.ts';

const source = process.env['PACEMAKER_SOURCE'];

/** The commit of Pacemaker to which the lists below apply. */
const commit = '0a519a6e6b1663bb655b3f81afffff70529c50c4';
const caseCount = 854;

/** The differing cases among the 600 in `scheduler.test.ts`, which gives the reason for each. */
const reviewed = [
  'bug-cl-5212',
  'bug-cl-5213',
  'bundle-connection-with-container',
  'bundle-nested-colocation',
  'bundle-probe-remotes',
  'cancel-behind-moving-remote',
  'group-dependents',
  'migrate-fail-7',
  'nested-remote-recovery',
  'notify-behind-stopping-remote',
  'on_fail_demote4',
  'params-3',
  'remote-fence-unclean',
  'remote-move',
  'remote-partial-migrate',
  'remote-startup',
  'route-remote-notify',
  'rsc-discovery-per-node',
  'utilization-complex',
  'whitebox-migrate1',
];

/** How many of the other cases differ. Once one has been reviewed, move it to the list above. */
const unreviewedCount = 27;

/** The cases without an `execution-date` run at this time, except for those for which Pacemaker's runner sets one. */
const defaultTime = '2026-07-01T00:00:00Z';
const times: Readonly<Record<string, string>> = {
  'date-1': '2005-01-20T00:00:00Z',
  'date-2': '2005-01-20T12:30:00Z',
  'date-3': '2005-01-20T11:30:00Z',
  origin: '2014-05-07T00:28:00Z',
};

function expectedActions(graph: string): readonly string[] {
  return [...graph.matchAll(/<action_set>\s*<(rsc_op|crm_event) ([^>]*)>/gu)].flatMap(([, kind, attributes = '']) => {
    const value = (name: string) => new RegExp(`\\b${name}="([^"]*)"`, 'u').exec(attributes)?.[1];
    if (kind === 'rsc_op') return `${value('operation_key')} ${value('on_node')}`;
    return value('operation') === 'stonith' ? `fence ${value('on_node')}` : [];
  });
}

function plannedActions(xml: string, name: string): readonly string[] {
  const imported = importCib(xml);
  if (!imported.ok) return [`refused: ${imported.error.message}`];
  const { cib } = imported.value;
  const seconds = /\bexecution-date="(\d+)"/u.exec(xml)?.[1];
  const at = name in times || seconds === undefined ? Date.parse(times[name] ?? defaultTime) : Number(seconds) * 1000;
  const { decision, before, after } = simulate(cib, { now: timeFor(cib, at, 0), mayBeMasked: true });
  const actions = simulateResult(decision, before, after).actions as readonly Readonly<
    Record<'kind' | 'key' | 'node', string>
  >[];
  return actions.flatMap(({ kind, key, node }) =>
    kind === 'rsc' ? `${key} ${node}` : kind === 'fence' ? `fence ${node}` : [],
  );
}

test("the policy engine plans the same actions as in Pacemaker's regression suite", ({ skip }) => {
  if (source === undefined) return skip('set PACEMAKER_SOURCE to the path of a Pacemaker source tree');
  const suite = join(source, 'cts', 'scheduler');
  if (!existsSync(join(suite, 'xml'))) throw new Error(`${suite}/xml is missing: check PACEMAKER_SOURCE`);
  const names = readdirSync(join(suite, 'xml'))
    .filter((file) => file.endsWith('.xml'))
    .map((file) => basename(file, '.xml'));
  const differing = names.filter((name) => {
    const planned = plannedActions(readFileSync(join(suite, 'xml', `${name}.xml`), 'utf8'), name);
    const expected = expectedActions(readFileSync(join(suite, 'exp', `${name}.exp`), 'utf8'));
    return planned.toSorted().join() !== expected.toSorted().join();
  });
  expect(names, `check out commit ${commit} in ${source}`).toHaveLength(caseCount);
  const agreeing = reviewed.filter((name) => !differing.includes(name));
  expect(agreeing, 'these cases now agree; remove them from the list').toEqual([]);
  const others = differing.filter((name) => !reviewed.includes(name));
  expect(others, `the unlisted differences are: ${others.join(' ')}`).toHaveLength(unreviewedCount);
});

/** What a complete status report adds to Pacemaker's summary. */
import { explain, reportStatus } from '@systole/pe';
import { expect, test } from 'vitest';
import { schedule } from '../support/checked.ts';
import { clusterStateOf, dummy, meta, noon } from '../support/cluster.ts';

test('a node in both standby and maintenance is reported with both', () => {
  const pairs = '<nvpair id="s" name="standby" value="on"/><nvpair id="m" name="maintenance" value="on"/>';
  const node = `<node id="1" uname="alpha"><instance_attributes id="a">${pairs}</instance_attributes></node>`;
  const clusterState = clusterStateOf({ nodes: [node], resources: '' });
  expect(reportStatus(clusterState, { isComplete: true }).nodes).toMatchObject([{ standby: true, maintenance: true }]);
  expect(reportStatus(clusterState).nodes[0]).not.toHaveProperty('maintenance');
});

test('a clone with clone-max=0 is reported as disabled', () => {
  const settings = meta('webs', { 'clone-max': 0 });
  const clusterState = clusterStateOf({ resources: `<clone id="webs">${settings}${dummy('web')}</clone>` });
  expect(reportStatus(clusterState, { isComplete: true }).resources).toEqual([
    { rsc: 'web', role: 'Stopped', nodes: [], flags: ['disabled'], within: 'webs' },
  ]);
  const [instance] = explain(schedule(clusterState.cib, { now: noon }), 'webs')?.instances ?? [];
  expect(instance?.sentence).toBe('web:0 will not run: webs is limited to 0 instances (clone-max)');
});

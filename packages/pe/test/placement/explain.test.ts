import { explain } from '@systole/pe';
import { expect, test } from 'vitest';
import { schedule } from '../support/checked.ts';
import { cibOf, dummy, meta, noon } from '../support/cluster.ts';

test('every score of a resource is the sum of its contributions', () => {
  const cib = cibOf({
    nodes: ['a', 'b'],
    resources: dummy('web', meta('web', { 'resource-stickiness': 3 })) + dummy('db'),
    constraints:
      '<rsc_location id="l" rsc="web" node="a" score="7"/><rsc_colocation id="k" rsc="web" with-rsc="db" score="20"/>',
    running: ['web@a'],
  });
  const decision = schedule(cib, { now: noon });
  const onA = (id: string) => {
    const node = explain(decision, id, 'a')?.instances[0]?.nodes[0];
    return [node?.score, node?.contributions.map(({ type, score }) => `${type} ${score}`).toSorted()];
  };
  expect(onA('web')).toEqual([30, ['colocation 20', 'location 7', 'stickiness 3']]);
  expect(onA('db')).toEqual([1, ['colocation 1']]);
});

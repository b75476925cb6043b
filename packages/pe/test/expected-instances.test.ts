/** A new Redis clone receives the number of servers to wait for before its first promotion. */
import { expect, test } from 'vitest';
import { running } from './support/running.ts';

const store = `
primitive redis ocf:systole:redis
clone store redis meta promotable=true notify=true`;
const ruleForN3 = 'location l store rule -inf: #uname eq n3';

test.for([
  ['', [], '3'],
  ['', ['n3'], '3'],
  ['node n3 attributes standby=on', [], '3'],
  ['location l store -inf: n3', [], '2'],
  ['location l store -inf: n3', ['n3'], '2'],
  ['location l redis -inf: n3', ['n3'], '2'],
  ['location l store role=Promoted -inf: n3', ['n3'], '3'],
  [ruleForN3, [], '2'],
  [ruleForN3, ['n3'], '3'],
  ['primitive other Dummy\nlocation l other inf: n3\ncolocation c -inf: store other', [], '2'],
  ['property symmetric-cluster=false\nlocation a store 0: n1\nlocation b store 0: n2', ['n3'], '2'],
] as const)('with %j, and %j shut down, it expects %s', ([more, nodesDown, expected]) => {
  const actions = running('').inject({ nodesDown }).configure(`${store}\n${more}`).nextActions();
  const starts = actions.filter(({ operation, resource }) => operation === 'start' && resource === 'redis');
  expect(new Set(starts.map(({ meta }) => meta['expected_instances']))).toEqual(new Set([expected]));
});

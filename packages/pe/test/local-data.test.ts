/** A service with data on a local disk runs on that node, or waits for it. */
import { nodeFacts } from '@systole/cib';
import { expect, test } from 'vitest';
import { next, running } from './support/running.ts';

const site = 'primitive ip ocf:test:ip\nprimitive wiki ocf:test:wiki\ngroup site ip wiki';

/** The service is started, and these nodes report when they last ran it. */
function changesWith(startedAt: Readonly<Record<string, number>>, script = ''): readonly string[] {
  const cluster = running(`${site}\nproperty stop-all-resources=true`);
  for (const [node, time] of Object.entries(startedAt))
    cluster.setAttribute(node, `${nodeFacts.localData.name}wiki`, `${time}`);
  return next(cluster.configure(`property stop-all-resources=false\n${script}`)).changes;
}

const startsOn = (node: string): readonly string[] => [`start ip ${node}`, `start wiki ${node}`];

test('the whole group starts on the node with the newest data', () => {
  expect(changesWith({})).toEqual(startsOn('n1'));
  expect(changesWith({ n3: 1000 })).toEqual(startsOn('n3'));
  expect(changesWith({ n1: 1000, n2: 3000, n3: 2000 })).toEqual(startsOn('n2'));
});

test('no preference outweighs the data, but a declaration does', () => {
  expect(changesWith({ n3: 1000 }, 'location l site inf: n2')).toEqual(startsOn('n3'));
  expect(changesWith({ n3: 1000 }, 'rsc_defaults data-storage=none')).toEqual(startsOn('n1'));
});

const bound = `${site} meta data-node=n2`;

test.for(['node n2 attributes standby=on', 'location ban site -inf: n2'])('with "%s", it stops and waits', (line) => {
  expect(next(running(bound).configure(line)).changes).toEqual(['stop ip n2', 'stop wiki n2']);
});

test('the recorded node counts, whatever the nodes report', () => {
  const cluster = running(`${bound}\nproperty stop-all-resources=true`).setAttribute(
    'n3',
    `${nodeFacts.localData.name}wiki`,
    '1000',
  );
  expect(next(cluster.configure('property stop-all-resources=false')).changes).toEqual(startsOn('n2'));
});

test.for([
  [`${site} meta data-node=n4`, []],
  [`${site} meta data-node=n4 data-storage=shared`, startsOn('n1')],
  ['primitive wiki ocf:test:wiki meta data-node=n4\nclone all wiki meta clone-max=1', ['start wiki:0 n1']],
] as const)('a node that is not in the cluster: %s', ([script, changes]) => {
  expect(
    next(running(`${script}\nproperty stop-all-resources=true`).configure('property stop-all-resources=false')).changes,
  ).toEqual(changes);
});

test('a running service is not moved back to older data', () => {
  const cluster = running('primitive wiki ocf:test:wiki meta resource-stickiness=0');
  expect(next(cluster.setAttribute('n3', `${nodeFacts.localData.name}wiki`, '1000')).changes).toEqual([]);
});

test('an address that failed attempts have left on another node does not keep the service there', () => {
  const cluster = running(`${site}\nlocation l wiki rule -inf: not_defined repaired`);
  expect(next(cluster).changes).toEqual([]);
  for (const node of ['n1', 'n2', 'n3']) cluster.setAttribute(node, 'repaired', '1');
  expect(next(cluster.setAttribute('n3', `${nodeFacts.localData.name}wiki`, '1000')).changes).toEqual([
    ...startsOn('n3'),
    'stop ip n1',
  ]);
});

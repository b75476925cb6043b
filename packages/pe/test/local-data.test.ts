/** A stopped service starts again where it has left data on a local disk. */
import { localDataPrefix } from '@systole/cib';
import { expect, test } from 'vitest';
import { next, running } from './support/running.ts';

const site = 'primitive ip ocf:test:ip\nprimitive wiki ocf:test:wiki\ngroup site ip wiki';

/** The service is started, and these nodes report when they last ran it. */
function changesWith(startedAt: Readonly<Record<string, number>>, script = ''): readonly string[] {
  const cluster = running(`${site}\nproperty stop-all-resources=true`);
  for (const [node, time] of Object.entries(startedAt)) cluster.setAttribute(node, `${localDataPrefix}wiki`, `${time}`);
  return next(cluster.configure(`property stop-all-resources=false\n${script}`)).changes;
}

const startsOn = (node: string): readonly string[] => [`start ip ${node}`, `start wiki ${node}`];

test('the whole group starts on the node with the newest data', () => {
  expect(changesWith({})).toEqual(startsOn('n1'));
  expect(changesWith({ n3: 1000 })).toEqual(startsOn('n3'));
  expect(changesWith({ n1: 1000, n2: 3000, n3: 2000 })).toEqual(startsOn('n2'));
});

test('the preference is as strong as the stickiness, and also works without any', () => {
  expect(changesWith({ n3: 1000 }, 'location l site 50: n2')).toEqual(startsOn('n3'));
  expect(changesWith({ n3: 1000 }, 'location l site inf: n2')).toEqual(startsOn('n2'));
  expect(changesWith({ n3: 1000 }, 'rsc_defaults resource-stickiness=0')).toEqual(startsOn('n3'));
});

test('a running service is not moved back to older data', () => {
  const cluster = running('primitive wiki ocf:test:wiki meta resource-stickiness=0');
  expect(next(cluster.setAttribute('n3', `${localDataPrefix}wiki`, '1000')).changes).toEqual([]);
});

test('an address that failed attempts have left on another node does not keep the service there', () => {
  const cluster = running(`${site}\nlocation l wiki rule -inf: not_defined repaired`);
  expect(next(cluster).changes).toEqual([]);
  for (const node of ['n1', 'n2', 'n3']) cluster.setAttribute(node, 'repaired', '1');
  expect(next(cluster.setAttribute('n3', `${localDataPrefix}wiki`, '1000')).changes).toEqual([
    ...startsOn('n3'),
    'stop ip n1',
  ]);
});

/** Placement where several colocations meet: two primaries, cycles, roles and interleaved clones. */
import { addScores } from '@systole/cib';
import { expect, test } from 'vitest';
import { dummy, meta, placed } from '../support/cluster.ts';

const colocate = (rsc: string, primary: string, more = '', score = 'INFINITY'): string =>
  `<rsc_colocation id="${rsc}-${primary}" rsc="${rsc}" with-rsc="${primary}" score="${score}" ${more}/>`;
const locate = (rsc: string, node: string, score: string): string =>
  `<rsc_location id="${rsc}-on-${node}" rsc="${rsc}" node="${node}" score="${score}"/>`;
const clone = (id: string, values: Readonly<Record<string, string>>): string =>
  `<clone id="${id}-clone">${meta(id, values)}${dummy(id)}</clone>`;
const promoted = ({ placement }: ReturnType<typeof placed>): readonly (string | undefined)[] =>
  placement.places.filter((place) => place?.nextRole === 'Promoted').map((place) => place?.node?.name);

test('a score is the sum of the contributions that explain it', () => {
  const { decision, placeOf } = placed({
    resources: dummy('db') + dummy('web', meta('web', { 'resource-stickiness': 100 })),
    constraints: colocate('web', 'db') + locate('web', 'c', '-INFINITY') + locate('db', 'b', '50'),
    running: ['web@a'],
  });
  const { scores } = placeOf('db');
  const { nodes } = decision.clusterState;
  const sums = nodes.map((node) => scores.contributionsOn(node).reduce((sum, { score }) => addScores(sum, score), 0));
  expect(sums).toEqual([100, 50, -1_000_000]);
  expect(nodes.map((node) => scores.on(node))).toEqual(sums);
});

test('a dependent that is listed before its two primaries brings them together', () => {
  const { nodeOf } = placed({
    resources: dummy('web') + dummy('db') + dummy('disk'),
    constraints: colocate('web', 'db') + colocate('web', 'disk'),
  });
  expect(['web', 'db', 'disk'].map(nodeOf)).toEqual(['a', 'a', 'a']);
});

test('a colocation cycle does not split a group', () => {
  const { nodeOf } = placed({
    resources: `<group id="service">${dummy('ip')}${dummy('web')}</group>${dummy('db')}`,
    constraints: colocate('service', 'db') + colocate('db', 'service') + locate('service', 'c', '10'),
  });
  expect(['ip', 'web', 'db'].map(nodeOf)).toEqual(['c', 'c', 'c']);
});

test('an interleaved clone avoids every instance of a clone that it must not run with', () => {
  const { nodeOf } = placed({
    resources: clone('db', { 'clone-max': '2' }) + clone('backup', { interleave: 'true' }),
    constraints: colocate('backup-clone', 'db-clone', '', '-INFINITY'),
  });
  expect(['backup:0', 'backup:1', 'backup:2'].map(nodeOf)).toEqual(['c', undefined, undefined]);
});

test('a promoted role that needs a clone is not assigned where that is missing, but is not revoked either', () => {
  const parts = {
    resources: clone('db', { promotable: 'true' }) + clone('ping', {}),
    constraints: colocate('db-clone', 'ping-clone', 'rsc-role="Promoted"') + locate('ping-clone', 'a', '-INFINITY'),
    attributes: ['a master-db=10', 'b master-db=5'],
  };
  expect(promoted(placed({ ...parts, running: ['db@a', 'db@b'] }))).toEqual(['b']);
  expect(promoted(placed({ ...parts, running: ['db@a:promoted', 'db@b'] }))).toEqual(['a']);
});

test('a resource that runs with the unpromoted role prefers the replica with the higher promotion score', () => {
  const { nodeOf } = placed({
    resources: clone('db', { promotable: 'true' }) + dummy('reader'),
    constraints: colocate('reader', 'db-clone', 'with-rsc-role="Unpromoted"'),
    running: ['db@a:promoted', 'db@b', 'db@c'],
    attributes: ['a master-db=1000', 'b master-db=10', 'c master-db=100'],
  });
  expect(nodeOf('reader')).toBe('c');
});

test('the failures of one container do not ban the other replicas from its node', () => {
  const { nodeOf } = placed({
    nodes: ['a', 'b'],
    resources: '<bundle id="web"><podman image="web" replicas="2"/></bundle>',
    attributes: ['a fail-count-web-podman-0#start_0=INFINITY'],
  });
  expect(['web-podman-0', 'web-podman-1'].map(nodeOf)).toEqual(['b', 'a']);
});

/** The read address follows the offers of the nodes, does not flap, and decides nothing else. */
import { stoppedWith } from '@systole/language/edits/service';
import { observedRows } from '@systole/pe';
import { stateOf } from '@systole/procedures/services';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { running } from '../../../pe/test/support/running.ts';
import { nextOffer, type ReadOffer, type ReadState, readStateOf } from '../../src/databases/read-role.ts';
import { withNewService } from '../../src/definition/apply.ts';
import type { Definition } from '../../src/definition/options.ts';
import { newRequest } from '../../src/definition/request.ts';

const nodes = ['n1', 'n2', 'n3'] as const;
const database: Definition = { database: 'redis', 'data-from': 'n1', standby: ['n2', 'n3'], ip: ['10.0.0.1'] };

function clusterWith(options: Definition) {
  const cluster = running('');
  return cluster.load(withNewService(cluster.cib.configuration, newRequest('db', { ...database, ...options }), []));
}

type Cluster = ReturnType<typeof clusterWith>;

const placesIn = (cluster: Cluster, id: string): readonly string[] =>
  observedRows(stateOf(cluster.cib, { now: cluster.now, timeZone: 'UTC' }))
    .flatMap((row) => (row.id === id ? row.nodes.map((node) => `${node} ${row.role}`) : []))
    .toSorted();

test('it prefers a standby to the primary, and stays on the one that has it', () => {
  const cluster = clusterWith({ 'read-ip': '10.0.0.2' }).setAttribute('n1', 'master-db-server', '100');
  const after = (node: string, offer: string) =>
    placesIn(cluster.setAttribute(node, '#read-role-db-server', offer).settle(), 'db-read-ip').join();
  expect([after('n1', 'primary'), after('n3', 'standby'), after('n2', 'standby')]).toEqual(
    ['n1', 'n3', 'n3'].map((node) => `${node} Started`),
  );
  expect([after('n3', ''), after('n2', ''), after('n1', '')]).toEqual(
    ['n2', 'n1', 'n1'].map((node) => `${node} Started`),
  );
});

test('it is stopped with its database', () => {
  const { configuration } = clusterWith({ 'read-ip': '10.0.0.2' }).cib;
  expect(stoppedWith(configuration, 'db')).toEqual(['db', 'db-ip', 'db-read-ip']);
});

test('the servers and the primary are where they would be without it', async () => {
  const node = fc.record({
    score: fc.constantFrom('-1', '10', '11'),
    offer: fc.constantFrom('', 'standby', 'primary'),
  });
  await fc.assert(
    fc.property(fc.array(fc.tuple(node, node, node), { minLength: 1, maxLength: 2 }), (rounds) => {
      const [plain, reading] = [clusterWith({}), clusterWith({ 'read-ip': '10.0.0.2' })];
      for (const round of rounds) {
        for (const cluster of [plain, reading]) {
          for (const [index, { score, offer }] of round.entries())
            cluster
              .setAttribute(nodes[index] ?? '', 'master-db-server', score)
              .setAttribute(nodes[index] ?? '', '#read-role-db-server', offer);
          cluster.settle();
        }
        for (const id of ['db-server', 'db-ip']) expect(placesIn(reading, id)).toEqual(placesIn(plain, id));
      }
    }),
    { seed: 135, numRuns: 25 },
  );
});

test('a standby is offered only while it is current, and at growing intervals if it keeps falling behind', async () => {
  const phases = fc.array(fc.tuple(fc.constantFrom<ReadState>('current', 'behind'), fc.integer({ min: 1, max: 70 })), {
    maxLength: 16,
  });
  await fc.assert(
    fc.property(phases, (all) => {
      let [offer, now, behindAt, offers]: [ReadOffer, number, number, number] = [{}, 0, 0, 0];
      for (const state of all.flatMap(([one, seconds]) => Array<ReadState>(seconds).fill(one))) {
        const next = nextOffer(offer, state, (now += 1000));
        if (state === 'behind') behindAt = now;
        if (state === 'behind') expect(next.role).toBeUndefined();
        else if (offer.role === 'standby') expect(next.role).toBe('standby');
        else if (next.role === 'standby') expect(now - behindAt).toBeGreaterThanOrEqual(15_000 * 2 ** offers++);
        offer = next;
      }
    }),
    { seed: 135, numRuns: 60 },
  );
  expect(nextOffer(nextOffer({}, 'current', 0), 'current', 15_000).role).toBe('standby');
});

test.for([
  [{ state: 'asynchronous', lagSeconds: 8 }, 'current'],
  [{ state: 'in-sync', lagSeconds: 10 }, 'behind'],
  [{ state: 'in-sync', isUnreachable: true }, 'behind'],
  [{ state: 'catching-up' }, 'behind'],
] as const)('a standby that reports %j is %s', ([replication, state]) => {
  expect(readStateOf({ role: 'Unpromoted', failed: false, replication })).toBe(state);
});

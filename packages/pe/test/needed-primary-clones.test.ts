/** Clones and groups that need a database wait for its primary, on whichever node that runs. */
import { describe, expect, test } from 'vitest';
import { next, running } from './support/running.ts';

const database = (meta: string): string => `
primitive pg ocf:test:db op monitor interval=10s op monitor interval=9s role=Promoted
clone db pg meta promotable=true notify=true interleave=true ${meta}
node n1 attributes master-pg=10
node n2 attributes master-pg=5`;

const address = `
primitive ip ocf:systole:vip params ip=10.0.0.100
colocation ip-with-primary inf: ip db:Promoted
order shop-after-db Mandatory: ip shop symmetrical=false`;

/** PostgreSQL has no instance on n3, and Redis has one on every node. */
const databases = {
  'two servers': `${database('clone-max=2')}\nlocation nodes db -inf: n3${address}`,
  'three servers': `${database('clone-max=3')}${address}`,
  'no address': `${database('clone-max=3')}\norder shop-after-db Mandatory: db:promote shop:start symmetrical=false`,
};

const [app, cache] = ['primitive app ocf:test:shop', 'primitive cache ocf:test:shop'];
const everywhere = ['n1', 'n2', 'n3'];
const dependents = [
  [
    'hot standby',
    `${app} meta recovery-class=stateless\nclone shop app meta interleave=true hot-standby=true`,
    everywhere,
  ],
  ['clone', `${app}\nclone shop app meta interleave=true`, everywhere],
  ['cloned group', `${app}\n${cache}\ngroup parts cache app\nclone shop parts meta interleave=true`, everywhere],
  ['group', `${app}\n${cache}\ngroup shop cache app\nlocation home shop inf: n2`, ['n2']],
] as const;

const startsIn = (changes: readonly string[]): readonly string[] =>
  changes.filter((one) => one.startsWith('start app'));
const nodesOf = (starts: readonly string[]): readonly string[] => starts.map((one) => one.slice(-2)).toSorted();

describe.each(Object.entries(databases))('a database with %s', (_, needed) => {
  describe.each(dependents)('and a dependent %s', (__, dependent, nodes) => {
    const script = `${dependent}${needed}`;
    const starting = (more = '') =>
      next(
        running(`${script}\n${more}\nproperty stop-all-resources=true`).configure('property stop-all-resources=false'),
      );

    test('starts on all of its nodes, after the promotion', () => {
      const { changes, isBefore } = starting();
      expect(nodesOf(startsIn(changes).filter((start) => isBefore('promote pg:0 n1', start)))).toEqual(nodes);
    });

    test('starts on all of its nodes while the primary is running', () => {
      const cluster = running(`${script}\nlocation off shop rule -inf: defined #uname`).configure('delete off');
      expect(nodesOf(startsIn(next(cluster).changes))).toEqual(nodes);
    });

    test('does not start without a primary', () => {
      expect(startsIn(starting('location none db rule $role=Promoted -inf: defined #uname').changes)).toEqual([]);
    });

    test('keeps running during a switchover', () => {
      const { changes } = next(running(script).configure('location away db role=Promoted -inf: n1'));
      expect(changes.join()).toMatch(/promote pg:\d n2/);
      expect(changes.join()).not.toContain('app');
    });
  });
});

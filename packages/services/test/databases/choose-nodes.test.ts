/** Which nodes a new database gets. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Candidate, chooseNodes, type Wishes } from '../../src/databases/choose-nodes.ts';

const server = { parameters: {}, contents: [], isFormerCopy: false };
const states = {
  empty: { server },
  data: { server: { ...server, contents: ['the database shop'] } },
  copy: { server: { ...server, contents: ['the data of the former resource pgsql'], isFormerCopy: true } },
  offline: { problem: 'it is offline' },
  missing: {},
  unknown: { server: { parameters: {}, contents: ['3 keys'] } },
};
type State = keyof typeof states;

function choose(nodes: readonly State[], wishes: Wishes = {}): readonly string[] {
  const candidates = nodes.map((state, index): Candidate => ({ node: `n${index + 1}`, ...states[state] }));
  const { primary, standbys } = chooseNodes('postgresql', candidates, wishes);
  return [primary.node, ...standbys];
}

test.each<readonly [readonly State[], Wishes, string]>([
  [['empty', 'empty', 'empty'], {}, 'n1 n2 n3'],
  [['empty', 'empty', 'empty'], { preferred: 'n3' }, 'n3 n1 n2'],
  [['empty', 'empty', 'data'], { preferred: 'n1' }, 'n3 n1 n2'],
  [['missing', 'data', 'empty'], {}, 'n2 n3'],
  [['data', 'offline', 'empty'], {}, 'n1 n3'],
  [['data', 'data', 'empty'], { dataFrom: 'n2' }, 'n2 n1 n3'],
  [['empty', 'empty', 'offline'], { dataFrom: 'n2', standbys: ['n1'] }, 'n2 n1'],
  [['empty', 'empty', 'empty'], { standbys: ['n1', 'n3'] }, 'n2 n1 n3'],
  [['empty', 'copy', 'copy'], { former: 'n3' }, 'n3 n1 n2'],
  [['unknown', 'unknown'], { former: 'n2' }, 'n2 n1'],
  [['copy', 'empty'], { former: 'n2' }, 'n1 n2'],
])('%j with %j gives %s', (nodes, wishes, pair) => {
  expect(choose(nodes, wishes).join(' ')).toBe(pair);
});

test.each<readonly [readonly State[], Wishes, string]>([
  [['data', 'data', 'empty'], { preferred: 'n1' }, 'cannot tell which node has the data'],
  [['empty', 'empty', 'offline'], {}, 'n3: it is offline'],
  [['copy', 'copy'], { former: 'n2', dataFrom: 'n1' }, 'n2 was the last primary'],
  [['copy', 'copy', 'empty'], { former: 'n2', standbys: ['n3', 'n2'] }, 'n2 was the last primary'],
  [['copy', 'offline', 'empty'], { former: 'n2' }, 'cannot set up PostgreSQL on n2'],
  [['data', 'missing', 'offline'], {}, 'n2: PostgreSQL is not installed'],
  [['data', 'missing'], { standbys: ['n2'] }, 'n2: PostgreSQL is not installed'],
  [['data', 'missing'], {}, 'no node can be a standby'],
  [['missing', 'missing'], {}, 'is not installed; install postgresql'],
  [['offline', 'offline'], {}, 'no node can be the primary; nothing was changed'],
])('%j with %j is refused: %s', (nodes, wishes, text) => {
  expect(() => choose(nodes, wishes)).toThrow(text);
});

test('unless the operator names a node, an empty primary is chosen only if no node can have data', async () => {
  const anyState = fc.constantFrom(...(Object.keys(states) as State[]));
  await fc.assert(
    fc.property(fc.array(anyState, { minLength: 2, maxLength: 5 }), fc.constantFrom('n1', 'n2'), (nodes, preferred) => {
      const others = nodes.filter((state) => ['data', 'copy', 'unknown', 'offline'].includes(state));
      let primary: State | undefined;
      try {
        primary = nodes[Number(choose(nodes, { preferred })[0]?.slice(1)) - 1];
      } catch (error) {
        return void expect(error).toMatchObject({ code: 'refused' });
      }
      expect(
        primary === 'data' || primary === 'copy' || primary === 'unknown'
          ? others.filter((state) => state !== 'offline').slice(1)
          : others,
      ).toEqual([]);
    }),
    { seed: 1, numRuns: 500 },
  );
});

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  afterClaim,
  applyChange,
  type Cib,
  type CopyRecord,
  copyRecordOf,
  declaredSoleCopy,
  diff,
  emptyCib,
  emptyCopyRecord,
  promotionBansOf,
  type SoleCopy,
  soleCopyOf,
  statesOf,
  withCopiesInConfiguration,
  withCopiesInStatus,
  withCopyRecord,
  withCopyState,
  withFirstCopy,
  withSoleCopy,
} from '../src/index.ts';

const nodes = ['n1', 'n2', 'n3'];
const primitive = (id: string, type: string) =>
  ({
    kind: 'primitive',
    id,
    agent: { class: 'ocf', provider: 'systole', type },
    parameters: [],
    meta: [],
    utilization: [],
    operations: { list: [] },
  }) as const;

const unconverted: Cib = {
  ...emptyCib,
  configuration: {
    ...emptyCib.configuration,
    nodes: nodes.map((name) => ({ id: name, name, attributes: [], utilization: [] })),
    resources: [primitive('cache', 'redis'), primitive('db', 'pgsql')],
  },
};

const node = fc.constantFrom(...nodes);
const requests = fc.dictionary(node, fc.constantFrom('promote', 'rejoin'), { noNullPrototype: true });
const election = fc.record(
  {
    copies: fc.shuffledSubarray(nodes).map(statesOf),
    requests,
    details: fc.record({ term: fc.nat().map(String), ids: fc.constantFrom('', 'a,b') }, { noNullPrototype: true }),
  },
  { noNullPrototype: true },
);
const assignment = fc
  .tuple(requests, fc.array(fc.tuple(node, fc.constantFrom('primary', 'current', 'outdated', 'held'))))
  .map(([asked, states]) =>
    states.reduce<CopyRecord>((record, [one, state]) => withCopyState(record, one, state), {
      ...emptyCopyRecord,
      requests: asked,
    }),
  );

test('the last record is read back, wherever the cluster has stored it in the meantime', async () => {
  const move = fc.constantFrom(withCopiesInStatus, withCopiesInConfiguration, (cib: Cib) => cib);
  await fc.assert(
    fc.property(fc.array(fc.tuple(election, assignment, move), { minLength: 1 }), (steps) => {
      let cib = unconverted;
      for (const [cache, db, moved] of steps) {
        cib = moved(withCopyRecord(withCopyRecord(cib, 'cache', cache), 'db', db));
        expect([copyRecordOf(cib, 'cache'), copyRecordOf(cib, 'db')]).toEqual([cache, db]);
      }
      expect(withCopiesInStatus(cib).configuration).toEqual(unconverted.configuration);
    }),
  );
});

test('no configuration changes a record that is in the status', async () => {
  await fc.assert(
    fc.property(election, election, assignment, assignment, (cache, otherCache, db, otherDb) => {
      const cib = withCopiesInStatus(withCopyRecord(withCopyRecord(unconverted, 'cache', cache), 'db', db));
      const { configuration } = withCopyRecord(withCopyRecord(unconverted, 'cache', otherCache), 'db', otherDb);
      for (const after of [{ ...cib, configuration }, withCopiesInConfiguration({ ...cib, configuration })])
        expect([copyRecordOf(after, 'cache'), copyRecordOf(after, 'db')]).toEqual([cache, db]);
    }),
  );
});

test('a CIB with a later record outranks one that has had any number of other status changes', () => {
  const before = withCopiesInStatus(unconverted);
  const after = applyChange(before, diff(before, withFirstCopy(before, 'db', 'n1')));
  expect(after).toMatchObject({ value: { version: { epoch: before.version.epoch + 1 } } });
});

test('a change applies only to the record that its author has seen', () => {
  const seen = withCopiesInStatus(withFirstCopy(unconverted, 'db', 'n1', ['n2', 'n3']));
  const admitting = (one: string): Cib =>
    withCopyRecord(seen, 'db', withCopyState(copyRecordOf(seen, 'db'), one, 'current'));
  expect(applyChange(admitting('n2'), diff(seen, admitting('n3'))).ok).toBe(false);
});

test('a node that has been removed keeps no request, and no state that alone would allow its promotion', () => {
  const record: CopyRecord = { copies: statesOf(['n1', 'n3']), requests: { n3: 'promote' }, details: {} };
  const cib = withCopyRecord(withCopyRecord(withCopiesInStatus(unconverted), 'db', record), 'cache', record);
  const after = { ...cib, configuration: { ...cib.configuration, nodes: cib.configuration.nodes.slice(0, 2) } };
  expect(copyRecordOf(after, 'db')).toEqual({ ...emptyCopyRecord, copies: { n1: 'primary' } });
  expect(copyRecordOf(after, 'cache')).toEqual({ ...record, requests: {} });
});

const wiki = { name: 'wiki' };
const parameters = [{ id: 'set', pairs: [{ id: 'name', name: 'name', value: 'wiki' }] }];
const member = { ...primitive('wiki-volume', 'volume'), parameters };
const withVolume: Cib = {
  ...unconverted,
  configuration: {
    ...unconverted.configuration,
    resources: [{ kind: 'clone', id: 'data', meta: [], parameters: [], member }],
  },
};

const claim = fc.record(
  { node, claim: fc.stringMatching(/^[\da-f]{8}$/u), isForced: fc.boolean(), witness: fc.nat() },
  { noNullPrototype: true, requiredKeys: ['node', 'claim', 'isForced'] },
);
type Writer = (before: SoleCopy | undefined) => SoleCopy | undefined;
const writer = fc.oneof(
  fc.constant<Writer>(() => undefined),
  fc.tuple(node, fc.constantFrom('created', 'forced')).map(
    ([one, cause]): Writer =>
      () =>
        declaredSoleCopy(one, cause),
  ),
  fc.tuple(claim, fc.nat()).map(
    ([one, now]): Writer =>
      (before) =>
        afterClaim(before, one, now) ?? before,
  ),
);

test("a volume's record is read back and bans the other nodes, wherever the cluster has stored it in the meantime", async () => {
  const move = fc.constantFrom(withCopiesInStatus, withCopiesInConfiguration, (cib: Cib) => cib);
  await fc.assert(
    fc.property(fc.array(fc.tuple(writer, move), { minLength: 1 }), (steps) => {
      let cib = withVolume;
      for (const [write, moved] of steps) {
        const sole = write(soleCopyOf(cib, wiki));
        cib = moved(withSoleCopy(cib, wiki, sole));
        expect(soleCopyOf(cib, wiki)).toEqual(sole);
        const ban = {
          resource: 'data',
          rules: [{ role: 'Promoted', expressions: [{ operation: 'ne', value: sole?.node }] }],
        };
        expect(promotionBansOf(cib)).toMatchObject(sole === undefined ? [] : [ban]);
      }
      expect(withCopiesInStatus(cib).configuration).toEqual(withVolume.configuration);
    }),
  );
});

test("an agent's claim never transfers a record or forces a copy, and keeps the time of the first one", async () => {
  await fc.assert(
    fc.property(writer, claim, (write, claimed) => {
      const before = write(undefined);
      const after = afterClaim(before, claimed, 77);
      expect(after === undefined).toBe(before !== undefined && before.node !== claimed.node);
      if (after === undefined) return;
      expect(after.isForced).toBe(before?.isForced === true && claimed.isForced);
      expect(after.since).toBe(before === undefined ? 77 : before.since);
    }),
  );
});

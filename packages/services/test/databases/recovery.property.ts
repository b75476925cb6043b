import type { StatusReport } from '@systole/api';
import { type Cib, type CopyRecord, emptyCib, nodesWith } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { configured } from '../../../cli/test/support.ts';
import {
  planPromotion,
  planRejoin,
  recordedDatabases,
  type Recovery,
  type RecoveryPlan,
} from '../../src/planning/database-recovery.ts';

const nodes = ['n1', 'n2', 'n3'] as const;
const configurations = ['redis', 'pgsql params node_list="n1 n2 n3"'].map((agent) =>
  configured(`node n1\nnode n2\nnode n3\nprimitive db ocf:systole:${agent}\nclone dbs db meta promotable=true`),
);

const rarely = fc.constantFrom(false, false, false, true);
const server = fc.record({
  state: fc.constantFrom('primary', 'current', 'outdated'),
  role: fc.constantFrom('Promoted', 'Unpromoted', 'Unpromoted', 'Unpromoted', 'Stopped'),
  isLost: rarely,
  isLoading: rarely,
});

interface Situation {
  readonly servers: readonly { readonly role: string; readonly isLost: boolean; readonly isLoading: boolean }[];
  readonly record: CopyRecord;
  readonly recovery: Recovery;
}

const situations: fc.Arbitrary<Situation> = fc
  .tuple(fc.constantFrom(...configurations), fc.tuple(server, server, server), rarely)
  .map(([configuration, drawn, lacksQuorum]) => {
    const servers = drawn.map((one, index) => ({ ...one, name: `n${index + 1}` }));
    const copies = Object.fromEntries(servers.map(({ name, state }) => [name, state]));
    const record: CopyRecord = { copies, requests: { n2: 'promote' }, details: { term: '2', offset: '9' } };
    const states = servers.map(({ name, isLoading }, index) => {
      const pairs = [
        { name: 'db-position', value: `1 7${index} memory` },
        { name: 'db-data-end', value: `WAL position 7${index}` },
      ];
      return { id: name, transientAttributes: isLoading ? [] : [{ pairs }], history: [] };
    });
    const cib: Cib = { ...emptyCib, configuration, status: { nodes: states, tickets: [], copies: { db: record } } };
    const report = {
      node: 'n1',
      quorate: !lacksQuorum,
      nodes: servers.map(({ name, isLost }) =>
        isLost ? { name, state: 'offline', unclean: true } : { name, state: 'online' },
      ),
      resources: servers.map(({ name, role }) => ({
        id: 'db',
        role,
        failed: false,
        nodes: role === 'Stopped' ? [] : [name],
      })),
    } as unknown as StatusReport;
    const recovery = { cib, report, database: recordedDatabases(configuration)[0], node: nodes[0] } as Recovery;
    return { servers, record, recovery };
  });

function attempt(plan: (recovery: Recovery) => RecoveryPlan, recovery: Recovery): RecoveryPlan | undefined {
  try {
    return plan(recovery);
  } catch (error) {
    if (error instanceof SystoleError) return undefined;
    throw error;
  }
}

test('a promotion is offered exactly if no other server may be a primary, and shows where the data ends', async () => {
  await fc.assert(
    fc.property(situations, ({ servers, recovery }) => {
      const plan = attempt(planPromotion, recovery);
      const isSafe = recovery.report.quorate && servers.every(({ role, isLost }) => role !== 'Promoted' && !isLost);
      expect(plan !== undefined).toBe(isSafe && servers[0]?.isLoading === false);
      if (plan === undefined) return;
      expect(plan.record.requests).toEqual({ n1: 'promote' });
      expect(plan.consequences).toMatch(/The data on n1 ends at [\w ]+ 70/u);
      if (recovery.database.protocol === 'assignment')
        expect(nodesWith(plan.record.copies, 'held')).toEqual(['n2', 'n3']);
    }),
  );
});

test.for([
  [
    'mariadb',
    '2 70 snapshot',
    /last current at 2027-01-02 03:04:05 UTC\. .* n1 lacks at least 30 transactions\. How much more there is on n2/u,
  ],
  ['redis', '1 60 aof', /n1 lacks at least 40 bytes\./u],
  ['redis', '0 0 snapshot', /n1 has no data at all\./u],
] as const)('the promotion of %s at %s shows how much would be lost', ([agent, position, loss]) => {
  const configuration = configured(
    `node n1\nnode n2\nnode n3\nprimitive db ocf:systole:${agent}\nclone dbs db meta promotable=true`,
  );
  const attributes = {
    n1: { 'db-position': position, 'db-current-at': String(Date.UTC(2027, 0, 2, 3, 4, 5)) },
    n3: { 'db-position': '2 100 snapshot' },
  };
  const states = Object.entries(attributes).map(([id, values]) => {
    const pairs = Object.entries(values).map(([name, value]) => ({ name, value }));
    return { id, transientAttributes: [{ pairs }], history: [] };
  });
  const record: CopyRecord = { copies: { n2: 'primary' }, requests: {}, details: { term: '2', offset: '90' } };
  const cib: Cib = { ...emptyCib, configuration, status: { nodes: states, tickets: [], copies: { db: record } } };
  const report = { quorate: true, nodes: [{ name: 'n1', state: 'online' }], resources: [] } as unknown as StatusReport;
  const recovery = { cib, report, database: recordedDatabases(configuration)[0], node: 'n1' } as Recovery;
  expect(planPromotion(recovery).consequences).toMatch(loss);
});

test('a copy is replaced only beside a running primary that the record names', async () => {
  await fc.assert(
    fc.property(situations, ({ servers, record, recovery }) => {
      const plan = attempt(planRejoin, recovery);
      if (plan === undefined) return;
      expect(servers.slice(1)).toContainEqual(expect.objectContaining({ role: 'Promoted', state: 'primary' }));
      expect(servers[0]?.role).not.toBe('Promoted');
      const { n1: _own, ...others } = record.copies;
      expect(plan.record).toMatchObject({ copies: others, details: record.details, requests: { n1: 'rejoin' } });
    }),
  );
});

import type { StatusReport } from '@systole/api';
import type { Cib } from '@systole/cib';
import { settled } from '@systole/diagnostics/decision/stranded-services';
import { postgresqlFindings } from '@systole/diagnostics/findings/postgresql';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import { serviceDefinitions, serviceRows } from '@systole/services/state/service-rows';
import { expect, test } from 'vitest';
import { report } from '../../diagnostics/test/status-report.ts';
import { withCurrentOutages } from '../src/resilience/current-outages.ts';
import { analyzeLosses } from '../src/resilience/losses.ts';
import { risksOf } from '../src/resilience/risks.ts';
import { summarizeLosses } from '../src/resilience/summary.ts';
import { cluster, factsOf, fence, names, predict, present } from './resilience-support.ts';

test('"Survives" is qualified while a running PostgreSQL standby is missing a library', () => {
  const pair = cluster([
    fence,
    'primitive db ocf:systole:pgsql params node_list="n1 n2"',
    'clone dbs db meta promotable=true clone-max=2',
  ]);
  const cib = withAttributeUpdate(pair, { node: 'n2', values: { 'db-missing-libraries': 'vector' } });
  expect([pair, cib].map((one) => summarizeLosses([], risksOf(factsOf(one))).summary)).toEqual([
    'Survives the loss of any one node',
    'Survives the loss of any one node, but n2 is missing libraries that db uses: vector',
  ]);
});

/** The primary is on n1. `facts` are the agent's attributes by node. */
function database(nodes: readonly string[], facts: Record<string, Record<string, string>>): Cib {
  const configured = cluster([
    fence,
    `primitive db ocf:systole:pgsql params node_list="${nodes.join(' ')}" op monitor interval=10s`,
    `clone dbs db meta promotable=true clone-max=${nodes.length}`,
    ...names.filter((node) => !nodes.includes(node)).map((node) => `location not-${node} dbs -inf: ${node}`),
  ]);
  const reported = nodes.reduce(
    (cib, node) =>
      withAttributeUpdate(cib, { node, values: { 'master-db': node === 'n1' ? '10' : '5', ...facts[node] } }),
    configured,
  );
  return settled(reported, present);
}

test('the loss of the primary is survived only if a standby has all libraries', async () => {
  const summaryOf = async (nodes: readonly string[]): Promise<string> => {
    const facts = factsOf(database(nodes, { n2: { 'db-missing-libraries': 'vector' } }));
    return summarizeLosses(await analyzeLosses(facts, predict), []).summary;
  };
  expect(await summaryOf(['n1', 'n2'])).toBe(
    'Would not survive the loss of n1: n2 is missing libraries that db uses: vector',
  );
  expect(await summaryOf(names)).toBe('Survives the loss of any one node');
});

test('a database whose primary has lost files is neither healthy nor said to survive', () => {
  const cib = database(['n1', 'n2'], { n1: { 'db-lost-files': 'base/16384/PG_VERSION' } });
  const status: StatusReport = report({ ...factsOf(cib).report, troubles: postgresqlFindings(cib) });
  expect(serviceRows(serviceDefinitions(cib.configuration), status, present.now)).toMatchObject([
    { state: 'degraded', reason: 'data files are missing on n1' },
  ]);
  expect(withCurrentOutages(summarizeLosses([], []), status, present.now).summary).toBe(
    'Already degraded: db is failing queries',
  );
});

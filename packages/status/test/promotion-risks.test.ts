import { withAttributeUpdate } from '@systole/language/edits/operation';
import { expect, test } from 'vitest';
import { risksOf } from '../src/resilience/risks.ts';
import { summarizeLosses } from '../src/resilience/summary.ts';
import { cluster, factsOf, fence } from './resilience-support.ts';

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

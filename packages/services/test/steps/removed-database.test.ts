/** A database may run on its own after its removal, so an undo must not trust its standbys. */
import { type CopyRecord, statesOf, withCopiesInStatus, withCopyRecord } from '@systole/cib';
import { expect, test } from 'vitest';
import { cluster } from '../../../status/test/resilience-support.ts';
import { planRemoval } from '../../src/definition/removal.ts';
import { serviceNamed } from '../../src/parts.ts';
import { removalSteps } from '../../src/steps/steps.ts';

const inSync: CopyRecord = { copies: statesOf(['n2', 'n1']), requests: {}, details: { term: '2', voters: 'n1' } };

function afterRemoval(agent: string, record: CopyRecord): CopyRecord | undefined {
  const base = cluster([`primitive db ocf:systole:${agent}`, 'clone dbs db meta promotable=true']);
  const cib = withCopyRecord(withCopiesInStatus(base), 'db', record);
  const step = removalSteps(planRemoval(cib, serviceNamed(cib.configuration, 'dbs'))).at(-1);
  const after = step !== undefined && 'edit' in step ? step.edit(cib) : cib;
  expect(after.configuration.resources).toEqual([]);
  return after.status.copies?.['db'];
}

test.for(['mariadb', 'redis'])('every standby of %s is to take a new copy', (agent) => {
  expect(afterRemoval(agent, inSync)).toEqual({
    copies: { n2: 'primary' },
    requests: { n1: 'rejoin', n3: 'rejoin' },
    details: { term: '2' },
  });
});

test('no standby of PostgreSQL stays current', () => {
  expect(afterRemoval('pgsql params node_list="n1 n2"', inSync)?.copies).toEqual({ n1: 'outdated', n2: 'primary' });
});

test("an operator's choice of another copy stays", () => {
  const chosen = { ...inSync, requests: { n3: 'promote' } } as const;
  expect(afterRemoval('mariadb', chosen)).toEqual(chosen);
});

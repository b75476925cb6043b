import type { StatusReport } from '@systole/api';
import type { Cib } from '@systole/cib';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import type { ClusterNode } from '@systole/node';
import { expect, test } from 'vitest';
import { factsOf, replicated } from '../../../status/test/resilience-support.ts';
import { ReplicaReporter } from '../../src/host/replica-reporter.ts';

/** What is published if successive checks find the replica on n2 in these states. With `left`, n2 rejoins without its attributes. */
async function published(...states: readonly string[]): Promise<readonly string[]> {
  const values: string[] = [];
  let cib: Cib = replicated({ n3: 'in-sync' });
  const node = {
    get cib() {
      return cib;
    },
  } as unknown as ClusterNode;
  const reporter = new ReplicaReporter({
    node,
    report: () =>
      Promise.resolve({ ...factsOf(cib).report, quorate: true, transition: { state: 'idle' } } as StatusReport),
    publish: ({ node: target, values: update }) => {
      cib = withAttributeUpdate(cib, { node: target, values: update });
      return Promise.resolve(values.push(...Object.values(update).map(String)));
    },
  });
  for (const state of states) {
    const update = state === 'left' ? { 'replication-db': null, '#replication-db': null } : { 'replication-db': state };
    cib = withAttributeUpdate(cib, { node: 'n2', values: update });
    await reporter.check();
  }
  return values;
}

test('a broken replica is reported once, and again only when it is in sync', async () => {
  const broken = ['broken lag=1s: no route', 'broken lag=16s: no route', 'broken: refused'];
  expect(await published(...broken, 'catching-up')).toEqual(['broken: no route']);
  expect(await published(...broken, 'in-sync', 'in-sync')).toEqual(['broken: no route', 'in-sync']);
  expect(await published(...broken, 'left', 'in-sync')).toEqual(['broken: no route', 'in-sync']);
});

test('a brief interruption and a catch-up are not reported', async () => {
  expect(await published('broken', 'catching-up', 'catching-up', 'broken', 'in-sync')).toEqual([]);
});

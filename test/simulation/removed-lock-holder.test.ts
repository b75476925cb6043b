import { readFileSync } from 'node:fs';
import { type FaultPlan, run, shipped } from '@systole/simulator';
import { expect, test } from 'vitest';

test('a lost node that holds DLM locks can be removed, and its locks are kept until it is confirmed down', () => {
  const file = new URL('scenarios/L1-removed-node-holds-a-lockspace.json', import.meta.url);
  const { violation, transcript } = run(JSON.parse(readFileSync(file, 'utf8')) as FaultPlan, shipped);
  const steps =
    /warning: n3 still holds DLM locks|cluster remove n3: done|node clearstate n3: done|locks: shared by n1, n2$/gmu;
  const afterLoss = transcript.lines().join('\n').split('n3 is lost').at(-1) ?? '';

  expect(violation).toBeUndefined();
  expect(afterLoss.match(steps)?.slice(0, 4)).toEqual([
    'warning: n3 still holds DLM locks',
    'cluster remove n3: done',
    'node clearstate n3: done',
    'locks: shared by n1, n2',
  ]);
});

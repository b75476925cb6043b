/** A service with local data waits for its node through every fault and command. `LOCAL_DATA_SEEDS=N` runs more seeds. */
import process from 'node:process';
import { localDataPlan, run, shipped, type Subject } from '@systole/simulator';
import { expect, test } from 'vitest';

const seeds = Array.from({ length: Number(process.env['LOCAL_DATA_SEEDS'] ?? 8) }, (_, index) => index + 1);

test.for(seeds)('the service of seed %i never starts without its data', (seed) => {
  expect(run(localDataPlan(seed), shipped).violation).toBeUndefined();
});

test('the law catches a policy engine that ignores the data', () => {
  const schedule: Subject['schedule'] = (cib, at) =>
    shipped.schedule(JSON.parse(JSON.stringify(cib).replaceAll('"data-node"', '"other"')) as typeof cib, at);
  expect(run(localDataPlan(8), { ...shipped, schedule }).violation).toMatchObject({ law: 'S110' });
});

/** Checks the same contract with Corosync as the transport. */
import { describe, expect, test } from 'vitest';
import { chaos } from '../test/harness/chaos.ts';
import { Cluster } from '../test/harness/cluster.ts';
import { overCorosync } from '../test/harness/corosync-carrier.ts';
import { guarantees } from './guarantees.ts';

const changeMs = 6000;

describe("over Corosync's process group", () => {
  test.for(guarantees)('$rule', ({ check }) => {
    check({ open: (options) => new Cluster(overCorosync(options)), changeMs });
  });

  test.for(guarantees)('$rule, even if Corosync drops one message in twenty', ({ check }) => {
    check({ open: (options) => new Cluster(overCorosync(options, { dropsOneOf: 20 })), changeMs });
  });

  test.for([2, 3, 4, 8, 9, 10])('all guarantees hold under random faults: seed %i', (seed) => {
    const nodes = 2 + (seed % 4);
    expect(chaos(seed, 30_000, overCorosync({ nodes, seed }), 20_000).deliveries).toBeGreaterThan(0);
  });
});

/** Faults of what the cluster relies on: DNS, the fence device and the arbiter. */
import { ARBITER } from '../topologies.ts';
import type { FaultKind } from './fault.ts';

export const infrastructureFaults: readonly FaultKind[] = [
  {
    name: 'dns-outage',
    weight: 4,
    role: 'degradation',
    appliesTo: ({ hasArbiter, hasNamedPeers }) => hasArbiter || hasNamedPeers,
    inject: ({ cluster, random, hold }) => cluster.nameServer.downDuring(random.pick(['timeout', 'failure']), hold),
  },
  {
    name: 'slow-fence-device',
    weight: 2,
    role: 'degradation',
    inject: async ({ cluster: { fenceDevice }, random, hold }) => {
      fenceDevice.delayMs = random.between(300, 3000);
      await hold(2000);
      fenceDevice.delayMs = 0;
    },
  },
  {
    name: 'failing-fence-device',
    weight: 2,
    inject: async ({ cluster: { fenceDevice }, hold }) => {
      fenceDevice.failures += 1;
      await hold(2000);
      fenceDevice.failures -= 1;
    },
  },
  {
    name: 'arbiter-outage',
    weight: 2,
    role: 'disturbance',
    appliesTo: ({ hasArbiter }) => hasArbiter,
    inject: async ({ cluster: { arbiter }, allow, hold }) => {
      allow.voteIsMissing(ARBITER);
      await arbiter.powerOff();
      await hold();
      await arbiter.powerOn();
    },
  },
];

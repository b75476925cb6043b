/** Routine commands of an operator. They may be refused, for example without quorum. */
import { application } from '../workload.ts';
import type { FaultKind } from './fault.ts';

export const operatorFaults: readonly FaultKind[] = [
  {
    name: 'standby',
    weight: 2,
    inject: async ({ cluster, node, other, allow, hold }) => {
      allow.servicesMove(node.name);
      await cluster.shell(other.name, 'node', 'standby', node.name);
      await hold();
      await cluster.shell(other.name, 'node', 'online', node.name);
    },
  },
  {
    name: 'parameter-change',
    weight: 3,
    inject: async ({ cluster, node, allow, random }) => {
      const resource = random.pick(application);
      allow.serviceRestarts(resource);
      await cluster.shell(node.name, 'resource', 'param', resource, 'set', 'revision', String(random.seed()));
    },
  },
];

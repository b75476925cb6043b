/** Every kind of fault that the soak injects. */
import type { Topology } from '../topologies.ts';
import { agentFaults } from './agents.ts';
import { diskFaults } from './disks.ts';
import type { FaultKind } from './fault.ts';
import { infrastructureFaults } from './infrastructure.ts';
import { machineFaults } from './machines.ts';
import { networkFaults } from './network.ts';
import { operatorFaults } from './operator.ts';

export const faultKinds: readonly FaultKind[] = [
  ...machineFaults,
  ...networkFaults,
  ...diskFaults,
  ...agentFaults,
  ...infrastructureFaults,
  ...operatorFaults,
];

/** The kinds that apply to a topology, optionally limited to those named. */
export const kindsFor = (topology: Topology, only?: readonly string[]): readonly FaultKind[] =>
  faultKinds.filter(({ name, appliesTo }) => (only?.includes(name) ?? true) && (appliesTo?.(topology) ?? true));

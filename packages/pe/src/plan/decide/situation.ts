/** What the planning stage starts from: the observed state, the constraints and the desired state. */
import { lacksFencing } from '../../configuration/options.ts';
import type { Constraints } from '../../constraints/relations.ts';
import type { ClusterState, InstanceRole, Node, PrimitiveInstance } from '../../observe/cluster-state.ts';
import type { Placement } from '../../placement/placement.ts';
import type { Cleanup } from '../../operations/cleanups.ts';

export interface Situation {
  readonly state: ClusterState;
  readonly constraints: Constraints;
  readonly placement: Placement;
  /** The failures that self-healing clears. */
  readonly forgotten: readonly Cleanup[];
  /** Secrets in the input may have been masked, so they must not count as changed. */
  readonly mayBeMasked: boolean;
  /** The instances whose live migration would violate a mandatory order. */
  readonly unmigratable?: readonly PrimitiveInstance[];
  /** Where the instance should run; undefined if it should be stopped. */
  readonly targetOf: (instance: PrimitiveInstance) => Node | undefined;
  readonly roleOf: (instance: PrimitiveInstance) => InstanceRole;
  /** Whether the cluster may change the instance's state. */
  readonly manages: (instance: PrimitiveInstance) => boolean;
}

export function situationOf(inputs: Omit<Situation, 'targetOf' | 'roleOf' | 'manages'>): Situation {
  const { places, frozen } = inputs.placement;
  const isSafe = !lacksFencing(inputs.state.options);
  const roleOf: Situation['roleOf'] = ({ index }) => places[index]?.nextRole ?? 'Stopped';
  const manages: Situation['manages'] = (instance) =>
    instance.isManaged && !frozen.has(instance) && (isSafe || instance.recoveryClass === 'stateless');
  const targetOf: Situation['targetOf'] = (instance) => {
    if (!manages(instance)) return instance.activeNodes[0];
    return roleOf(instance) === 'Stopped' ? undefined : places[instance.index]?.node;
  };
  return { roleOf, targetOf, manages, ...inputs };
}

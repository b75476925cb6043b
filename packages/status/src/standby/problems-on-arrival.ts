/** Selects the standby problems that a planned move would run into. */
import type { StandbyProblem } from '@systole/api';

export interface PlannedMove {
  /** Where the move starts or promotes resources. */
  readonly arrivals: readonly { readonly resource: string; readonly node: string }[];
  /** The node that is taken out of service, or an empty string. */
  readonly stoppedNode: string;
  /** What runs on a node before the move. */
  readonly runningOn: (node: string) => readonly { readonly configId: string; readonly role: string }[];
}

export function problemsOnArrival(
  problems: readonly StandbyProblem[],
  { arrivals, stoppedNode, runningOn }: PlannedMove,
): readonly StandbyProblem[] {
  const rolesOn = (node: string, primitives: readonly string[]): readonly string[] =>
    runningOn(node).flatMap(({ configId, role }) => (primitives.includes(configId) ? [role] : []));
  const runs = (node: string, primitives: readonly string[]): boolean => rolesOn(node, primitives).length > 0;
  // After an edit on the standby, the primary has the older files and is reported as the node that differs.
  const atDestination = (problem: StandbyProblem): StandbyProblem => {
    const { kind, primitives, node } = problem;
    if (kind !== 'files' || stoppedNode !== '' || !rolesOn(node, primitives).includes('Promoted')) return problem;
    const promotion = arrivals.find((one) => primitives.includes(one.resource) && runs(one.node, primitives));
    return { ...problem, node: promotion?.node ?? node };
  };
  return problems.map(atDestination).filter(({ primitives, node }) =>
    arrivals.some((arrival) => {
      // The clients of a clone move to another instance, and either one may be reported as the one that differs.
      const ends = [stoppedNode, arrival.node];
      const isBetweenInstances = ends.includes(node) && ends.every((end) => runs(end, primitives));
      return isBetweenInstances || (arrival.node === node && primitives.includes(arrival.resource));
    }),
  );
}

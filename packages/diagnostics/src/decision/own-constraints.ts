/** What the constraints that Systole creates for a service mean to its operator, who has not written them. */
import { isOutsidePair, notSetUp } from '@systole/admission/lint/postgresql';
import { type Configuration, configuredNames, constraintPurpose, temporaryConstraint } from '@systole/cib';
import { isPredictionBan } from './prediction.ts';

/** Why the constraint `id` keeps a resource off a node. Undefined if its ID describes it best. */
export function describeOwnConstraint(
  configuration: Configuration,
  resource: string,
  node: string,
  id: string | undefined,
): string | undefined {
  if (id === undefined) return undefined;
  const constraint = configuration.constraints.find((one) => one.id === id);
  const purpose = constraint && constraintPurpose(constraint);
  if (purpose === 'volume-nodes') return `${node} has no copy of the data`;
  const names = configuredNames(configuration);
  const service = names.partOf(resource)?.service;
  if (service === undefined) return undefined;
  if (isOutsidePair(configuration, resource, node, id)) return `${node} has no copy of the data`;
  if (id === notSetUp(service, node)) return `${node} is not set up as the standby yet`;
  if (temporaryConstraint(id)?.isBan === true) return `it is banned from ${node}`;
  if (isPredictionBan(id) && constraint?.kind === 'location' && constraint.resource !== undefined)
    return `${names.of(constraint.resource)} cannot start on ${node}`;
  // The policy engine derives the colocations that begin with "#" from groups.
  if (id.startsWith('#') || purpose === 'address') return `the rest of ${service} cannot run on ${node}`;
  return purpose === 'volume' ? `its data cannot be mounted on ${node}` : undefined;
}

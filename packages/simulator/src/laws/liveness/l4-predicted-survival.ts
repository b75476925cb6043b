/**
 * L4: if the resilience analysis says that the loss of a node is survived, and that node loses power, the others keep quorum,
 * unless all services are stateless, and the services return.
 * The prediction comes from the production analysis, and the outcome from the true state of the machines.
 */
import { resourceIdOf } from '@systole/cib';
import { strandedServices } from '@systole/diagnostics/decision/stranded-services';
import type { Epoch, Instant } from '@systole/kernel';
import type { ClusterNode } from '@systole/node';
import { NodeLosses } from '@systole/status/resilience/losses';
import { readinessIn } from '@systole/status/resilience/readiness';
import { readCib } from '@systole/status/status-report';
import { lossFacts } from '../../operators/terminal.ts';
import type { World } from '../../world/world.ts';

/** Whether this member predicts that the cluster survives the loss of the named node. */
export function predictsSurvival(node: ClusterNode, lost: string, now: Instant, at: Epoch): boolean {
  const reading = readCib(node.cib, { isQuorate: true, dc: node.controller.state.dc, at, timeZone: 'UTC' });
  if (reading.nodes.some(({ unclean }) => unclean === true)) return false;
  const losses = new NodeLosses({ ...lossFacts(node, reading, now, at), readiness: readinessIn(node.cib) });
  const stranded = losses.needsPrediction(lost)
    ? strandedServices(losses.input, lost, { now: at, timeZone: 'UTC' })
    : undefined;
  return losses.lossOf(lost, stranded).isSurvived;
}

/** The roles that are really active somewhere, such as `web started` and `db-p promoted`. A stale primary does not count. */
export function activeRoles(world: World): ReadonlySet<string> {
  const services = [...world.machines, ...world.remotes].flatMap(({ id }) =>
    world.running(id).map((service) => ({ ...service, machine: id })),
  );
  return new Set(
    services.flatMap(({ instance, state, machine }) => {
      // The replicas of a bundle are interchangeable, like the instances of a clone.
      const resource = resourceIdOf(instance).replace(/-podman-\d+$/, '-podman');
      if (state === 'promoted' && !world.isStale(machine, resource))
        return [`${resource} started`, `${resource} promoted`];
      return state === 'started' || state === 'promoted' ? [`${resource} started`] : [];
    }),
  );
}

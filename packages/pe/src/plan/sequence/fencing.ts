/** The order of fencing, unfencing and shutdown, among themselves and relative to resources. */
import { hasLeaseExpired } from '@systole/cib';
import { type Instance, lineage, primitivesOf, topOf } from '../../observe/cluster-state.ts';
import { awaitsFencingOf, requiresFencing } from '../decide/node-access.ts';
import { followsState, isStateless, providersOf } from '../decide/stateless-orders.ts';
import { awaitsUnfencing } from '../decide/unfencing.ts';
import type { Steps } from '../steps/list-steps.ts';
import type { NodeStep } from '../steps/step.ts';
import type { Rule } from './sequencer.ts';

const stepsFor = ({ ofNodes }: Steps, wanted: NodeStep['task']): readonly NodeStep[] =>
  ofNodes.filter(({ task }) => task === wanted);

/** The DC runs the transition, so it is the last node to be fenced or to shut down. */
export const orderNodes: Rule = (sequencer, steps, { state }) => {
  const fencing = stepsFor(steps, 'fence').filter(({ node }) => node.kind !== 'guest');
  const shutdowns = stepsFor(steps, 'shutdown');
  const others = fencing.filter(({ node }) => !node.isDc);
  if (!state.options.hasConcurrentFencing) sequencer.chain(others.map((step) => [step]));
  sequencer.order(
    others,
    [...fencing, ...shutdowns].filter(({ node }) => node.isDc),
  );
  sequencer.order(
    shutdowns,
    shutdowns.filter(({ node }) => node.isDc),
  );
};

/** A resource on an unclean node counts as stopped only when the node has been fenced. */
export const fenceInPlaceOfStop: Rule = (sequencer, steps) => {
  for (const fence of stepsFor(steps, 'fence')) {
    const { node } = fence;
    for (const step of steps.on(node, 'demote', 'stop')) {
      const { instance, task } = step;
      const top = topOf(instance, false);
      if (task === 'stop') sequencer.order([fence], sequencer.notices(top, 'post', 'stop'));
      if (!requiresFencing(instance) && node.kind !== 'guest') continue;
      sequencer.order([fence], [step]);
      // The other parts may be unable to stop while they wait for the lost one, as with a cluster file system.
      // A removed resource may have been such a clone.
      if (task === 'stop' && (top !== instance || instance.isRemoved))
        sequencer.order([fence], sequencer.beginning(top, 'stop'), 'advisory');
    }
  }
};

/** A stateless resource that restarts with a prerequisite on a lost node keeps serving until that node is fenced. */
export const serveUntilFenced: Rule = (sequencer, steps, { dependencies, outcomeOf }) => {
  const fencing = stepsFor(steps, 'fence').filter(({ node }) => node.kind === 'member' && !node.isOnline);
  if (fencing.length === 0) return;
  for (const dependency of dependencies.all.filter(followsState)) {
    const providers = providersOf(dependency);
    const awaited = fencing.filter(({ node }) => providers.includes(node));
    if (awaited.length === 0) continue;
    const affected = new Set<Instance>(dependency.then.filter(isStateless).flatMap(primitivesOf));
    for (const instance of affected)
      for (const { then } of lineage(instance).flatMap((one) => dependencies.after.start.get(one) ?? []))
        for (const dependent of then.filter(isStateless).flatMap(primitivesOf)) affected.add(dependent);
    const stops = [...affected]
      .flatMap((instance) => steps.of(instance, 'stop'))
      .filter(({ instance, isImplied }) => {
        const cause = outcomeOf(instance).stop?.cause.type;
        return isImplied !== true && (cause === 'follows' || cause === 'lacks');
      });
    sequencer.order(awaited, stops, 'advisory');
  }
};

/** An unclean node could be running anything, except what its expired leases cover. */
export const fenceBeforeActivating: Rule = (sequencer, steps, decisions) => {
  const fencing = stepsFor(steps, 'fence');
  if (fencing.length === 0) return;
  const allFenced = sequencer.afterAll(fencing, 'fencing_end');
  for (const step of steps.ofResources) {
    const { task, instance } = step;
    if (task !== 'start' && task !== 'promote' && task !== 'migrate_to' && task !== 'migrate_from') continue;
    if (instance.recoveryClass === 'leased') {
      const suspects = fencing.filter(({ node }) => !hasLeaseExpired(node.status, instance.configId));
      sequencer.order(suspects, [step]);
    } else if (requiresFencing(instance)) sequencer.order(allFenced, [step]);
    else if (task === 'start') {
      const suspects = fencing.filter(({ node }) => awaitsFencingOf(decisions, instance, node));
      sequencer.order(suspects, [step], 'advisory');
    }
  }
};

/** A guest is fenced when its machine has stopped. A fenced remote node is connected again only afterwards. */
export const fenceConnectedNodes: Rule = (sequencer, steps) => {
  const fencing = stepsFor(steps, 'fence');
  for (const fence of fencing) {
    const { connection } = fence.node;
    if (connection === undefined) continue;
    const { launcher } = connection;
    sequencer.order([fence], steps.of(connection, 'start'));
    if (launcher === undefined) {
      if (connection.definition.reconnectIntervalMs > 0)
        sequencer.order([fence], steps.of(connection, 'clear_failcount'));
      continue;
    }
    // A probe may yet find the machine of a removed guest running.
    if (connection.isRemoved) sequencer.order(steps.of(launcher, 'probe'), [fence]);
    if (launcher.replica !== undefined) sequencer.order([fence], steps.of(launcher, 'start'));
    const stops = steps.of(launcher.copies.length > 0 ? launcher : connection, 'stop');
    sequencer.order(
      stops.map((stop) => fencing.find(({ node }) => node === stop.node) ?? stop),
      [fence],
    );
  }
};

/** Resources that use the storage are stopped while the node's access to it changes. */
export const orderUnfencing: Rule = (sequencer, steps) => {
  for (const unfence of stepsFor(steps, 'unfence')) {
    const stops = steps
      .on(unfence.node, 'stop')
      .filter(({ instance }) => awaitsUnfencing(instance) && !instance.isFenceDevice);
    const users = steps.on(unfence.node, 'probe', 'start').filter(({ instance }) => awaitsUnfencing(instance));
    const migrations = users.flatMap(({ task, instance }) =>
      task === 'start' ? steps.of(instance, 'migrate_to') : [],
    );
    sequencer.order(stops, [unfence], 'advisory');
    sequencer.order([unfence], [...users, ...migrations]);
  }
};

/**
 * For clusters without fencing: how long a disconnected node may take to stop its resources once it knows that it has
 * lost quorum. This is known only for stops with a configured timeout, and applies only if `no-quorum-policy` stops
 * resources.
 */
import {
  allowsDuplicates,
  allPrimitives,
  type Cib,
  clusterOption,
  type Operation,
  type Primitive,
  type ResourceHistory,
  resourceIdOf,
} from '@systole/cib';
import { readDuration } from '@systole/kernel';
import { isPending, mayRun, newestOf } from './may-run.ts';
import { isLost } from './node-state.ts';

/** The time allowed for a partition without quorum to plan its stops. */
const planningMs = 1000;

export interface StoppingTime {
  readonly resource: string;
  readonly node: string;
  readonly ms: number;
}

/**
 * The longest stopping time, or undefined if there is nothing to wait for. The members of a group stop sequentially.
 */
export function stoppingTime(cib: Cib): StoppingTime | undefined {
  // Without fencing, the policy `fence` stops resources as well, and `demote` stops those that are not promotable.
  const policy = clusterOption(cib.configuration, 'no-quorum-policy');
  if (policy === 'ignore' || policy === 'freeze') return undefined;
  const { resources } = cib.configuration;
  const times = cib.status.nodes.filter(isLost).flatMap(({ id, name = id, history }) => {
    const running = new Set([...history.filter(mayRun), ...movedTo(cib, name)].map(({ id: of }) => resourceIdOf(of)));
    return resources.flatMap((resource): readonly StoppingTime[] => {
      const stops = allPrimitives([resource]).filter(
        (primitive) => running.has(primitive.id) && !allowsDuplicates(cib.configuration, primitive.id),
      );
      const ms = stops.reduce((sum, primitive) => sum + (stopTimeoutMs(cib, primitive) ?? 0), 0);
      return ms === 0 ? [] : [{ resource: resource.id, node: name, ms: ms + planningMs }];
    });
  });
  return times.toSorted((a, b) => b.ms - a.ms)[0];
}

/** Resources that may have arrived at `target`, because their last operation on another node was a migration to it. */
const movedTo = ({ status }: Cib, target: string): readonly ResourceHistory[] =>
  status.nodes.flatMap(({ history }) =>
    history.filter(({ operations }) => {
      const last = operations.find(isPending) ?? newestOf(operations.filter(({ intervalMs }) => intervalMs === 0));
      return last?.operation === 'migrate_to' && last.migrateTarget === target;
    }),
  );

function stopTimeoutMs({ configuration }: Cib, { operations, template }: Primitive): number | undefined {
  const base = configuration.resources.find((one) => one.kind === 'template' && one.id === template);
  const inherited = base?.kind === 'template' ? base.operations.list : [];
  const isStop = ({ name }: Operation): boolean => name === 'stop';
  const text = (operations.list.find(isStop) ?? inherited.find(isStop))?.timeout;
  return readDuration(text ?? '')?.ms;
}

/**
 * Without fencing: how long nodes that were cut off may still be stopping what ran there, once they know that they have
 * lost quorum. Known where the configuration gives each stop its time, and `no-quorum-policy` has them stop at all.
 */
import {
  allPrimitives,
  type Cib,
  clusterOption,
  type Operation,
  type Primitive,
  type ResourceHistory,
} from '@systole/cib';
import { readDuration } from '@systole/kernel';
import { isPending, mayRun, newestOf } from './may-run.ts';
import { isLost } from './node-state.ts';

/** Until a partition without quorum has planned its stops. */
const planningMs = 1000;

export interface StoppingTime {
  readonly resource: string;
  readonly node: string;
  readonly ms: number;
}

/** The longest of them; undefined where nothing is to be waited for. What is in a group stops one after the other. */
export function stoppingTime(cib: Cib): StoppingTime | undefined {
  // Without fencing, the policy `fence` stops resources as well, and `demote` stops those that are not promotable.
  const policy = clusterOption(cib.configuration, 'no-quorum-policy');
  if (policy === 'ignore' || policy === 'freeze') return undefined;
  const { resources } = cib.configuration;
  const times = cib.status.nodes.filter(isLost).flatMap(({ id, name = id, history }) => {
    const running = new Set(
      [...history.filter(mayRun), ...movedTo(cib, name)].map(({ id: of }) => of.replace(/:\d+$/, '')),
    );
    return resources.flatMap((resource): readonly StoppingTime[] => {
      const stops = allPrimitives([resource]).filter((primitive) => running.has(primitive.id));
      const ms = stops.reduce((sum, primitive) => sum + (stopTimeoutMs(cib, primitive) ?? 0), 0);
      return ms === 0 ? [] : [{ resource: resource.id, node: name, ms: ms + planningMs }];
    });
  });
  return times.toSorted((a, b) => b.ms - a.ms)[0];
}

/** What another node has begun to migrate there, and has done nothing with since: it may have arrived. */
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

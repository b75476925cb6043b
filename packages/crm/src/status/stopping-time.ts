/** For clusters without fencing: which resource of a lost node delays recovery the longest. */
import { type Cib, type ResourceHistory, resourceIdOf, unfencedWaitMs } from '@systole/cib';
import { isPending, mayRun, newestOf } from './may-run.ts';
import { isLost } from './node-state.ts';

export interface StoppingTime {
  readonly resource: string;
  readonly node: string;
  readonly ms: number;
}

/**
 * The longest stopping time, or undefined if there is nothing to wait for. The members of a group stop sequentially.
 */
export function stoppingTime(cib: Cib): StoppingTime | undefined {
  const { resources } = cib.configuration;
  const times = cib.status.nodes.filter(isLost).flatMap(({ id, name = id, history }) => {
    const running = new Set([...history.filter(mayRun), ...movedTo(cib, name)].map(({ id: of }) => resourceIdOf(of)));
    return resources.flatMap((resource): readonly StoppingTime[] => {
      const ms = unfencedWaitMs(cib.configuration, resource, (primitive) => running.has(primitive));
      return ms === 0 ? [] : [{ resource: resource.id, node: name, ms }];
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

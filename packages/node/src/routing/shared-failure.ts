/**
 * Whether a clone instance fails its health check for a reason that all instances share, such as a backend that is down. A restart
 * would then only end the requests that still work. One instance without clients is restarted to find that out, and the others are left alone.
 */
import {
  allPrimitives,
  type Cib,
  type Clone,
  healthOf,
  isCheckFailure,
  isCheckTimeout,
  metaAttribute,
  type NodeState,
  type OperationRecord,
  reasonCodeOf,
  resourceIdOf,
  unconditionalValues,
} from '@systole/cib';
import { isActive, isPending, newestOf } from '@systole/crm';
import type { FailingInstance } from '@systole/lrm';

/** When a shared cause ends, the instances pass one after another. A restart that has helped also needs time to attract the clients. */
const passingMinSeconds = 10;
/** The nodes notice a shared cause at different times, and their clocks may differ. */
const spreadSeconds = 60;

/**
 * - `passing`: it has been passing its check for a while, so the cause is not shared.
 * - `failing`: its check fails in the same way, and it has not been restarted.
 * - `tried`: it has been restarted for such a failure, without success so far.
 * - `unknown`: it is stopped, or fails differently.
 */
type Evidence = 'passing' | 'failing' | 'tried' | 'unknown';

function evidenceOf(operations: readonly OperationRecord[], own: FailingInstance, nowSeconds: number): Evidence {
  // An instance that does not respond at all has a fault of its own if the others respond with an error.
  const isAlike = (record: OperationRecord): boolean =>
    isCheckFailure(reasonCodeOf(record)) && isCheckTimeout(reasonCodeOf(record)) === own.hasTimedOut;
  const isFailure = ({ id }: OperationRecord): boolean => id.endsWith('_last_failure_0');
  const done = operations.filter((one) => !isPending(one));
  const failure = done.find(isFailure);
  const wasRestarted =
    failure !== undefined && isAlike(failure) && (failure.lastChange ?? 0) >= own.since / 1000 - spreadSeconds;
  const latest = newestOf(done);
  const isChanging = operations.some((one) => isPending(one) && one.intervalMs === 0);
  if (latest === undefined || latest.callId === failure?.callId || isChanging || !isActive({ operations }))
    return wasRestarted ? 'tried' : 'unknown';
  const health = healthOf(latest);
  if (health === undefined) return nowSeconds - (latest.lastChange ?? 0) >= passingMinSeconds ? 'passing' : 'tried';
  if (wasRestarted || (health === 'unhealthy' && (isAlike(latest) || (failure !== undefined && isAlike(failure)))))
    return 'tried';
  return isAlike(latest) ? 'failing' : 'unknown';
}

const operationsOf = ({ history }: NodeState, id: string): readonly OperationRecord[] =>
  history.filter((one) => resourceIdOf(one.id) === id).flatMap(({ operations }) => operations);

/** The primitives that run where the clone does, such as its floating addresses. */
function followersOf({ configuration: { constraints, resources } }: Cib, clone: Clone): readonly string[] {
  const dependents = constraints.flatMap((one) =>
    one.kind === 'colocation' && one.primary === clone.id ? (one.dependent ?? []) : [],
  );
  const followers = resources.filter(
    (one) => dependents.includes(one.id) || allPrimitives([one]).some(({ id }) => dependents.includes(id)),
  );
  return allPrimitives(followers).map(({ id }) => id);
}

/** The resource's clone, unless its instances differ, so that the check of one says nothing about another. */
export function identicalClone({ configuration }: Cib, resource: string): Clone | undefined {
  const id = resourceIdOf(resource);
  const clone = configuration.resources.find(
    (one): one is Clone => one.kind === 'clone' && allPrimitives([one]).some((member) => member.id === id),
  );
  const meta = unconditionalValues(clone?.meta ?? []);
  return metaAttribute(meta, 'promotable') || metaAttribute(meta, 'globally-unique') ? undefined : clone;
}

/** Whether the instance on `self` is left running although its tolerance has passed. `now` is the wall clock. */
export function isFailureShared(cib: Cib, self: string, own: FailingInstance, now: number): boolean {
  const id = resourceIdOf(own.resource);
  const clone = identicalClone(cib, id);
  if (clone === undefined) return false;
  const followers = followersOf(cib, clone);
  const instances = cib.status.nodes
    .filter(({ inCluster }) => inCluster === 'true')
    .map((state) => ({
      node: state.name ?? state.id,
      hasClients: followers.some((one) => isActive({ operations: operationsOf(state, one) })),
      evidence: state.name === self ? 'failing' : evidenceOf(operationsOf(state, id), own, now / 1000),
    }));
  if (instances.some(({ evidence }) => evidence === 'passing')) return false;
  if (instances.some(({ evidence }) => evidence === 'tried')) return true;
  const [first] = instances
    .filter(({ evidence }) => evidence === 'failing')
    .toSorted((a, b) => Number(a.hasClients) - Number(b.hasClients) || (a.node < b.node ? -1 : 1));
  return first !== undefined && first.node !== self;
}

/**
 * Begins restarts and relocations, which the cluster then finishes (`pending-operations.ts` in `cib`). What they add
 * also expires, so that no service stays stopped in a partition that has no quorum and cannot remove it.
 */
import {
  type AttributeSet,
  callOf,
  type Cib,
  formatRestartRequest,
  INFINITY,
  type OperationRecord,
  pendingCallOf,
  relocateId,
  resourceIdOf,
  restartId,
  type RestartRequest,
  restartRequestName,
  temporaryRuleId,
} from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import type { Draft } from '../draft/draft.ts';
import { type Item, isResource } from '../model/items.ts';
import { readValue, setsOf, withSets } from '../model/values.ts';
import { findResource, namesWithin, rowsNamed, untagged } from './find.ts';
import type { OperationFacts } from './operation.ts';
import { beforeTime, restartBan } from './placement.ts';

/** The time that the stop phase of a restart, or a relocation, may take unless the operator allows more. */
export const operationTimeoutMs = 600_000;

type Status = Cib['status'];
type Facts = Pick<OperationFacts, 'now' | 'timeoutMs' | 'impairedStandbys'>;

const expiryOf = ({ now, timeoutMs = 0 }: Facts): number => now + Math.max(timeoutMs, operationTimeoutMs);

interface RestartFacts extends Facts, Pick<OperationFacts, 'resources' | 'unavailableNodes' | 'hotStandbys'> {
  /** Needed for a rolling restart. */
  readonly status?: Status;
  readonly isForced?: boolean;
}

export const cannotStartAgain = (id: string, needed: readonly string[]): SystoleError =>
  new SystoleError(
    'refused',
    `${id} cannot be restarted, because it could not start again while ${needed.join(' or ')} is down; start ${needed.join(' and ')} first`,
  );

/** @throws SystoleError `refused` if the resource belongs to a hot standby that needs a service which is down. */
function needStartable(draft: Draft, id: string, { impairedStandbys = [] }: Facts): void {
  for (const { resource, waitsFor } of impairedStandbys)
    if (waitsFor.length > 0 && draft.find(resource) !== undefined && namesWithin(draft, [resource]).includes(id))
      throw cannotStartAgain(id, waitsFor);
}

/** Stops the resources on all nodes. They start again when all of them have stopped. A hot standby rolls instead. */
export function restartResources(draft: Draft, given: readonly string[], facts: RestartFacts): void {
  const ids = untagged(draft, given);
  const [first = ''] = ids;
  for (const id of ids) {
    if (readValue(findResource(draft, id), 'meta', 'target-role')?.toLowerCase() === 'stopped')
      throw new SystoleError('refused', `${id} is stopped; start it with: systole resource start ${id}`);
  }
  if (!ids.some((id) => rowsNamed(facts.resources, id).some(({ nodes }) => nodes.length > 0)))
    throw new SystoleError('refused', `${given.join(', ')} is not running; to find out why: systole explain ${first}`);
  for (const id of ids) needStartable(draft, id, facts);
  const stopping = ids.filter((id) => !rollsInstead(draft, id, facts));
  const [batch = ''] = stopping;
  for (const id of namesWithin(draft, stopping)) {
    const item = findResource(draft, id);
    if (stopping.includes(id) || mayOverride(item, 'target-role'))
      override(draft, item, expiring(restartId(id), batch, 'target-role', 'Stopped', expiryOf(facts)));
  }
}

/**
 * Returns false unless the resource is, or is part of, a clone that rolls. A single available instance restarts in place,
 * unless others have failed: they are tried first, because it would most likely fail in the same way.
 */
function rollsInstead(draft: Draft, id: string, facts: RestartFacts): boolean {
  const { status, resources, unavailableNodes = [], hotStandbys = [], isForced } = facts;
  const clone = hotStandbys.find((one) => namesWithin(draft, [one]).includes(id));
  if (status === undefined || clone === undefined) return false;
  const failures = recordsOf(status, namesWithin(draft, [clone])).filter(({ record }) => isFailure(record));
  const running = rowsNamed(resources, id).flatMap(({ nodes }) => nodes);
  const nodes = new Set([...running, ...failures.map(({ node }) => node)]);
  if (nodes.difference(new Set(unavailableNodes)).size < 2) return false;
  requestRoll(draft, id, { calls: callsOf(status, namesWithin(draft, [id])), isForced }, facts);
  return true;
}

/** Asks the policy engine for a rolling restart of a hot standby, or of a part of one. Repeating a request restarts nothing twice. */
export function requestRoll(draft: Draft, id: string, request: RestartRequest, facts: Facts): void {
  const value = formatRestartRequest(request);
  for (const item of namesWithin(draft, [id]).map((name) => findResource(draft, name)))
    if (item.kind === 'primitive')
      override(draft, item, expiring(restartId(item.id), id, restartRequestName, value, expiryOf(facts)));
}

/** The starts and failures of these primitives so far. */
export function callsOf(status: Status, ids: readonly string[]): readonly string[] {
  const calls = recordsOf(status, ids)
    .filter(({ record }) => record.intervalMs === 0 || isFailure(record))
    .flatMap(({ node, record }) => {
      if (record.callId >= 0) return callOf(node, record);
      return record.operation === 'start' ? pendingCallOf(node, record) : [];
    });
  return [...new Set(calls)];
}

const recordsOf = ({ nodes }: Status, ids: readonly string[]) =>
  nodes.flatMap(({ id: nodeId, name: node = nodeId, history }) =>
    history
      .filter((one) => ids.includes(resourceIdOf(one.id)))
      .flatMap(({ operations }) => operations.map((record) => ({ node, record }))),
  );

const isFailure = ({ id }: OperationRecord): boolean => id.endsWith('_last_failure_0');

/** Stops the instance of a clone or bundle on one node or, with the role `Promoted`, only demotes it. */
export function restartInstance(
  draft: Draft,
  id: string,
  node: string,
  role: 'Started' | 'Promoted',
  facts: Facts,
): void {
  needStartable(draft, id, facts);
  const value = restartBan(findResource(draft, id), node, { role, until: expiryOf(facts) });
  draft.update({ kind: 'constraint', id: value.id, value });
}

/** Ends the stop phase of any restart of these resources. */
export function endRestarts(draft: Draft, ids: readonly string[]): void {
  for (const id of namesWithin(draft, ids)) {
    const item = findResource(draft, id);
    const sets = setsOf(item, 'meta').filter((set) => set.id !== restartId(id));
    if (sets.length < setsOf(item, 'meta').length) draft.update(withSets(item, 'meta', sets));
  }
}

/** The primitives among `ids` that were running before a restart, and have not been stopped or started since. */
export function notRestarted(
  before: Status,
  after: Status,
  ids: readonly string[],
): readonly { readonly id: string; readonly node: string }[] {
  const running = ({ nodes }: Status) =>
    nodes.flatMap(({ id: nodeId, name: node = nodeId, history }) =>
      history.flatMap(({ id, operations }) => {
        const once = ids.includes(resourceIdOf(id))
          ? operations.filter(({ intervalMs, operation }) => intervalMs === 0 && operation !== 'notify')
          : [];
        const last = once.toSorted((a, b) => a.callId - b.callId).at(-1);
        // A probe returns 8 for the promoted role.
        const isRunning = last !== undefined && last.operation !== 'stop' && [0, 8].includes(last.exitCode);
        return isRunning ? [{ id, node, key: `${node} ${id} ${last.callId} ${last.transitionKey}` }] : [];
      }),
    );
  const earlier = new Set(running(before).map(({ key }) => key));
  return running(after).filter(({ key }) => earlier.has(key));
}

/** Suspends all stickiness, so that resources move to their preferred nodes. */
export function relocateResources(draft: Draft, facts: Facts): void {
  const unsticky = (id: string): AttributeSet => expiring(id, 'all', 'resource-stickiness', '0', expiryOf(facts));
  for (const item of draft.items.filter(isResource))
    if (mayOverride(item, 'resource-stickiness')) override(draft, item, unsticky(relocateId(item.id)));
  // Clones are sticky by default, so this is needed even if no default is configured.
  draft.update({ kind: 'resourceDefaults', id: relocateId(), value: unsticky(relocateId()), hasId: true });
}

/** Whether a resource may have a value of its own, which takes precedence over one that it would inherit. */
const mayOverride = (item: Item, name: string): boolean =>
  (item.kind === 'primitive' && item.value.template !== undefined) ||
  setsOf(item, 'meta').some(
    ({ idRef, pairs }) => idRef !== undefined || pairs.some((pair) => (pair.name ?? name) === name),
  );

function override(draft: Draft, item: Item, set: AttributeSet): void {
  draft.update(withSets(item, 'meta', [set, ...setsOf(item, 'meta').filter(({ id }) => id !== set.id)]));
}

const expiring = (id: string, batch: string, name: string, value: string, until: number): AttributeSet => ({
  id,
  score: INFINITY,
  rule: { id: temporaryRuleId(id, batch), booleanOp: 'and', expressions: [beforeTime(`${id}-until`, until)] },
  pairs: [{ id: `${id}-${name}`, name, value }],
});

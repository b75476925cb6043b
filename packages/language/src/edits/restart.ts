/**
 * Begins restarts and relocations, which the cluster then finishes (`pending-operations.ts` in `cib`). What they add
 * also expires, because a partition without quorum cannot remove it.
 */
import {
  type AttributeSet,
  callOf,
  type Cib,
  commandFor,
  configuredNames,
  formatRestartRequest,
  INFINITY,
  type OperationRecord,
  parseBoolean,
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
import { beforeTime } from './placement.ts';

/** The time that a restart or a relocation may take unless the operator allows more. */
export const operationTimeoutMs = 600_000;

type Status = Cib['status'];
type Facts = Pick<OperationFacts, 'now' | 'timeoutMs' | 'impairedStandbys'>;

const expiryOf = ({ now, timeoutMs = 0 }: Facts): number => now + Math.max(timeoutMs, operationTimeoutMs);

interface RestartFacts extends Facts, Pick<OperationFacts, 'resources' | 'unavailableNodes'> {
  readonly status: Status;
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

/**
 * Asks the policy engine to restart the resources or, with `node`, their instances there. It restarts a plain clone one node at a time,
 * and anything else in place.
 */
export function restartResources(draft: Draft, given: readonly string[], facts: RestartFacts, node?: string): void {
  const ids = untagged(draft, given);
  const [first = ''] = ids;
  for (const id of ids) {
    if (readValue(findResource(draft, id), 'meta', 'target-role')?.toLowerCase() === 'stopped')
      throw new SystoleError(
        'refused',
        `${id} is stopped; start it with: ${commandFor(configuredNames(draft.finish()), 'start', id)}`,
      );
  }
  if (!ids.some((id) => rowsNamed(facts.resources, id).some(({ nodes }) => nodes.length > 0)))
    throw new SystoleError('refused', `${given.join(', ')} is not running; to find out why: systole explain ${first}`);
  for (const id of ids) needStartable(draft, id, facts);
  for (const id of ids) requestRestart(draft, [id], requestFor(draft, id, facts, node), facts);
}

/**
 * The failed instances of a plain clone are tried first, because the others would most likely fail in the same way. Any other resource
 * keeps its failures, so that the restart does not make it fail back.
 */
function requestFor(draft: Draft, id: string, facts: RestartFacts, only: string | undefined): RestartRequest {
  const { status, unavailableNodes = [], isForced } = facts;
  const top = outermost(draft, findResource(draft, id));
  const names = namesWithin(draft, [id]);
  // The containers, addresses and connections of a bundle are named after it.
  const isPart = (resource: string): boolean =>
    names.includes(resource) ||
    (top.id === id && top.kind === 'bundle' && resource.startsWith(`${id}-`) && !draft.find(resource));
  const records = recordsOf(status, isPart).filter(({ node }) => (only ?? node) === node);
  // A copy whose stop was refused is still running.
  const running = [
    ...rowsNamed(facts.resources, id).flatMap((row) => row.nodes),
    ...runningIn(status, isPart).map(({ node }) => node),
  ];
  const nodes = [...new Set(running)].filter((node) => (only ?? node) === node);
  if (top.kind !== 'clone' || parseBoolean(readValue(top, 'meta', 'promotable') ?? '') === true) {
    const starts = records.filter(
      ({ node, record }) =>
        record.callId < 0 ||
        (nodes.includes(node) && record.intervalMs === 0 && (!isFailure(record) || record.operation === 'stop')),
    );
    return { calls: callsIn(starts), nodes };
  }
  const siblings = namesWithin(draft, [top.id]);
  const failed = recordsOf(status, (one) => siblings.includes(one)).filter(({ record }) => isFailure(record));
  const available = new Set([...nodes, ...failed.map(({ node }) => node)]).difference(new Set(unavailableNodes));
  return { calls: callsIn(records), nodes, isForced, isSole: only !== undefined || available.size < 2 };
}

function outermost(draft: Draft, item: Item): Item {
  const outer = draft.containerOf(item.id);
  return outer === undefined ? item : outermost(draft, outer);
}

/** Repeating a request restarts nothing twice. */
export function requestRestart(draft: Draft, ids: readonly string[], request: RestartRequest, facts: Facts): void {
  const [value, [batch = '']] = [formatRestartRequest(request), ids];
  for (const item of namesWithin(draft, ids).map((name) => findResource(draft, name)))
    if (item.kind === 'primitive' || item.kind === 'bundle')
      override(draft, item, expiring(restartId(item.id), batch, restartRequestName, value, expiryOf(facts)));
}

/** The starts and failures of these primitives so far, on all nodes or on the given ones. */
export const callsOf = (status: Status, ids: readonly string[], nodes?: readonly string[]): readonly string[] =>
  callsIn(recordsOf(status, (id) => ids.includes(id)).filter(({ node }) => nodes?.includes(node) !== false));

function callsIn(records: ReturnType<typeof recordsOf>): readonly string[] {
  const calls = records
    .filter(({ record }) => record.intervalMs === 0 || isFailure(record))
    .flatMap(({ node, record }) => {
      if (record.callId >= 0) return callOf(node, record);
      return record.operation === 'start' ? pendingCallOf(node, record) : [];
    });
  return [...new Set(calls)];
}

const recordsOf = ({ nodes }: Status, isPart: (id: string) => boolean) =>
  nodes.flatMap(({ id: nodeId, name: node = nodeId, history }) =>
    history
      .filter((one) => isPart(resourceIdOf(one.id)))
      .flatMap(({ operations }) => operations.map((record) => ({ node, record }))),
  );

const isFailure = ({ id }: OperationRecord): boolean => id.endsWith('_last_failure_0');

/** Withdraws any request to restart these resources. */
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
  const isPart = (id: string): boolean => ids.includes(id);
  const earlier = new Set(runningIn(before, isPart).map(({ key }) => key));
  return runningIn(after, isPart).filter(({ key }) => earlier.has(key));
}

const runningIn = ({ nodes }: Status, isPart: (id: string) => boolean) =>
  nodes.flatMap(({ id: nodeId, name: node = nodeId, history }) =>
    history.flatMap(({ id, operations }) => {
      const once = isPart(resourceIdOf(id))
        ? operations.filter(({ intervalMs, operation }) => intervalMs === 0 && operation !== 'notify')
        : [];
      const last = once.toSorted((a, b) => a.callId - b.callId).at(-1);
      // A probe returns 8 for the promoted role.
      const isRunning = last !== undefined && last.operation !== 'stop' && [0, 8].includes(last.exitCode);
      return isRunning ? [{ id, node, key: `${node} ${id} ${last.callId} ${last.transitionKey}` }] : [];
    }),
  );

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

/**
 * Simulates the execution of a transition and returns the resulting status. Every action succeeds unless it is listed
 * in `failures`. After a failure, the failed action's successors are skipped, and of the other actions only
 * pseudo-actions and those with INFINITY priority run.
 */
import { type Cib, failCountName, INFINITY, lastFailureName, resourceIdOf } from '@systole/cib';
import type { Transition, TransitionAction } from '../graph/transition.ts';
import { StatusDraft } from './records.ts';

export interface ApplyOptions {
  /** The execution time, in seconds since the Unix epoch. */
  readonly at: number;
  /** Exit codes of the actions that should fail, by `RESOURCE_OPERATION_INTERVAL@NODE`. */
  readonly failures?: ReadonlyMap<string, number>;
}

export interface Applied {
  readonly cib: Cib;
  /** Indexes into `transition.actions`, in execution order. */
  readonly done: readonly number[];
  /** Indexes of the actions that failed as requested. */
  readonly failed: readonly number[];
}

export function applyTransition(cib: Cib, transition: Transition, options: ApplyOptions): Applied {
  const draft = new StatusDraft(cib);
  // The results must be newer than all existing records, even if a stored input is replayed with an earlier time.
  const at = Math.max(options.at, newestRecord(cib) + 1);
  const { actions, orderings, settings } = transition;
  const waitsFor = new Int32Array(actions.length);
  const next: number[][] = actions.map(() => []);
  for (const [first, then] of orderings) {
    next[first]?.push(then);
    waitsFor[then] = (waitsFor[then] ?? 0) + 1;
  }
  const done: number[] = [];
  const failed: number[] = [];
  const ready = [...actions.keys()].filter((index) => waitsFor[index] === 0);
  for (const index of ready) {
    const action = actions[index] as TransitionAction;
    if (failed.length > 0 && action.kind !== 'pseudo' && (action.priority ?? 0) < INFINITY) continue;
    const exitCode = failureOf(action, options.failures);
    carryOut(draft, action, exitCode, at, settings);
    done.push(index);
    if (exitCode !== undefined) {
      failed.push(index);
      continue;
    }
    for (const then of next[index] ?? []) {
      waitsFor[then] = (waitsFor[then] ?? 0) - 1;
      if (waitsFor[then] === 0) ready.push(then);
    }
  }
  return { cib: draft.finish(), done, failed };
}

const newestRecord = (cib: Cib): number => {
  let newest = 0;
  for (const state of cib.status.nodes) {
    for (const history of state.history) {
      for (const record of history.operations) newest = Math.max(newest, record.lastChange ?? 0);
    }
  }
  return newest;
};

/** The names that an action's resource can have in the history. */
const namesOf = (action: TransitionAction): readonly string[] => {
  const names = [action.instance, action.resource].filter((name) => name !== undefined);
  return [...new Set(names)];
};

function failureOf(action: TransitionAction, failures: ApplyOptions['failures']): number | undefined {
  if (failures === undefined || action.kind !== 'rsc') return undefined;
  for (const name of [...namesOf(action), ...namesOf(action).map(resourceIdOf)]) {
    const code = failures.get(`${name}_${action.operation}_${action.intervalMs ?? 0}@${action.node}`);
    if (code !== undefined) return code;
  }
  return undefined;
}

function carryOut(
  draft: StatusDraft,
  action: TransitionAction,
  exitCode: number | undefined,
  at: number,
  settings: Transition['settings'],
): void {
  const { node } = action;
  if (node === undefined) return;
  const nodeId = action.via === undefined ? (action.nodeId ?? node) : node;
  switch (action.kind) {
    case 'fence':
      if (action.isImplied === true || action.operation === 'on') return;
      draft.setMember(node, nodeId, false);
      draft.clearNode(node, nodeId);
      return;
    case 'rsc':
      if (action.operation === 'cancel') {
        for (const name of namesOf(action)) draft.removeOperation(node, name, 'monitor', action.intervalMs ?? 0);
      } else if (action.operation === 'delete') {
        for (const name of namesOf(action)) draft.removeHistory(node, name);
      } else if (action.operation !== 'notify') {
        recordResult(draft, action, node, nodeId, exitCode, at, settings);
      }
      return;
    case 'cluster':
      if (action.operation === 'lrm_delete') for (const name of namesOf(action)) draft.removeHistory(node, name);
      else if (action.operation === 'clear_failcount') clearFailCount(draft, action, node);
      return;
    case 'pseudo':
      return;
  }
}

function clearFailCount(draft: StatusDraft, action: TransitionAction, node: string): void {
  const names = new Set(namesOf(action).flatMap((name) => [name, resourceIdOf(name)]));
  draft.removeTransient(node, (attribute) => {
    const match = /^(?:fail-count|last-failure)-(.+)#.+_\d+$/.exec(attribute);
    return match !== null && (names.has(match[1] ?? '') || names.has(resourceIdOf(match[1] ?? '')));
  });
}

function recordResult(
  draft: StatusDraft,
  action: TransitionAction,
  node: string,
  nodeId: string,
  exitCode: number | undefined,
  at: number,
  settings: Transition['settings'],
): void {
  const expectedExitCode = action.expectedExitCode ?? 0;
  const [agentClass = '', ...rest] = (action.agent ?? '').split(':');
  const [provider, type] = rest.length > 1 ? rest : [undefined, rest[0]];
  const intervalMs = action.intervalMs ?? 0;
  // The history uses the name from the action's key.
  const inKey = action.key.replace(/_[a-z-]+(?:_[a-z]+)*_\d+$/, '');
  const known = namesOf(action);
  const preferred = known.find((name) => action.key.startsWith(`${name}_`)) ?? inKey;
  if (exitCode !== undefined) countFailure(draft, action, preferred, node, nodeId, exitCode, at, settings);
  draft.record({
    node,
    nodeId,
    names: [...known.filter((name) => name !== preferred), preferred],
    agent: {
      class: agentClass,
      ...(provider === undefined ? {} : { provider }),
      ...(type === undefined ? {} : { type }),
    },
    operation: action.operation,
    intervalMs,
    exitCode: exitCode ?? expectedExitCode,
    expectedExitCode,
    at,
    parameters: action.parameters,
    ...(action.timeoutMs === undefined ? {} : { timeoutMs: action.timeoutMs }),
    ...(action.source === undefined || action.target === undefined
      ? {}
      : { migration: { source: action.source, target: action.target } }),
  });
}

function countFailure(
  draft: StatusDraft,
  action: TransitionAction,
  resource: string,
  node: string,
  nodeId: string,
  exitCode: number,
  at: number,
  settings: Transition['settings'],
): void {
  const intervalMs = action.intervalMs ?? 0;
  if (exitCode === 0 || (exitCode === 7 && intervalMs === 0)) return;
  const offset =
    action.operation === 'start'
      ? settings.failedStartOffset
      : action.operation === 'stop'
        ? settings.failedStopOffset
        : 1;
  const before = Number(draft.transient(node, failCountName(resource, action.operation, intervalMs)) ?? 0);
  const count = offset >= INFINITY ? 'INFINITY' : String((Number.isNaN(before) ? 0 : before) + 1);
  draft.setTransient(node, nodeId, {
    [failCountName(resource, action.operation, intervalMs)]: count,
    [lastFailureName(resource, action.operation, intervalMs)]: String(at),
  });
}

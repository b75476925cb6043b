/** Executes a transition on paper: records the result of each action in a copy of the CIB. */
import { type Cib, INFINITY, operationDigest, standbyRevisionMeta, standbyRevisionName } from '@systole/cib';
import { defined } from '@systole/kernel';
import type { Transition, TransitionAction, TransitionSettings } from '../graph/transition.ts';
import { type SimulatedResult, StatusDraft } from './status-draft.ts';

export interface Applied {
  readonly cib: Cib;
  /** Indexes of the actions that were executed, in that order, and of those among them that failed. */
  readonly done: readonly number[];
  readonly failed: readonly number[];
}

interface ApplyOptions {
  /** Seconds since the Unix epoch. */
  readonly at: number;
  /** Exit codes of the actions that should fail, by `RESOURCE_OPERATION_INTERVAL@NODE`. */
  readonly failures?: ReadonlyMap<string, number>;
}

export function applyTransition(
  cib: Cib,
  { actions, orderings, settings }: Transition,
  { at, failures }: ApplyOptions,
): Applied {
  const draft = new StatusDraft(cib, at);
  const outgoing = Map.groupBy(orderings, ([first]) => first);
  const waits = actions.map(() => 0);
  for (const [, then] of orderings) waits[then] = (waits[then] ?? 0) + 1;
  const ready = [...actions.keys()].filter((index) => waits[index] === 0);
  const done: number[] = [];
  const failed: number[] = [];
  for (const index of ready) {
    const action = actions[index];
    // A failure aborts the transition, after which only notifications about finished operations are sent.
    if (action === undefined || (failed.length > 0 && (action.priority ?? 0) < INFINITY)) continue;
    const exitCode = failures?.get(`${action.key}@${action.node}`);
    applyAction(draft, action, settings, exitCode);
    done.push(index);
    if (exitCode !== undefined && exitCode !== (action.expectedExitCode ?? 0)) {
      failed.push(index);
      continue;
    }
    for (const [, then] of outgoing.get(index) ?? []) {
      waits[then] = (waits[then] ?? 0) - 1;
      if (waits[then] === 0) ready.push(then);
    }
  }
  return { cib: draft.cib, done, failed };
}

function applyAction(
  draft: StatusDraft,
  action: TransitionAction,
  settings: TransitionSettings,
  exitCode: number | undefined,
): void {
  const { kind, operation, instance } = action;
  if (action.node === undefined || action.isImplied === true) return;
  const node = { id: action.nodeId ?? action.node, name: action.node };
  if (kind === 'fence' && operation !== 'on') draft.setMembership(node, 'down');
  if (action.resource === undefined || operation === 'notify') return;
  // Old histories name the instances of anonymous clones with their numbers.
  const resource =
    instance !== undefined && !draft.has(node, action.resource) && draft.has(node, instance)
      ? instance
      : action.resource;
  if (operation === 'cancel')
    draft.forgetRecord(node, resource, `${resource}_${action.meta['operation']}_${action.intervalMs}`);
  else if (operation === 'delete') draft.forgetResource(node, resource);
  else if (operation === 'clear_failcount') draft.clearFailures(node, resource, action.meta['moved_at']);
  else draft.record(node, { ...successOf(action, settings), resource, ...defined({ exitCode }) });
  if (operation === 'migrate_from' || operation === 'stop') draft.closeMigrations(node, resource);
}

function successOf(action: TransitionAction, settings: TransitionSettings): Omit<SimulatedResult, 'resource'> {
  const { operation, intervalMs = 0, timeoutMs = 0, expectedExitCode = 0 } = action;
  const [standard, ...rest] = action.agent?.split(':') ?? [];
  const provider = standard === 'ocf' && rest.length > 1 ? rest.shift() : undefined;
  const digest = operationDigest(
    { ...action.parameters, ...action.resourceParameters },
    intervalMs > 0 ? { timeoutMs } : undefined,
  );
  const revision = action.meta[standbyRevisionMeta];
  return {
    agent: defined({ class: standard, provider, type: rest.join(':') }),
    operation: operation === 'reload-agent' ? 'start' : operation,
    intervalMs,
    exitCode: expectedExitCode,
    expectedExitCode,
    penalty: operation === 'stop' ? settings.failedStopOffset : operation === 'start' ? settings.failedStartOffset : 1,
    details: {
      digest,
      ...defined({ migrateSource: action.source, migrateTarget: action.target }),
      ...(revision !== undefined && { other: { [standbyRevisionName]: revision } }),
    },
  };
}

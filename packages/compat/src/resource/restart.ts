/** `crm_resource --wait` and `--restart`. */
import type { Cib } from '@systole/cib';
import { affectedBy } from '@systole/diagnostics/decision/remaining-actions';
import { stallsOfRestart } from '@systole/diagnostics/decision/stalled-restart';
import { unreachableSince } from '@systole/diagnostics/outcome/unreachable-instances';
import { checkNeededServices } from '@systole/diagnostics/questions/blocked-restart';
import { factsOf } from '@systole/language/edits/operation';
import { notRestarted, restartResources } from '@systole/language/edits/restart';
import { type ClusterState, primitivesOf, reportRolls, startBlockers, topOf } from '@systole/pe';
import { changeDraft } from '../call/change.ts';
import { type CommandOutput, exitCodes, failure, needsCluster, success } from '../call/command-context.ts';
import { activeNodesOf, type CallAbout, changeOptions, type ResourceCall, timeoutOf } from './call.ts';

/** Pacemaker's default for `--wait`. */
const defaultTimeoutMs = 3_600_000;

const stillBusy = (timeoutMs: number): CommandOutput =>
  failure(exitCodes.timeout, `the cluster still has pending actions after ${timeoutMs / 1000} s; see systole status`);

/** With `id`, only the instances that restart with that resource count. */
function unreachableTexts({ context }: ResourceCall, before: Cib, id?: string): readonly string[] {
  if (context.cib === before) return [];
  return unreachableSince(before, context.status())
    .filter(
      ({ resource }) => id === undefined || affectedBy(before.configuration, [id])({ operation: 'restart', resource }),
    )
    .map(({ text }) => `the restart has finished, but ${text}`);
}

/**
 * Fails if a rolling restart stalls during the wait, or leaves its last instance unreachable. Scripts also use this to wait for an idle cluster before they repair something,
 * so one that had stalled before, or that is only paused, is a warning.
 */
export async function wait(call: ResourceCall): Promise<CommandOutput> {
  const { context } = call;
  const timeoutMs = timeoutOf(call) ?? defaultTimeoutMs;
  if (typeof timeoutMs !== 'number') return timeoutMs;
  const before = context.cib;
  const running = reportRolls(context.clusterState()).flatMap(({ resource, state }) =>
    state === 'running' ? resource : [],
  );
  if (!(await context.untilIdle(timeoutMs))) return stillBusy(timeoutMs);
  const unfinished = reportRolls(context.clusterState());
  const hasStalled = unfinished.some(({ resource, state }) => state === 'stalled' && running.includes(resource));
  const texts = unfinished.map(
    ({ resource, outdated, stall }) =>
      `the rolling restart of ${resource} has not reached ${outdated.join(', ')}${stall === undefined ? '' : `, because ${stall.text}`}; see systole status`,
  );
  const errors = hasStalled ? texts : unreachableTexts(call, before);
  return errors.length > 0
    ? failure(exitCodes.error, ...errors)
    : { ...success(), errors: texts.map((text) => `warning: ${text}`) };
}

/** With `--node`, restarts only the instance of a clone or bundle on that node. The cluster continues after a timeout. */
export async function restart(call: CallAbout): Promise<CommandOutput> {
  const { context, resource, node } = call;
  const given = timeoutOf(call);
  if (typeof given === 'object') return given;
  const timeoutMs = given ?? defaultTimeoutMs;
  const top = topOf(resource, true);
  const id = top.kind === 'bundle' ? top.configId : resource.configId;
  const nodesIn = ({ instancesByConfigId }: ClusterState): readonly string[] =>
    (instancesByConfigId.get(id) ?? [])
      .flatMap(activeNodesOf)
      .map(({ name }) => name)
      .filter((name) => node === undefined || name === node.name);
  const where = node === undefined ? '' : ` on ${node.name}`;
  if (nodesIn(call.state).length === 0)
    return failure(exitCodes.noSuch, `${id} is not running${where}, so it cannot be restarted`);
  const isOneInstance = node !== undefined && (top.kind === 'clone' || top.kind === 'bundle');
  if (context.saveFile !== undefined) return needsCluster;

  // A needed service that is failing over is running again when the cluster is idle.
  if (startBlockers(call.state, id).length > 0 && !(await context.untilIdle(timeoutMs))) return stillBusy(timeoutMs);
  const before = context.cib;
  const { status } = before;
  const isForced = call.args.has('force');
  const facts = { ...factsOf(context.status(), context.wall), timeoutMs: given, status, isForced };
  let warnings: readonly string[] = [];
  let requested = context.cib.configuration;
  const begun = await changeDraft(context, changeOptions(call, `restart ${id}${where}`), (draft) => {
    warnings = checkNeededServices(context.clusterState(), [id], isForced);
    restartResources(draft, [isOneInstance ? top.configId : id], facts, isOneInstance ? node.name : undefined);
    requested = draft.finish();
    return success();
  });
  if (begun.code !== exitCodes.ok) return begun;
  if (!(await context.untilIdle(timeoutMs, id))) return stillBusy(timeoutMs);
  const names = (call.state.instancesByConfigId.get(id) ?? []).flatMap(primitivesOf).map(({ configId }) => configId);
  const remaining = notRestarted(status, context.cib.status, names).filter(
    (one) => one.node === (node?.name ?? one.node),
  );
  if (remaining[0] !== undefined) {
    const [stall] = stallsOfRestart(requested, context.cib, { now: context.wall, timeZone: context.timeZone });
    const cause = stall === undefined ? `; see systole explain ${id}` : `, because ${stall}`;
    return failure(exitCodes.error, `${id} is still running on ${remaining[0].node}${cause}`);
  }
  if (nodesIn(context.clusterState()).length === 0)
    return failure(
      exitCodes.error,
      ...warnings,
      `${id} was stopped, but is not running${where} again; see systole explain ${id}`,
    );
  const unreachable = unreachableTexts(call, before, id);
  if (unreachable.length === 0) return success();
  return isForced
    ? { ...success(), errors: unreachable.map((text) => `warning: ${text}`) }
    : failure(exitCodes.error, ...unreachable);
}

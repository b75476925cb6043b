/** `crm_resource --wait` and `--restart`. */
import { beginRestart, beginRestartOn, type EndRestart } from '@systole/language/edits/restart';
import { type ClusterState, topOf } from '@systole/pe';
import { changeDraft } from '../call/change.ts';
import { type CommandOutput, exitCodes, failure, needsCluster, success } from '../call/command-context.ts';
import { activeNodesOf, type CallAbout, changeOptions, type ResourceCall, timeoutOf } from './call.ts';
import { placementOf } from './placement.ts';

/** Pacemaker's default for `--wait`. */
const defaultTimeoutMs = 3_600_000;

const stillBusy = (timeoutMs: number): CommandOutput =>
  failure(exitCodes.timeout, `the cluster still has pending actions after ${timeoutMs / 1000} s; see systole status`);

export async function wait(call: ResourceCall): Promise<CommandOutput> {
  const timeoutMs = timeoutOf(call) ?? defaultTimeoutMs;
  if (typeof timeoutMs !== 'number') return timeoutMs;
  return (await call.context.untilIdle(timeoutMs)) ? success() : stillBusy(timeoutMs);
}

/** With `--node`, restarts only the instance of a clone or bundle on that node. The stop is undone even if it times out. */
export async function restart(call: CallAbout): Promise<CommandOutput> {
  const { context, resource, node } = call;
  const timeoutMs = timeoutOf(call) ?? defaultTimeoutMs;
  if (typeof timeoutMs !== 'number') return timeoutMs;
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
  const placement = isOneInstance ? placementOf(call) : {};
  if ('code' in placement) return placement;
  if (context.saveFile !== undefined) return needsCluster;

  let endRestart: EndRestart | undefined;
  const stopping = await changeDraft(context, changeOptions(call, `restart ${id}${where} (stop)`), (draft) => {
    // The ban expires, so that the instance comes back even if this node is lost in the meantime.
    const until = placement.until ?? context.wall + timeoutMs;
    endRestart = isOneInstance
      ? beginRestartOn(draft, top.configId, { ...placement, until, node: node.name })
      : beginRestart(draft, [id]);
    return success();
  });
  if (stopping.code !== exitCodes.ok) return stopping;
  const isIdle = await context.untilIdle(timeoutMs);
  const remaining = nodesIn(context.clusterState());
  const starting = await changeDraft(context, changeOptions(call, `restart ${id}${where} (start)`), (draft) => {
    endRestart?.(draft);
    return success();
  });
  if (starting.code !== exitCodes.ok) return starting;
  // A ban of the promoted role only demotes the instance.
  if (remaining.length > 0 && placement.role !== 'Promoted') {
    if (!isIdle) return failure(exitCodes.timeout, `${id} did not stop within ${timeoutMs / 1000} s`);
    return failure(exitCodes.error, `${id} is still running on ${remaining.join(', ')}; see systole explain ${id}`);
  }
  if (!(await context.untilIdle(timeoutMs))) return stillBusy(timeoutMs);
  if (nodesIn(context.clusterState()).length > 0) return success();
  return failure(exitCodes.error, `${id} was stopped, but is not running${where} again; see systole explain ${id}`);
}

/** Runs the procedure of `service deploy`, and explains the state in which a failed release has left the service. */
import type { ServiceParts } from '@systole/cib';
import { defined, indented, sh, SystoleError } from '@systole/kernel';
import type { DrivenClaim, Failure } from '@systole/procedures/driven-record';
import { call } from '@systole/procedures/host';
import { stateOf } from '@systole/procedures/services';
import { serviceNamed } from '../parts.ts';
import type { Answer } from '../planning/plan.ts';
import { summaryOf } from '../state/summary.ts';
import { startedSince } from '../steps/copies.ts';
import { type Execution, host } from './host.ts';
import { logOf } from './logs.ts';
import { observe, type Seen } from './observe.ts';
import { type Session, watch } from './watch.ts';

export function* deploy(claim: DrivenClaim, session: Session): Execution<Answer> {
  const { command, before } = session;
  const [{ name }, node] = [command, command.verb === 'deploy' ? command.node : undefined];
  const service = serviceNamed(before.cib.configuration, name);
  const result = yield* watch(claim, session, { describe: (step, hasFailed) => (hasFailed ? undefined : `${step} …`) });
  const { rollback, memory, warnings = [] } = result;
  const restarted = Object.keys(memory?.roll?.restarted ?? {});
  for (const text of warnings) yield* call('remark', `warning: ${text}`);
  if (rollback !== undefined)
    throw explained(yield* observe(), service, rollback, logOf(result), restarted, [
      command.verb,
      memory?.roll?.request?.starts,
    ]);
  yield* host('needFulfilled', service.ids, before);
  const { status, present } = yield* observe();
  const skipped = status.nodes.filter((one) => (node ?? one.name) === one.name && !restarted.includes(one.name));
  if (command.verb === 'deploy' && service.isCloned && skipped.length > 0)
    yield* call(
      'remark',
      `${name} was not running on ${skipped.map((one) => one.name).join(', ')}; it will start there with the release that is installed then`,
    );
  return {
    facts: { ...summaryOf(service, status, present.now), restarted },
    text:
      restarted.length === 0 ? 'nothing to restart' : `${name} was restarted on ${restarted.toSorted().join(', ')}.`,
  };
}

function explained(
  { cib, status: report, present }: Seen,
  service: ServiceParts,
  { cause, code = 'failed', node: failedNode }: Failure,
  log: string,
  restarted: readonly string[],
  [verb, earlierStarts]: readonly [string, readonly string[] | undefined],
): SystoleError {
  const { name } = service;
  const { nodes, activeNode, addresses } = summaryOf(service, report, present.now);
  // The policy engine may have restarted instances that the procedure has not verified yet.
  const started = earlierStarts === undefined ? [] : startedSince(stateOf(cib, present), service, earlierStarts);
  const [failed, running] =
    verb === 'deploy'
      ? ['failed with the new release', 'runs the new release']
      : ['failed after its restart', 'was restarted'];
  const states = report.nodes.flatMap(({ name: node, state, standby }) => {
    const address = node === activeNode && addresses.length > 0 ? `, and has ${addresses.join(', ')}` : '';
    if (node === failedNode) return { node, state: 'failed', text: `${failed}${address}` };
    if (restarted.includes(node)) return { node, state: 'restarted', text: `${running}${address}` };
    if (started.includes(node) && nodes.includes(node))
      return { node, state: 'running', text: `${running}, not verified${address}` };
    if (!service.isCloned && !nodes.includes(node)) return [];
    if (nodes.includes(node))
      return { node, state: 'running', text: `is running${service.isCloned ? ', not restarted' : ''}${address}` };
    if (state !== 'online') return { node, state: 'stopped', text: 'is offline' };
    return { node, state: 'stopped', text: standby === true ? 'is in standby' : 'is stopped, or still starting' };
  });
  const again = sh`systole service ${verb} ${name}`;
  const meanwhile =
    nodes.length > 0
      ? `It is currently running on ${nodes.join(', ')} with the failed release.`
      : 'Meanwhile, the cluster keeps trying to start it.';
  const advice =
    failedNode === undefined || verb !== 'deploy'
      ? `To ${code === 'refused' || verb !== 'deploy' ? 'try again' : 'continue'}, run: ${again}`
      : `Install a fixed release, or the previous one, on all nodes, and run: ${again}\n` +
        (service.isCloned
          ? 'Do that soon: an instance that restarts for another reason would also load the failed release.'
          : meanwhile);
  return new SystoleError(
    code,
    `${cause}${log}\nState of ${name}:${indented(states.map(({ node, text }) => `${node} ${text}`))}\n${advice}`,
    {
      details: {
        ...defined({ node: failedNode }),
        restarted,
        nodes: states.map(({ node, state }) => ({ node, state })),
      },
    },
  );
}

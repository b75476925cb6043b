/**
 * `systole explain`: explains a resource's placement or a node's role, for the live cluster, a file or a past
 * transition.
 */
import type { InstanceAnswer } from '@systole/api';
import { type Decision, schedule } from '@systole/pe';
import { noSuch } from '@systole/language/text/suggest';
import { explainResource, renderExplanation } from '@systole/diagnostics/decision/explain';
import { explainNode } from '@systole/diagnostics/decision/explain-node';
import { lockWaits } from '@systole/diagnostics/findings/lock-waits';
import { configuredNames, policyInput, traitsOf } from '@systole/cib';
import { table } from '../render/table.ts';
import { timeArgument } from '../shell/arguments.ts';
import { liveCib } from '../shell/change.ts';
import { readCommandOptions } from '../shell/command-options.ts';
import type { Context } from '../shell/context.ts';
import type { StoredDecision } from '../shell/stored-decision.ts';
import { UsageError } from '../shell/failure.ts';
import { clusterTimeZone } from '../host/time-zone.ts';
import { decidedFrom, inputFile } from './history/policy-inputs.ts';
import { explainOptions } from '../options/root.ts';

export async function explain(context: Context, args: readonly string[]): Promise<void> {
  const { values, positionals } = readCommandOptions(args, explainOptions, { allowPositionals: true });
  const [name, second, extra] = positionals;
  if (name === undefined) throw new UsageError('explain: missing argument RESOURCE or NODE');
  if (extra !== undefined) throw new UsageError(`explain: unexpected argument "${extra}"`);
  const only = values.node ?? second;
  const at = values.at === undefined ? undefined : timeArgument(values.at);
  const { cib, at: then, timeZone, mayBeMasked } = await readInput(context, values);
  const decision = schedule(policyInput(cib, 'recorded'), { now: at ?? then, timeZone, mayBeMasked });
  const nodes = decision.clusterState.nodes.map((each) => each.name);
  if (only !== undefined && !nodes.includes(only)) throw noSuch('node', only, nodes);
  const answers = await withLockWaits(context, values, decision, explainResource(decision, name));
  if (answers.length > 0) {
    context.answer(answers, () => renderExplanation(answers, only, configuredNames(cib.configuration)));
    return;
  }
  if (!nodes.includes(name)) {
    const names = [...decision.clusterState.instances.map((instance) => instance.configId), ...nodes];
    throw noSuch('service, resource or node named', name, names);
  }
  const answer = explainNode(decision, name);
  context.answer(answer, () =>
    [
      `${name} is ${answer.state.join(', ')}`,
      ...answer.deeds.map((action) => `  > ${action}`),
      table(answer.resources, '  '),
    ].join('\n'),
  );
}

/**
 * Adds DLM lock waits as obstacles. They can block a resource regardless of the policy engine's decision, and only the
 * live cluster reports them.
 */
async function withLockWaits(
  context: Context,
  { xml, transition, at }: Readonly<Record<string, string | undefined>>,
  { clusterState }: Decision,
  answers: readonly InstanceAnswer[],
): Promise<readonly InstanceAnswer[]> {
  const locking = new Set(
    clusterState.instances.flatMap((one) =>
      one.kind === 'primitive' && traitsOf(one.agent).locks !== undefined ? [one.id] : [],
    ),
  );
  const isLive = xml === undefined && transition === undefined && at === undefined;
  if (!isLive || !answers.some(({ resource }) => locking.has(resource))) return answers;
  const waits = lockWaits(await context.client.status()).map(({ text }) => text);
  return answers.map((answer) =>
    locking.has(answer.resource) ? { ...answer, obstacles: [...answer.obstacles, ...waits] } : answer,
  );
}

async function readInput(
  context: Context,
  { xml, transition }: { readonly xml?: string | undefined; readonly transition?: string | undefined },
): Promise<StoredDecision> {
  if (xml !== undefined && transition !== undefined) throw new UsageError('specify --xml or --transition, not both');
  if (xml !== undefined) return await inputFile(context, xml);
  if (transition !== undefined) return await decidedFrom(context, transition);
  const cib = await liveCib(context);
  return { cib, at: Date.now(), timeZone: clusterTimeZone(), mayBeMasked: false };
}

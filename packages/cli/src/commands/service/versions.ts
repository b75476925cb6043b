/** What the commands that bring a new version of a service's files or release have in common. */
import type { FilesToPublish, NewVersion, StatusReport } from '@systole/api';
import { attributesOn, type Cib, describeInterruptedOnce, interruptedOnceIn, nodeFacts, readFact } from '@systole/cib';
import { defined, indented, printable, SystoleError } from '@systole/kernel';
import type { Progress } from '@systole/procedures/driven-record';
import { refused } from '@systole/procedures/run';
import { rolloutClaim } from '@systole/services/keeper/plan-rollout';
import type { ServiceMemory } from '@systole/services/steps/memory';
import { namesOf, plannedNodes, plansOf, type RolloutPlan } from '@systole/services/steps/rollout-plan';
import { rolloutsOf } from '@systole/services/versions/rollouts';
import type { Context } from '../../shell/context.ts';
import { runService } from './procedure.ts';
import { announce, deployOutput, logOf } from './report.ts';

const listedChangesMax = 20;

/** Stores this node's files of the paths that are new as a version, unless this is a dry run. */
export function createFirstFiles(
  { client, options }: Context,
  name: string,
  files: FilesToPublish,
): Promise<NewVersion> {
  const { isDryRun, isForced } = options;
  return client.createVersion({ name, files: { ...files, ...(isForced && { replacesExisting: true }) }, isDryRun });
}

/** Does for a dry run what the procedure's first step would. @throws SystoleError `refused` */
export function needNoObjection(context: Context, created: NewVersion, planned: readonly string[]): void {
  for (const text of created.warnings) context.remark(`warning: ${text}`);
  const objection = created.objections?.find(({ node }) => planned.includes(node));
  if (objection !== undefined) throw refused(`on ${objection.node}, ${objection.text}`);
}

/** Completes a sentence about the first copy of a path. */
export const replacing = ({ options }: Context): string =>
  options.isForced
    ? ', replacing their files, of which they keep a copy'
    : ', unless that would replace files that are not from a package';

export const describeChanges = ({ changes }: NewVersion): string =>
  indented([
    ...changes.slice(0, listedChangesMax).map(({ path, change }) => `${change} ${printable(path)}`),
    ...(changes.length > listedChangesMax ? [`and ${changes.length - listedChangesMax} more`] : []),
  ]);

/** Says where the nodes have kept the files that this version, or its undo, has replaced. */
export async function savedCopies({ client }: Context, plan: RolloutPlan): Promise<readonly string[]> {
  const cib = await client.cib();
  return plansOf(plan).flatMap(({ service, version, planned }) =>
    planned.flatMap((node) => {
      const { saved } = readFact(attributesOn(cib, node), nodeFacts.versions, service)?.files ?? {};
      if (saved?.version !== version) return [];
      return `The ${saved.reason === 'rejected' ? 'rejected' : 'replaced'} files of ${node} are in ${saved.directory} on that node.`;
    }),
  );
}

/** Returns the nodes that have the version, in order. @throws SystoleError if it was rolled back. */
export async function runRollout(
  context: Context,
  plan: RolloutPlan,
  { node }: StatusReport,
  verb?: string,
): Promise<readonly string[]> {
  let last = '';
  // Prints the steps even without a terminal, so that the log of a pipeline or a hook shows them.
  const progress = (step: string): void => (step === last ? undefined : announce(context, `${(last = step)} …`));
  const since = Date.now();
  const result = await runService(context, rolloutClaim(plan, node, verb), { progress });
  const copies = await savedCopies(context, plan);
  if (result.rollback !== undefined) {
    const lost = (await context.client.status()).nodes.filter(
      ({ name, state }) => name === result.memory?.turn && state !== 'online',
    );
    const remarks = [
      ...copies,
      ...lost.map(({ name }) => `${name} undoes its part when it returns.`),
      ...aboutOnce(result, await context.client.cib(), plan),
    ];
    const failedOn = result.rollback.node;
    const outputs = await Promise.all(
      plansOf(plan).map(({ service }) => deployOutput(context, service, failedOn, since)),
    );
    throw failureOf(plan, result, remarks, outputs.join(''));
  }
  const updated = [...new Set(rolloutsOf(result.memory ?? {}).flatMap(({ loading }) => loading))];
  for (const text of result.warnings ?? []) context.remark(`warning: ${text}`);
  for (const text of copies) context.remark(text);
  for (const missed of plannedNodes(plan).filter((one) => !updated.includes(one)))
    context.remark(`${missed} was offline; it installs the ${plan.kind} before it starts ${namesOf(plan)}`);
  return updated;
}

function aboutOnce({ memory }: Progress<ServiceMemory>, cib: Cib, { service }: RolloutPlan): readonly string[] {
  if (memory?.once === undefined) return [];
  const { node, hasRun } = memory.once;
  const interrupted = interruptedOnceIn(cib).find((one) => one.service === service);
  if (interrupted !== undefined) return [`Warning: ${describeInterruptedOnce(interrupted)}.`];
  return [`${hasRun ? `--once has run on ${node}, and` : `If --once has run on ${node}, it`} was not undone.`];
}

function failureOf(
  plan: RolloutPlan,
  result: Progress<ServiceMemory>,
  remarks: readonly string[],
  output: string,
): SystoleError {
  const { rollback, warnings = [], memory } = result;
  const { cause = '', code = 'failed', node } = rollback ?? {};
  const [{ kind, others }, names] = [plan, namesOf(plan)];
  const what =
    kind === 'files' ? `The files of ${names} were not published` : `${names} ${others ? 'were' : 'was'} not deployed`;
  const restored =
    memory?.undoing === undefined
      ? 'nothing was changed'
      : `the previous ${kind === 'files' ? 'version' : kind} was restored`;
  const outcome = warnings.length === 0 ? `; ${restored}.` : `, and the rollback is incomplete:${indented(warnings)}`;
  return new SystoleError(code, [cause + output, `${what}${outcome}`, ...remarks].join('\n') + logOf(result), {
    details: defined({ node }),
  });
}

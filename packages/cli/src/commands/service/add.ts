/** `systole service add`: checks the nodes, creates a service, and rolls back if it does not start. */
import { mustRunOnce, proceduresIn, recoveryClass, resourceIdOf, serviceOf } from '@systole/cib';
import { indented, sh, SystoleError } from '@systole/kernel';
import { progressOf } from '@systole/procedures/driven-record';
import { refused } from '@systole/procedures/run';
import { addedText, isDefinedAs, planAddition, whereItRan } from '@systole/services/definition/addition';
import { describeSteps } from '@systole/services/definition/announcement';
import { withNewService } from '@systole/services/definition/apply';
import { withFirstDataNode } from '@systole/services/definition/data-choice';
import { surveyedNodes } from '@systole/services/definition/objections';
import { refuseDuplicates } from '@systole/services/definition/preflight';
import { targetOf } from '@systole/services/definition/programs';
import { allowingPublishedFiles, deferredChecks, filesToPublish } from '@systole/services/definition/published-files';
import type { ServiceRequest } from '@systole/services/definition/request';
import { nodesWithData, outsideCopies } from '@systole/services/definition/unit-installation';
import { serviceNamed } from '@systole/services/parts';
import { labelOf } from '@systole/services/steps/copies-outside';
import type { RolloutPlan } from '@systole/services/steps/rollout-plan';
import { withVolume } from '@systole/services/volume/definition';
import { describeVolume, onDataNodes, setupOf } from '@systole/services/volume/plan';
import { liveCib } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { ignoreRequestError } from '../../shell/failure.ts';
import { survey } from '../../shell/survey.ts';
import { checkService } from './checks.ts';
import { describeJob } from './jobs.ts';
import { describeService, serviceRow } from './list.ts';
import { withDataChoice } from './local-data.ts';
import { surveyNodes } from './nodes.ts';
import { announcing, commandLine, inTurn, runService } from './procedure.ts';
import { announce, needSuccess } from './report.ts';
import { readNewService } from './request.ts';
import { createFirstFiles, needNoObjection, replacing, savedCopies } from './versions.ts';
import { needSameProtection } from './volume-protection.ts';
import type { Outcome } from './volume-set.ts';
import { needSameVolume, planVolume } from './volume-setup.ts';

const explainEveryMs = 5000;

export async function add(context: Context, args: readonly string[]): Promise<void> {
  const { facts, text } = await addService(context, readNewService(args), commandLine('add', args));
  context.answer(facts, text);
}

/** @param command The command line for the history. */
export const addService = (context: Context, request: ServiceRequest, command: string): Promise<Outcome> =>
  inTurn(context, request.storage === undefined ? 'service-add' : 'service-replicate', request.name, () =>
    addInTurn(context, request, command),
  );

async function addInTurn(context: Context, requested: ServiceRequest, command: string): Promise<Outcome> {
  const cib = await liveCib(context);
  if (cib.header.hasQuorum !== true) throw new SystoleError('noQuorum', '"service add" requires quorum');
  const { request: given, surveys: found } = await surveyNodes(context, requested, cib.configuration);
  const { name, definition } = given;
  const files = filesToPublish(definition);
  const source = files && (await context.client.status()).node;
  const everywhere = allowingPublishedFiles(found, definition, source);
  if (isDefinedAs(cib.configuration, given, everywhere.programs)) {
    const { volume } = serviceNamed(cib.configuration, name);
    if (given.storage !== undefined) {
      if (volume === undefined)
        throw refused(
          `${name} already exists without a volume. To add it, run ${sh`systole service set ${name}`} with the same options`,
        );
      await needSameVolume(context, volume, given.storage);
      needSameProtection(name, volume, given.protection);
    }
    if (!definition.stateless && !mustRunOnce(recoveryClass(cib.configuration, name)))
      context.remark(
        `warning: ${name} has or inherits allow-duplicates=true, so it can run twice; to prevent that, run: ${sh`systole resource meta ${name} set allow-duplicates false`}`,
      );
    return {
      facts: { service: name, changed: false },
      text: `${name} already exists with these settings; nothing to change`,
    };
  }
  refuseDuplicates(cib.configuration, definition);
  const created = files && (await createFirstFiles(context, name, files));
  const chosen = await withDataChoice(context, given, everywhere);
  const request = withFirstDataNode(chosen, everywhere.programs, await context.client.status());
  const dataNode = request.definition['local-data'] && request.definition['data-from'];
  const plan =
    request.storage && (await planVolume(context, cib.configuration, [request, request.storage], everywhere));
  const copies = plan?.volume.copies ?? (dataNode === undefined ? undefined : [{ node: dataNode }]);
  const surveys = copies === undefined ? everywhere : onDataNodes(everywhere, { copies });
  const configuration = withNewService(cib.configuration, request, surveys.programs);
  const text = addedText(cib.configuration, configuration);
  const final = plan === undefined ? configuration : withVolume(configuration, plan.volume, plan.source.node);
  await checkService(context, request, surveys, [cib, { ...cib, configuration: final }]);

  const outside = everywhere.programs.flatMap(({ program, nodes }) =>
    outsideCopies(targetOf(name, definition, program), nodes),
  );
  const homes =
    definition.stateless || copies !== undefined ? [] : nodesWithData(name, outside, context.options.isForced);
  const rollout: RolloutPlan | undefined = created && {
    service: name,
    kind: 'files',
    version: created.version,
    planned: surveyedNodes(surveys),
    // Files on a volume exist only on one node.
    ...(plan === undefined && deferredChecks(name, definition, surveys)),
  };
  if (created !== undefined) needNoObjection(context, created, surveyedNodes(surveys));
  const copying =
    files === undefined
      ? []
      : [`copy ${files.paths.join(', ')} from ${source} to the other nodes${replacing(context)}`];
  const steps = [
    ...copying,
    ...describeSteps({
      definition: request.definition,
      nodes: surveyedNodes(surveys),
      outside,
      volumeSteps: plan?.steps,
    }),
  ];
  const all = (key: 'running' | 'enabled'): readonly string[] => [...new Set(outside.flatMap((one) => one[key]))];
  if (context.options.isDryRun)
    return {
      facts: { service: name, changed: true, text, stops: all('running'), disables: all('enabled') },
      text: `The command would:${indented(steps)}\nIt would add this configuration:${indented(text.split('\n'))}`,
    };
  announce(context, `The command will:${indented(steps)}`);
  const status = await context.client.status();
  const input = planAddition(
    cib,
    whereItRan(configuration, name, definition.with === undefined ? homes : [], status),
    name,
    outside,
  );
  const claim = { kind: 'service-add', node: status.node, command, input: { ...input, rollout } };
  const withData = plan && {
    kind: 'service-replicate',
    node: plan.source.node,
    command,
    input: { ...setupOf(cib, configuration, plan, outside), rollout },
  };
  const watcher = {
    progress: announcing(context),
    poll: explainingTheWait(context, request, input.ids),
  };
  const restored = outside
    .filter(({ running }) => running.length > 0)
    .map((one) => `, and ${labelOf(one)} was started again on ${one.running.join(', ')}`);
  await needSuccess(context, name, await runService(context, withData ?? claim, watcher), {
    verb: 'added',
    restored: restored.join(''),
  });
  for (const line of rollout === undefined ? [] : await savedCopies(context, rollout)) context.remark(line);
  const row = serviceRow(serviceNamed((await context.client.cib()).configuration, name), await context.client.status());
  return {
    facts: { ...row, changed: true, text },
    text: `${definition.schedule === undefined ? describeService(row) : await describeJob(context, name)}${plan === undefined ? '' : `\n${describeVolume(plan)}`}`,
  };
}

/** Reports why the health check of a service that is still starting does not pass. */
function explainingTheWait(context: Context, { name, definition: { check } }: ServiceRequest, ids: readonly string[]) {
  let [explainedAt, explained] = [performance.now(), ''];
  const explain = async (url: string): Promise<void> => {
    const status = await context.client.status();
    const procedure = proceduresIn(status).find((one) => serviceOf(one) === name);
    const [node] = status.resources.flatMap(({ id, role, nodes }) =>
      role === 'Starting' && ids.includes(resourceIdOf(id)) ? nodes : [],
    );
    if (node === undefined || (procedure && progressOf(procedure)?.rollback) !== undefined) return;
    const problem = (await survey(context, { name, url })).nodes.find((one) => one.node === node)?.checkProblem;
    const text = `Waiting for the health check on ${node}${problem === undefined ? '' : ` (${problem})`}. Press Ctrl-C to roll back.`;
    if (text !== explained) announce(context, (explained = text));
  };
  return async (): Promise<void> => {
    if (check === undefined || performance.now() - explainedAt < explainEveryMs) return;
    await explain(check).catch(ignoreRequestError);
    explainedAt = performance.now();
  };
}

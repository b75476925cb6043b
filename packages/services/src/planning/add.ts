/** Plans a new service that has programs. Its procedure is rolled back if the service does not start. */
import { mustRunOnce, recoveryClass } from '@systole/cib';
import { defined, indented, sh } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import { addedText, isDefinedAs, planAddition, whereItRan } from '../definition/addition.ts';
import { describeSteps } from '../definition/announcement.ts';
import { withNewService } from '../definition/apply.ts';
import { withFirstDataNode } from '../definition/data-choice.ts';
import { differences } from '../definition/differences.ts';
import { surveyedNodes } from '../definition/objections.ts';
import { refuseDuplicates } from '../definition/preflight.ts';
import { targetOf } from '../definition/programs.ts';
import { allowingPublishedFiles, deferredChecks, filesToPublish } from '../definition/published-files.ts';
import type { ServiceRequest } from '../definition/request.ts';
import { nodesWithData, outsideCopies } from '../definition/unit-installation.ts';
import { serviceNamed } from '../parts.ts';
import { labelOf } from '../steps/copies-outside.ts';
import type { RolloutPlan } from '../steps/rollout-plan.ts';
import { withVolume } from '../volume/definition.ts';
import { describeVolume, onDataNodes, setupOf } from '../volume/plan.ts';
import { checkService } from './checks.ts';
import { expecting } from './expected.ts';
import { createFirstFiles, needNoObjection, replacing } from './first-files.ts';
import { needDataChoice } from './local-data.ts';
import { surveyNodes, withPostponedChecks } from './nodes.ts';
import { type ServicePlan, unchanged } from './plan.ts';
import { needQuorum, type Planner, type Planning } from './planner.ts';
import { needSameProtection } from './volume-protection.ts';
import { needSameVolume, planVolume } from './volume-setup.ts';

export function* planAdd(planner: Planner, requested: ServiceRequest): Planning<ServicePlan> {
  const { cib, status, commandLine: command } = planner;
  needQuorum(planner, '"service add"');
  const { request: given, surveys: found } = yield* surveyNodes(planner, requested);
  const { name, definition } = given;
  const files = filesToPublish(definition);
  const source = files && status.node;
  const everywhere = allowingPublishedFiles(found, definition, source);
  if (isDefinedAs(cib.configuration, given, everywhere.programs)) {
    const { volume } = serviceNamed(cib.configuration, name);
    if (given.storage !== undefined) {
      if (volume === undefined)
        throw refused(
          `${name} already exists without a volume. To add it, run ${sh`systole service set ${name}`} with the same options`,
        );
      yield* needSameVolume(planner, volume, given.storage);
      needSameProtection(name, volume, given.protection);
    }
    if (!definition.stateless && !mustRunOnce(recoveryClass(cib.configuration, name)))
      planner.remark(
        `warning: ${name} has or inherits allow-duplicates=true, so it can run twice; to prevent that, run: ${sh`systole resource meta ${name} set allow-duplicates false`}`,
      );
    return unchanged({ service: name }, `${name} already exists with these settings; nothing to change`);
  }
  refuseDuplicates(cib.configuration, definition);
  yield* needDataChoice(planner, given, everywhere);
  const created = files && (yield* createFirstFiles(planner, name, files));
  const request = withFirstDataNode(given, everywhere.programs, status);
  const dataNode = request.definition['local-data'] && request.definition['data-from'];
  const plan = request.storage && (yield* planVolume(planner, request, request.storage, everywhere));
  const copies = plan?.volume.copies ?? (dataNode === undefined ? undefined : [{ node: dataNode }]);
  const surveys = copies === undefined ? everywhere : onDataNodes(everywhere, { copies });
  const defining = withNewService(cib.configuration, request, surveys.programs);
  const configuration = withPostponedChecks(planner, defining, name, surveys);
  const text = addedText(cib.configuration, configuration);
  const final = plan === undefined ? configuration : withVolume(configuration, plan.volume);
  yield* checkService(planner, request, surveys, { ...cib, configuration: final });

  const outside = everywhere.programs.flatMap(({ program, nodes }) =>
    outsideCopies(targetOf(name, definition, program), nodes),
  );
  const homes = definition.stateless || copies !== undefined ? [] : nodesWithData(name, outside, planner.isForced);
  const rollout: RolloutPlan | undefined = created && {
    service: name,
    kind: 'files',
    version: created.version,
    planned: surveyedNodes(surveys),
    // Files on a volume exist only on one node.
    ...(plan === undefined && deferredChecks(name, definition, surveys)),
  };
  if (created !== undefined) needNoObjection(planner, created, surveyedNodes(surveys));
  const copying =
    files === undefined
      ? []
      : [`copy ${files.paths.join(', ')} from ${source} to the other nodes${replacing(planner)}`];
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
  const input = planAddition(
    cib,
    whereItRan(configuration, name, definition.with === undefined ? homes : [], status),
    name,
    outside,
  );
  const expected = expecting(planner, request, final);
  const claim = { kind: 'service-add', node: status.node, command, input: { ...input, rollout, ...expected } };
  const withData = plan && {
    kind: 'service-replicate',
    node: plan.source.node,
    command,
    input: { ...setupOf(cib, configuration, plan, outside), rollout, ...expected },
  };
  const restored = outside
    .filter(({ running }) => running.length > 0)
    .map((one) => `, and ${labelOf(one)} was started again on ${one.running.join(', ')}`);
  const report = {
    verb: 'added',
    restored: restored.join(''),
    facts: { changed: true, text },
    text: '',
    state: definition.schedule === undefined ? 'service' : 'job',
    ...defined({ check: definition.check, rollout, closing: plan && describeVolume(plan) }),
  } as const;
  return {
    action: 'added',
    differences: differences({}, requested.definition),
    preview: {
      facts: { service: name, changed: true, text, stops: all('running'), disables: all('enabled') },
      text: `The command would:${indented(steps)}\nIt would add this configuration:${indented(text.split('\n'))}`,
    },
    announcement: `The command will:${indented(steps)}`,
    work: { type: 'procedure', claim: withData ?? claim, report },
  };
}

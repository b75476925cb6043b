/** Plans `service replace-disk` and `replace-node`. */
import { clusterOption } from '@systole/cib';
import { indented } from '@systole/kernel';
import type { SurveyedProgram } from '../definition/preflight.ts';
import { programsOf, targetOf } from '../definition/programs.ts';
import { serviceNamed } from '../parts.ts';
import { summaryOf } from '../state/summary.ts';
import { planReplacement, replacedCopy, replacementNodes, replacementObjections } from '../volume/replacement.ts';
import { fencingProblem } from './checks.ts';
import type { ReplaceCommand } from './command.ts';
import type { ServicePlan } from './plan.ts';
import type { Planner, Planning } from './planner.ts';
import { survey } from './survey.ts';
import { warnOfMountPoints } from './volume-removal.ts';
import { readDevice } from './volume-request.ts';
import { needEsp, needNoProblems } from './volume-setup.ts';
import { firewallProblems, newCopyId, newSuffix, surveyStorage } from './volume-survey.ts';

export function* planReplace(planner: Planner, command: ReplaceCommand): Planning<ServicePlan> {
  const { cib, status, present } = planner;
  const { name, from, to } = command;
  const device = readDevice(command.device);
  const replaced = replacedCopy(cib, status, { name, from, to, device });
  const { volume, definition, old, keeper, isInService } = replaced;
  const question = { directories: volume.directories, disks: [device] };
  const found = yield* surveyStorage(planner, name, question, [to, keeper.node]);
  const programs: SurveyedProgram[] = [];
  for (const program of isInService ? [] : programsOf(definition)) {
    const { nodes } = yield* survey({ ...targetOf(name, definition, program), isFull: true });
    programs.push({
      program,
      nodes: nodes.flatMap(({ installation, ...rest }) =>
        installation && rest.node === to ? { ...rest, installation } : [],
      ),
    });
  }
  const findings = { ...replaced, found, programs };
  const isNewNode = to !== from;
  const fencing = yield* fencingProblem(isNewNode && clusterOption(cib.configuration, 'fencing-enabled') ? [to] : []);
  const { problems, risks } = replacementObjections(findings, fencing);
  const pair = [keeper, replacementNodes(findings).target];
  const blocked = isNewNode ? yield* firewallProblems(name, volume.port, pair, [to]) : [];
  needNoProblems(planner, `replace the copy on ${from}`, problems, [...risks, ...blocked]);
  if (isNewNode && volume.encrypt === true) yield* needEsp(planner, `replace the copy on ${from}`, volume, pair);
  if (isNewNode && !old.isOnline) warnOfMountPoints(planner, from);
  const isRunning = summaryOf(serviceNamed(cib.configuration, name), status, present.now).nodes.length > 0;
  const options = { id: newCopyId(planner), suffix: newSuffix(planner), isRunning };
  const { input, steps } = planReplacement(cib, findings, options);
  const facts = { service: name, changed: true, node: to, disk: input.copy.disk };
  const text = `${name} now has its second copy on ${device} of ${to}. It can fail over when that has been synchronized; see: systole status`;
  const claim = { kind: 'service-replace-copy', node: input.keeper, command: planner.commandLine, input };
  return {
    action: 'changed',
    differences: [],
    preview: { facts, text: `The command would:${indented(steps)}` },
    announcement: `The command will:${indented(steps)}`,
    work: { type: 'procedure', claim, report: { verb: 'changed', facts, text } },
  };
}

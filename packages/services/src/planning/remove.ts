/** Plans `service remove`, which stops a service with its own timeouts, and only then deletes it. */
import { type Cib, describeProcedure, resourceIdOf, type ServiceParts } from '@systole/cib';
import { describePlan, disturbances, renderPlan } from '@systole/diagnostics/decision/plan';
import { indented, sh } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import { progressOf } from '@systole/procedures/driven-record';
import { stepOrigin } from '@systole/procedures/driven/driver';
import { refused } from '@systole/procedures/run';
import { programsOf } from '../definition/programs.ts';
import { needNoDependents, planRemoval, withStopped } from '../definition/removal.ts';
import { definitionOf } from '../definition/stored.ts';
import { serviceNamed } from '../parts.ts';
import { kinds } from '../steps/kinds.ts';
import { removeService } from '../steps/steps.ts';
import { admit, checkRisks } from './checks.ts';
import type { ServicePlan } from './plan.ts';
import type { Planner, Planning } from './planner.ts';
import { planRelease } from './volume-removal.ts';

/** The resources are deleted before a volume's data has been copied back. @throws SystoleError `refused` */
function needNoRemovalInProgress({ configuration, status: { procedure } }: Cib, name: string): void {
  const isCopying = procedure?.kind === 'service-remove-volume' && progressOf(procedure)?.hasEnded !== true;
  if (
    isCopying &&
    stepOrigin(procedure, kinds)?.service === name &&
    !configuration.resources.some(({ id }) => id === name)
  )
    throw refused(
      `${describeProcedure(procedure)} has not finished yet, and the cluster is continuing it; see: systole status`,
    );
}

function confirmationsOf({ cib, present }: Planner, service: ServiceParts): readonly string[] {
  const { ids } = service;
  const others = disturbances(cib, withStopped(cib, service), present).filter(
    ({ resource = '' }) => !ids.includes(resource),
  );
  const also = `This would also:${indented(others.map(({ text }) => text))}\nContinue?`;
  return [`Stop and delete ${ids.join(', ')}?`, ...(others.length === 0 ? [] : [also])];
}

export function* planRemove(planner: Planner, name: string): Planning<ServicePlan> {
  const { cib, status, present, isDryRun } = planner;
  needNoRemovalInProgress(cib, name);
  const service = serviceNamed(cib.configuration, name);
  const { ids } = service;
  if (!planner.isForced) needNoDependents(cib.configuration, name);
  const volume = yield* planRelease(planner, service);
  const held = status.resources.find(
    ({ id, managed, nodes }) => ids.includes(resourceIdOf(id)) && !managed && nodes.length > 0,
  );
  if (held !== undefined)
    throw refused(`cannot stop ${held.id}, which is unmanaged, blocked or in maintenance; see systole status`);
  const rest = new Draft(cib.configuration);
  removeService(rest, ids);
  const after = { ...cib, configuration: rest.finish() };
  if (after.configuration.resources.length > 0) yield* checkRisks(planner, after);
  const removed = { action: 'removed', differences: [] } as const;
  if (isDryRun) {
    for (const remark of rest.remarks) planner.remark(remark);
    admit(planner, after, { type: 'service', verb: 'remove', service: name });
    const facts = { done: true, ...describePlan(cib, after, present) };
    return { ...removed, preview: { facts, text: renderPlan(cib, after, present) } };
  }
  const notes = programsOf(definitionOf(cib.configuration, name))
    .filter(({ kind }) => kind === 'unit')
    .map(
      ({ value }) =>
        `note: ${value} stays disabled if "service add" disabled it; to run it outside the cluster: ${sh`systemctl enable --now ${value}`}`,
    );
  const claim = {
    // Work on the disks cannot run beside the procedure of a node.
    kind: volume === undefined ? 'service-remove' : 'service-remove-volume',
    node: volume?.newest?.node ?? status.node,
    command: planner.commandLine,
    input: planRemoval(cib, service, volume),
  };
  const answer = { facts: { service: name, removed: ids }, text: `${name} was stopped and removed.` };
  const report = {
    ...answer,
    verb: 'removed',
    touched: ids,
    remarks: [...rest.remarks, ...notes],
    ...(volume === undefined ? { isQuiet: true } : { release: volume }),
  };
  return {
    ...removed,
    preview: answer,
    ...(planner.mayAsk && { confirmations: confirmationsOf(planner, service) }),
    work: { type: 'procedure', claim, report },
  };
}

/** Deploys from the console: their preview, and their progress. The daemons drive the procedure, as for `service deploy`. */
import type { DeployProgress, Draft, PlanStep } from '@systole/api';
import { diff, formatVersion, type Procedure } from '@systole/cib';
import { rollsEveryRestart } from '@systole/crm';
import type { DraftPlan } from '@systole/diagnostics/questions/plan-draft';
import { defined, SystoleError } from '@systole/kernel';
import { commandOf, effectOf } from '@systole/language/edits/remedies';
import { type Progress, progressOf } from '@systole/procedures/driven-record';
import { stateOf } from '@systole/procedures/services';
import { serviceNamed } from '@systole/services/parts';
import { beginDeploy, planRoll } from '@systole/services/steps/begin-deploy';
import type { ServiceMemory } from '@systole/services/steps/memory';
import { releaseProblems } from '@systole/services/steps/release-problems';
import type { Backend } from './backend.ts';
import type { CallerAccess } from './caller-access.ts';
import { awaitsUpgrade } from './failing-restart.ts';
import { presentOf } from './present.ts';
import { checkStandbys } from './standby-checks.ts';

type Deploy = Extract<Draft, { readonly act: 'deploy' }>;

export const isDeploy = (draft: Draft): draft is Deploy => 'act' in draft && draft.act === 'deploy';

/** @throws SystoleError if the service cannot be deployed now. */
export async function planDeploy(
  backend: Backend,
  draft: Deploy,
  access: CallerAccess,
  runId: string,
): Promise<DraftPlan> {
  // Even an error message could name resources that the caller may not read.
  const hidden = access.refusalToReadAll('deploy a service');
  if (hidden !== undefined) throw new SystoleError(hidden.code, hidden.message);
  const { node, status } = backend;
  if (node.controller.state.quorum !== 'held') throw new SystoleError('noQuorum', 'a deploy requires quorum');
  if (!node.controller.supports(rollsEveryRestart)) throw new SystoleError('refused', awaitsUpgrade);
  const problems = await checkStandbys(backend);
  const { failures } = await status.current();
  const { cib, present } = presentOf(backend);
  const name = draft.service;
  const service = serviceNamed(cib.configuration, name);
  const request = { name };
  const { nodes } = planRoll(cib, present, request);
  const author = { runId, user: access.caller.user, node: node.self };
  const after = beginDeploy(cib, present, request, author, node.mayRunProceduresConcurrently);
  const { all, blocking } = releaseProblems(service, problems, failures, stateOf(cib, present));
  const { isCloned } = service;
  const steps = (isCloned ? nodes : nodes.slice(0, 1)).map((one): PlanStep => ({
    text: `restart and verify ${name} on ${one}`,
    disturbs: !isCloned,
    isAnyway: false,
    from: one,
    to: one,
  }));
  const outage = isCloned ? '' : ` ${name} runs on one node at a time, so it is unavailable while it restarts.`;
  return {
    plan: {
      base: formatVersion(cib.version),
      difference: '',
      command: commandOf(draft),
      effect: effectOf(draft) + outage,
      asks: 'yes',
      findings: all.map(({ resource, text, fix }) => ({ level: 'warning', id: resource, text, advice: fix })),
      steps,
    },
    sameness: JSON.stringify([draft, nodes]),
    change: diff(cib, after),
    attributes: [],
    ...(blocking.length > 0 && { refusal: 'the installed release fails a standby check; fix it first' }),
  };
}

export function deployProgress(procedure: Procedure): DeployProgress | undefined {
  if (procedure.kind !== 'deploy') return undefined;
  const progress: Progress<ServiceMemory> | undefined = progressOf(procedure);
  if (progress === undefined) return undefined;
  const { hasEnded, rollback, memory, warnings = [] } = progress;
  return {
    runId: procedure.runId,
    step: procedure.step,
    restarted: Object.keys(memory?.roll?.restarted ?? {}),
    hasEnded: hasEnded === true || procedure.failure !== undefined,
    logs: memory?.logs ?? [],
    warnings,
    ...defined({ current: memory?.roll?.current?.node, failure: rollback?.cause ?? procedure.failure }),
  };
}

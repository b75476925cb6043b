/** The checks that `service add` and `service set` run before they change anything. */
import { admitChange } from '@systole/admission/admit-change';
import { limited, refusalOf } from '@systole/admission/refusal';
import { type Cib, diff, hasReplicas, type Origin, withQuorum } from '@systole/cib';
import { affectsResilience, risksOf } from '@systole/diagnostics/outcome/risks';
import { checkPromotions } from '@systole/diagnostics/questions/broken-promotions';
import { lookUpIn } from '@systole/diagnostics/questions/plan-draft';
import { defined, formatDiagnostic, indented, printable, SystoleError } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import { type Existing, nodesToFence, objectionsTo, stopLimitRemark } from '../definition/objections.ts';
import { problemsOfAddresses, type Surveys } from '../definition/preflight.ts';
import { programKeys } from '../definition/programs.ts';
import type { ServiceRequest } from '../definition/request.ts';
import { ask, ifAnswered, type Planner, type Planning } from './planner.ts';

/** @throws SystoleError `refused` with all problems, unless the command is forced. */
export function* checkService(
  planner: Planner,
  request: ServiceRequest,
  surveys: Surveys,
  after: Cib,
  existing?: Existing,
): Planning {
  const { name, definition, named } = request;
  const before = planner.cib.configuration;
  const fencing = yield* fencingProblem(nodesToFence(request, surveys, before, existing));
  const { problems, warnings } = objectionsTo(request, surveys, [before, after.configuration], fencing, existing);
  if (problems.length > 0 && !planner.isForced)
    throw refused(`cannot ${existing ? 'change' : 'add'} ${name}; nothing was changed:${indented(problems)}`, {
      problems,
      ...(problemsOfAddresses(definition, surveys.addresses).length > 0 && { option: 'ip' }),
    });
  for (const text of [...problems, ...warnings]) planner.remark(`warning: ${text}`);
  if (existing === undefined || named.has('stop-timeout')) {
    const remark = stopLimitRemark(request, after.configuration, planner.status);
    if (remark !== undefined) planner.remark(remark);
  }
  admit(planner, after);
  // The preview would judge a hot standby in the middle of its roll, when only some instances have the new programs.
  // It would also judge a new volume before its first synchronization.
  if (
    request.storage === undefined &&
    (existing === undefined || !definition.stateless || !programKeys.some((key) => named.has(key)))
  )
    yield* checkRisks(planner, after);
}

/** The procedure's edit would be refused in the same way, but only after the running copies have been stopped. @throws SystoleError */
export function admit({ cib, present, agents, isForced, remark }: Planner, after: Cib, origin?: Origin): void {
  const admission = admitChange(cib, after, {
    now: present.now,
    ...defined({ agents: agents && lookUpIn(agents), validate: agents?.validator?.(), source: origin && { origin } }),
    ...(isForced && { override: 'force' as const }),
  });
  const refusal = refusalOf(admission);
  if (refusal !== undefined) throw new SystoleError(refusal.code, refusal.message, { details: refusal.details });
  for (const warning of limited(admission.warnings)) remark(formatDiagnostic(warning));
}

/**
 * Warns of each weak point that a change creates.
 *
 * @throws SystoleError `refused` if it would promote a broken replica, or move a working service to where it cannot start.
 */
export function* checkRisks({ cib, status, present, isForced, isDryRun, remark }: Planner, after: Cib): Planning {
  const promotion = hasReplicas(cib.status)
    ? checkPromotions(withQuorum(cib, true), withQuorum(after, true), present, isForced)
    : undefined;
  if (promotion !== undefined) remark(promotion);
  if (!affectsResilience(cib, after)) return;
  const preview = yield* ifAnswered(ask('previewResilience', { change: diff(cib, after) }));
  const { warnings, outage, note } = risksOf(preview ?? { lowered: [] }, status);
  if (outage !== undefined && !isForced && !isDryRun)
    throw refused(printable(`${outage.text}; nothing was changed. To continue, ${outage.fix}, or use --force`));
  for (const text of warnings) remark(printable(`warning: ${text}`));
  if (note !== undefined) remark(`note: ${note}`);
}

/** Why the first of these nodes that cannot be fenced cannot. */
export function* fencingProblem(nodes: readonly string[]) {
  for (const target of nodes) {
    const { problem } = yield* ask('listDevices', { target });
    if (problem !== undefined) return problem;
  }
  return undefined;
}

/** Runs the procedure that adds, changes or removes a service, and reports its result. */
import {
  attributesOn,
  type Cib,
  nodeFacts,
  proceduresIn,
  readFact,
  reasonCodes,
  resourceIdOf,
  serviceOf,
} from '@systole/cib';
import { defined, indented, SystoleError } from '@systole/kernel';
import { type Progress, progressOf } from '@systole/procedures/driven-record';
import { call } from '@systole/procedures/host';
import { describeTime } from '../backups/times.ts';
import { databaseNamed } from '../definition/database.ts';
import { describeServers } from '../definition/database-servers.ts';
import { flagOf } from '../definition/options.ts';
import { describeNewJob } from '../jobs/describe.ts';
import { serviceNamed } from '../parts.ts';
import type { Answer, ProcedureWork, Report } from '../planning/plan.ts';
import { ifAnswered } from '../planning/planner.ts';
import { survey } from '../planning/survey.ts';
import { describeService, summaryOf } from '../state/summary.ts';
import type { ServiceMemory } from '../steps/memory.ts';
import { plansOf, type RolloutPlan } from '../steps/rollout-plan.ts';
import { awaitApplications } from './applications.ts';
import { awaitFirstUpload } from './backups.ts';
import { type Execution, host } from './host.ts';
import { logOf } from './logs.ts';
import { observe } from './observe.ts';
import { awaitStandbys } from './standbys.ts';
import { describeRelease } from './volume.ts';
import { type Session, watch } from './watch.ts';

/** About five seconds. */
const explainEveryPolls = 25;

/** A rollback is announced once. */
const describeStep = (step: string, isRollback: boolean): string =>
  isRollback ? 'Rolling back …' : `${step.charAt(0).toUpperCase()}${step.slice(1)} …`;

export function* runProcedure({ claim, report }: ProcedureWork, session: Session): Execution<Answer> {
  const [{ name }, { before, run }] = [session.command, session];
  const { isQuiet, check, rollout, release, touched, remarks = [], state } = report;
  const progress = yield* watch(claim, session, {
    describe: isQuiet === true ? undefined : describeStep,
    poll: check === undefined ? undefined : explainingTheWait(name, check),
  });
  yield* needSuccess(name, progress, report);
  const copies = rollout === undefined ? [] : savedCopies((yield* observe()).cib, rollout);
  for (const text of [...copies, ...remarks]) yield* call('remark', text);
  if (report.standbys !== undefined) yield* awaitStandbys(name, report.standbys);
  if (session.plan.differences.some(({ option }) => option === flagOf('databases'))) yield* awaitApplications(name);
  if (session.plan.differences.some(({ option }) => option === flagOf('backup'))) yield* awaitFirstUpload(name);
  const data = release && (yield* describeRelease(release, run.options.runId));
  try {
    if (touched !== undefined) yield* host('needFulfilled', touched, before);
  } catch (error) {
    if (data !== undefined) yield* call('remark', data);
    throw error;
  }
  const found = state === undefined ? undefined : yield* stateOfService(name, state);
  const [{ restoredAt }, { timeZone }] = [progress.memory ?? {}, before.present];
  const restored =
    restoredAt && `${name} was restored to its state at ${describeTime(restoredAt / 1000, timeZone)} (${timeZone}).`;
  const sentences = [restored, report.text, found?.text].filter(Boolean).join(' ');
  return {
    facts: {
      ...found?.facts,
      ...report.facts,
      ...defined({ data, restoredAt: restoredAt && new Date(restoredAt).toISOString() }),
      ...(claim.kind === 'service-set' && { restarted: Object.keys(progress.memory?.roll?.restarted ?? {}) }),
    },
    text: [sentences, report.closing, data].filter(Boolean).join('\n'),
  };
}

function* stateOfService(name: string, state: NonNullable<Report['state']>): Execution<Answer> {
  const { cib, status, present } = yield* observe();
  const summary = summaryOf(serviceNamed(cib.configuration, name), status, present.now);
  const facts = { ...summary };
  if (state === 'database') {
    const { resource, definition } = databaseNamed(cib.configuration, name);
    return { facts, text: describeServers(status, resource, definition) };
  }
  if (state === 'job') return { facts, text: describeNewJob(name, status) };
  return { facts, text: state === 'service' ? describeService(summary) : '' };
}

/** Reports why the health check of a service that is still starting does not pass. */
function explainingTheWait(name: string, url: string): () => Execution {
  let [polls, explained] = [0, ''];
  function* explain(): Execution {
    if ((polls += 1) % explainEveryPolls !== 0) return;
    const { cib, status } = yield* observe();
    const { ids } = serviceNamed(cib.configuration, name);
    const procedure = proceduresIn(status).find((one) => serviceOf(one) === name);
    const [node] = status.resources.flatMap(({ id, role, nodes }) =>
      role === 'Starting' && ids.includes(resourceIdOf(id)) ? nodes : [],
    );
    if (node === undefined || (procedure && progressOf(procedure)?.rollback) !== undefined) return;
    const problem = (yield* survey({ name, url })).nodes.find((one) => one.node === node)?.checkProblem;
    const text = `Waiting for the health check on ${node}${problem === undefined ? '' : ` (${problem})`}. Press Ctrl-C to roll back.`;
    if (text !== explained) yield* host('announce', (explained = text));
  }
  return () => ifAnswered(explain());
}

/** Says where the nodes have kept the files that this version, or its undo, has replaced. */
export const savedCopies = (cib: Cib, plan: RolloutPlan): readonly string[] =>
  plansOf(plan).flatMap(({ service, version, planned }) =>
    planned.flatMap((node) => {
      const { saved } = readFact(attributesOn(cib, node), nodeFacts.versions, service)?.files ?? {};
      if (saved?.version !== version) return [];
      return `The ${saved.reason === 'rejected' ? 'rejected' : 'replaced'} files of ${node} are in ${saved.directory} on that node.`;
    }),
  );

/** The options that fix common causes of a failed start. */
const hints: ReadonlyMap<string | undefined, string> = new Map([
  [reasonCodes.daemonized, '\nIf the program starts a daemon, add --forking.'],
  [
    reasonCodes.notReady,
    '\nIf the service needs longer to warm up, raise --start-timeout. Otherwise, correct --check.',
  ],
]);

/** Prints the warnings of a procedure that has succeeded. @throws SystoleError with the cause if it was rolled back. */
function* needSuccess(name: string, progress: Progress<ServiceMemory>, { verb, restored = '' }: Report): Execution {
  const { rollback, warnings = [] } = progress;
  if (rollback === undefined) {
    for (const text of warnings) yield* call('remark', `warning: ${text}`);
    return;
  }
  const { cause, code = 'failed', node, reasonCode } = rollback;
  if (reasonCode === reasonCodes.definitionDiffers) throw new SystoleError(code, cause);
  const details = reasonCode === reasonCodes.notStarted ? yield* whyNotStarted() : logOf(progress);
  const advice = hints.get(reasonCode === reasonCodes.notAnswering ? reasonCodes.notReady : reasonCode) ?? '';
  const result =
    warnings.length === 0 ? `${restored}.` : `, but its previous state was not restored:${indented(warnings)}`;
  throw new SystoleError(code, `${cause}${details}${advice}\n${name} was not ${verb}${result}`, {
    details: defined({ node }),
  });
}

function* whyNotStarted(): Execution<string> {
  const { troubles = [] } = (yield* observe()).status;
  const causes = troubles.filter(({ level }) => level === 'error').map(({ text }) => text);
  return causes.length === 0
    ? '; check for standby nodes and cluster properties with systole status'
    : `:${indented(causes)}`;
}

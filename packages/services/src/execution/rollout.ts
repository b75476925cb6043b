/** Runs the procedures that bring a new version of a service's files or release, and reports their result. */
import { type Cib, describeInterruptedOnce, interruptedOnceIn } from '@systole/cib';
import { defined, indented, listed, SystoleError } from '@systole/kernel';
import type { DrivenClaim, Progress } from '@systole/procedures/driven-record';
import { call } from '@systole/procedures/host';
import { serviceNamed } from '../parts.ts';
import type { Answer, PublishWork, ReleaseWork } from '../planning/plan.ts';
import { summaryOf } from '../state/summary.ts';
import type { ServiceMemory } from '../steps/memory.ts';
import { namesOf, plannedNodes, plansOf, type RolloutPlan } from '../steps/rollout-plan.ts';
import { rolloutsOf } from '../versions/rollouts.ts';
import { type Execution, host } from './host.ts';
import { deployOutput, logOf } from './logs.ts';
import { observe } from './observe.ts';
import { savedCopies } from './procedure.ts';
import { type Session, watch } from './watch.ts';

export function* installRelease({ claim, rollout }: ReleaseWork, session: Session): Execution<Answer> {
  const { before } = session;
  const names = plansOf(rollout).map(({ service }) => service);
  const services = names.map((name) => serviceNamed(before.cib.configuration, name));
  const nodes = yield* runRollout(claim, rollout, session);
  yield* host(
    'needFulfilled',
    services.flatMap(({ ids }) => ids),
    before,
  );
  const { status, present } = yield* observe();
  const [row, ...rows] = services.map((one) => summaryOf(one, status, present.now));
  const { version } = rollout;
  return {
    facts: { ...row, ...(rows.length > 0 && { others: rows }), version, deployed: nodes },
    text: `${listed(names)} ${rows.length > 0 ? 'were' : 'was'} deployed on ${nodes.join(', then on ')} (version ${version}).`,
  };
}

export function* publish({ claim, rollout, publications, remarks }: PublishWork, session: Session): Execution<Answer> {
  const nodes = yield* runRollout(claim, rollout, session);
  for (const text of remarks) yield* call('remark', text);
  const [own, ...others] = publications.map((one) => (one.changed ? { ...one, nodes } : one));
  const lines = plansOf(rollout).map(
    ({ service, version }) =>
      `The files of ${service} were published to ${nodes.join(', then to ')} (version ${version}).`,
  );
  return { facts: { ...own, others }, text: lines.join('\n') };
}

/** Returns the nodes that have the version, in order. @throws SystoleError if it was rolled back. */
function* runRollout(claim: DrivenClaim, plan: RolloutPlan, session: Session): Execution<readonly string[]> {
  const since = (yield* observe()).present.now;
  const result = yield* watch(claim, session, { describe: (step) => `${step} …` });
  const { cib, status } = yield* observe();
  const copies = savedCopies(cib, plan);
  if (result.rollback !== undefined) {
    const lost = status.nodes.filter(({ name, state }) => name === result.memory?.turn && state !== 'online');
    const remarks = [
      ...copies,
      ...lost.map(({ name }) => `${name} undoes its part when it returns.`),
      ...aboutOnce(result, cib, plan),
    ];
    const failedOn = result.rollback.node;
    let output = '';
    for (const { service } of plansOf(plan)) output += yield* deployOutput(service, failedOn, since);
    throw failureOf(plan, result, remarks, output);
  }
  const updated = [...new Set(rolloutsOf(result.memory ?? {}).flatMap(({ loading }) => loading))];
  const missed = plannedNodes(plan).filter((one) => !updated.includes(one));
  const remarks = [
    ...(result.warnings ?? []).map((text) => `warning: ${text}`),
    ...copies,
    ...missed.map((node) => `${node} was offline; it installs the ${plan.kind} before it starts ${namesOf(plan)}`),
  ];
  for (const text of remarks) yield* call('remark', text);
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

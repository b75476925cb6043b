/** Advances `systole node reboot` on the node that is being rebooted, and watches it on the DC. */
import { existsSync } from 'node:fs';
import type { StandbyProblem, StandbyReport } from '@systole/api';
import { diff, type Procedure, procedureOfRun, withQuorum } from '@systole/cib';
import { bootId } from '@systole/linux/system/boot';
import type { Logger } from '@systole/linux/system/log';
import type { ClusterFacts } from '@systole/procedures/obstacles';
import { phaseOf } from '@systole/procedures/reboot/phases';
import { advanceReboot, factsNeeded } from '@systole/procedures/reboot/reboot';
import { isOnlyRetrying } from '@systole/procedures/retries';
import { compareReports } from '@systole/status/standby/compare-reports';
import type { PeriodicCheck } from '../host/runtime/periodic-check.ts';
import type { Backend } from '../http/request/backend.ts';
import { checkStandbys, problemsAhead } from '../http/request/standby-checks.ts';

const tickMs = 1000;
/** A failed reboot may keep the turn for days, and each step evaluates the whole CIB. */
const stepShare = 20;
/** How often the standby checks of a failed reboot are repeated. */
const recheckMs = 10_000;

interface DriverParts {
  readonly backend: Pick<Backend, 'node' | 'request' | 'wall' | 'timeZone' | 'status' | 'predict'>;
  readonly ownChecks: () => Promise<StandbyReport>;
  readonly log: Logger;
}

export function rebootDriver(parts: DriverParts): PeriodicCheck {
  const { node } = parts.backend;
  let isBusy = false;
  let restUntil = 0;
  let checkedAt = -Infinity;
  const run = (): void => {
    const { procedure } = node.cib.status;
    const { dc, quorum } = node.controller.state;
    if (procedure?.kind !== 'reboot' || quorum !== 'held' || isBusy || performance.now() < restUntil) return;
    if (procedure.node !== node.self && dc !== node.self) return;
    isBusy = true;
    const mayCheck = procedure.failure === undefined || performance.now() - checkedAt >= recheckMs;
    if (mayCheck && procedure.failure !== undefined) checkedAt = performance.now();
    step(parts, procedure, mayCheck, (costMs) => (restUntil = performance.now() + stepShare * costMs))
      .catch((error: unknown) => parts.log.warn({ event: 'reboot.error', err: error }, 'could not advance the reboot'))
      .finally(() => (isBusy = false));
  };
  return { intervalMs: tickMs, isNeeded: () => node.cib.status.procedure?.kind === 'reboot', run };
}

async function step(
  parts: DriverParts,
  procedure: Procedure,
  mayCheck: boolean,
  spent: (costMs: number) => void,
): Promise<void> {
  const { node, wall, timeZone, request, predict } = parts.backend;
  const isOwn = procedure.node === node.self;
  const observe = (): ClusterFacts => ({
    cib: withQuorum(node.cib, true),
    present: { now: wall(), timeZone },
    isIdle:
      (node.isClusterIdle || isOnlyRetrying(node.cib, node.remainingActions)) &&
      node.controller.state.quorum === 'held',
  });
  // Read before the checks, whose result says nothing about an update that was still running.
  const machine = { bootId: bootId(), isClientAlive: existsSync(`/proc/${procedure.data?.['client']}`) };
  const needed = isOwn && mayCheck ? factsNeeded(observe(), procedure) : undefined;
  const problems = needed === 'checks' ? await freshProblems(parts) : undefined;
  const absence = needed === 'absence' ? await analyzeAbsence(parts) : {};
  const current = node.cib.status.procedure;
  if (current?.runId !== procedure.runId || current.step !== procedure.step) return;
  const begin = performance.now();
  const facts = { ...observe(), ...absence };
  const steps = advanceReboot(facts, isOwn ? { ...machine, problems } : undefined);
  let result = steps.next();
  let costMs = performance.now() - begin;
  while (result.done !== true) {
    const { query, cib, present } = result.value;
    const askedAt = performance.now();
    const settled = await predict(query, cib, present);
    if (node.cib.status.procedure !== current) return;
    const resumedAt = performance.now();
    // The predictions of a failed reboot are as rare as its checks, if they are expensive.
    if (procedure.failure !== undefined) costMs += Math.min(resumedAt - askedAt, recheckMs / stepShare);
    result = steps.next(settled.ok ? settled.value : undefined);
    costMs += performance.now() - resumedAt;
  }
  spent(costMs);
  const next = result.value;
  if (next === undefined) return;
  const after = procedureOfRun(next.status, procedure.runId);
  // The command probes the node after its update, but cannot if it was killed.
  if (phaseOf(procedure) === 'updating' && isOwn && !machine.isClientAlive && procedure.failure === undefined)
    await request({ type: 'cleanUp', node: node.self, isWhole: true });
  const command = `${procedure.command}: ${after?.failure ?? after?.step ?? 'finished'}`.slice(0, 4000);
  const answer = await request({ type: 'change', change: diff(facts.cib, next), user: procedure.user, command });
  // The next tick tries again.
  if (!answer.ok && answer.code !== 'conflict')
    parts.log.warn({ event: 'reboot.error' }, `could not advance the reboot: ${answer.message}`);
}

async function analyzeAbsence({ backend }: DriverParts): Promise<Pick<ClusterFacts, 'loss' | 'standbyProblems'>> {
  const { self } = backend.node;
  const standbyProblems = await problemsAhead(backend, { stoppedNode: self });
  const { losses } = await backend.status.resilience.current('wait');
  return { standbyProblems, loss: losses.find(({ kind, name }) => kind === 'node' && name === self)?.problems };
}

/** This node's commands are waited for, however long they take. Comparing its files needs the other members. */
async function freshProblems({ backend, ownChecks }: DriverParts): Promise<readonly StandbyProblem[]> {
  const own = compareReports(new Map([[backend.node.self, await ownChecks()]]), [], backend.wall());
  const all = await checkStandbys(backend);
  return [
    ...own.filter(({ kind }) => kind !== 'files'),
    ...all.filter(({ kind, node }) => kind === 'files' && node === backend.node.self),
  ];
}

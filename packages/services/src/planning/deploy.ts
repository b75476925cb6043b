/** Plans `service deploy`: a restart with the release that the operator has installed, or the installation of one, node by node. */
import type { Release } from '@systole/api';
import { reachabilityIn, type ServiceParts } from '@systole/cib';
import { indented, SystoleError } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import { stateOf } from '@systole/procedures/services';
import { planRollout, rolloutClaim } from '../keeper/plan-rollout.ts';
import { serviceNamed } from '../parts.ts';
import { hasConfigurationTest } from '../recipes/configuration-test.ts';
import { deployClaim, planRoll } from '../steps/begin-deploy.ts';
import { onceRefusal } from '../steps/once-guard.ts';
import { releaseProblems } from '../steps/release-problems.ts';
import { lastInstanceWarning } from '../steps/restart-order.ts';
import { plannedNodes, together } from '../steps/rollout-plan.ts';
import type { DeployCommand } from './command.ts';
import { restartSteps } from './interruptions.ts';
import { checkRetirement } from './missed-release.ts';
import type { ServicePlan } from './plan.ts';
import { ask, needQuorum, type Planner, type Planning } from './planner.ts';

/**
 * Runs the standby checks, and warns of their problems.
 *
 * @param node The node of the only instance. Its restart is refused only if the server itself rejects its configuration.
 * @throws SystoleError `refused` if the release would not start, unless the command is forced.
 */
export function* checkStandbys(
  { cib, present, isForced, remark }: Pick<Planner, 'cib' | 'present' | 'isForced' | 'remark'>,
  service: ServiceParts,
  node?: string,
): Planning {
  const { standbyProblems = [], recentDifferences = [] } = yield* ask('getResilience', { wait: true, analyze: false });
  const { failures } = yield* ask('getStatus', {});
  const problems = [...standbyProblems, ...recentDifferences].filter((one) => one.node === (node ?? one.node));
  const { all, blocking } = releaseProblems(service, problems, failures, stateOf(cib, present));
  const isRefused = blocking.some(
    ({ resource }) => node === undefined || hasConfigurationTest(cib.configuration, resource),
  );
  if (isRefused && !isForced)
    throw new SystoleError(
      'refused',
      `${service.name} was not restarted:${indented(blocking.map(({ text }) => text))}\nFix the release, or use --force.`,
    );
  for (const { text } of all) remark(`warning: ${text}`);
}

function noteOutages({ remark }: Planner, services: readonly ServiceParts[]): void {
  for (const { name } of services.filter(({ isCloned }) => !isCloned))
    remark(`${name} runs on one node at a time, so it is unavailable while it restarts`);
}

export const planDeploy = (planner: Planner, command: DeployCommand): Planning<ServicePlan> =>
  command.release === undefined ? planRestart(planner, command) : planRelease(planner, command, command.release);

/** Also plans `service restart`, which keeps the stored commands of the release. */
export function* planRestart(
  planner: Planner,
  { verb, name, node, minUptimeMs }: Pick<DeployCommand, 'name' | 'node' | 'minUptimeMs'> & { readonly verb: string },
): Planning<ServicePlan> {
  const { cib, status, present, isDryRun, remark } = planner;
  const roll = planRoll(cib, present, { name, node, minUptimeMs });
  const service = serviceNamed(cib.configuration, name);
  // Only for feature set 16, which always retires them.
  if (verb === 'deploy' || !planner.isUpgraded) checkRetirement(planner, [service.name], []);
  const claim = deployClaim(roll, status.node);
  const asRestart = { command: planner.commandLine, input: { ...roll, keepsRelease: true } };
  yield* checkStandbys(planner, service);
  noteOutages(planner, [service]);
  const selection = { name, order: roll.nodes, verdicts: reachabilityIn(cib) };
  for (const text of lastInstanceWarning(selection, 'this restart')) remark(text);
  return {
    action: 'changed',
    differences: [],
    preview: {
      facts: { service: name, order: roll.nodes },
      text: `${name} would be restarted on ${roll.nodes.join(', then on ') || 'no node'}.`,
    },
    steps: isDryRun ? restartSteps(planner, service) : [],
    work: { type: 'deploy', claim: verb === 'deploy' ? claim : { ...claim, ...asRestart } },
  };
}

function* planRelease(planner: Planner, command: DeployCommand, release: Release): Planning<ServicePlan> {
  const { cib, status, present, isDryRun } = planner;
  const { name, others = [], minUptimeMs, isOnceChecked } = command;
  needQuorum(planner, '"service deploy"');
  const services = [name, ...others].map((one) => serviceNamed(cib.configuration, one));
  const names = services.map((one) => one.name);
  checkRetirement(planner, names, names);
  const shared = others.length > 0 ? { others } : {};
  const { version, warnings } = yield* ask('createVersion', { name, release, isDryRun, ...shared });
  const rollout = {
    ...together(services.map((one) => planRollout(cib, present, one, { kind: 'release', version, minUptimeMs }))),
    ...(release.once !== undefined && { hasOnce: true as const }),
    ...(isOnceChecked === true && { isOnceChecked }),
  };
  const refusal = onceRefusal(cib, rollout);
  if (refusal !== undefined) throw refused(refusal.cause);
  for (const text of warnings) planner.remark(text);
  noteOutages(planner, services);
  const once = release.once === undefined ? '' : ' --once would run before the first restart.';
  return {
    action: 'changed',
    differences: [],
    preview: {
      facts: { service: name, ...shared, nodes: plannedNodes(rollout) },
      text: `The release would be installed on ${plannedNodes(rollout).join(', ')}, one node at a time.${once}`,
    },
    steps: isDryRun ? services.flatMap((one) => restartSteps(planner, one)) : [],
    work: { type: 'release', claim: rolloutClaim(rollout, status.node), rollout },
  };
}

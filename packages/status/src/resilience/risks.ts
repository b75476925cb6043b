/** Weak points that do not make the loss of a node fatal, but cause an outage or a second copy in another way. */
import { outletViolations } from '@systole/admission/lint/fence-outlets';
import { unconfirmedCycles } from '@systole/admission/lint/fence-parameters';
import { quorumFacts } from '@systole/admission/lint/split';
import { unfencedWait } from '@systole/admission/lint/unfenced-wait';
import { splitBrainHazards } from '@systole/admission/lint/volumes';
import type { WeakPoint } from '@systole/api';
import {
  type Cib,
  clusterOption,
  clusterRecoveryClass,
  configuredNames,
  hasSelfHealingDefault,
  volumesOf,
  watchdogTimeoutMs,
} from '@systole/cib';
import { promotionRisks } from '@systole/diagnostics/findings/postgresql';
import { describeHazards, isInformational } from '@systole/diagnostics/findings/unit-hazards';
import { standbyProblems } from '../standby/published-problems.ts';
import { FencingCoverage } from './fencing-coverage.ts';
import { listed, type LossFacts, membersIn } from './loss-facts.ts';
import { missingEvidence } from './missing-evidence.ts';
import { deviceWeakPoints, enableFencing, linkWeakPoints, splitBrainWeakPoints } from './quorum.ts';

/** The most serious first. */
export const risksOf = (facts: LossFacts): readonly WeakPoint[] => [
  ...fencingDisabled(facts),
  ...unprotectedVolumes(facts),
  ...splitBrainWeakPoints(facts),
  ...riskyFenceDevices(facts),
  ...[...standbyProblems(facts.cib, facts.report.nodes), ...promotionRisks(facts.cib)].map(({ text, fix }) => ({
    text,
    fix,
  })),
  ...missingEvidence(facts),
  ...unfenceableOfflineNodes(facts),
  ...unitRisks(facts),
  ...deviceWeakPoints(facts),
  ...linkWeakPoints(facts),
  ...disabledDaemons(facts),
];

/** Only a suggestion, so that an upgrade changes no cluster's summary or alerts. */
export const suggestionFor = ({ configuration }: Cib): WeakPoint | undefined =>
  hasSelfHealingDefault(configuration) ? undefined : enableSelfHealing;

const enableSelfHealing: WeakPoint = {
  text: 'self-healing is not enabled by default, so a service that fails on all nodes may stay down until you clean it up',
  fix: 'systole configure rsc_defaults self-healing=true',
};

function fencingDisabled(facts: LossFacts): readonly WeakPoint[] {
  if (clusterOption(facts.cib.configuration, 'fencing-enabled') || membersIn(facts, 'online').length < 2) return [];
  const text =
    'fencing is disabled, so a node that hangs or is cut off may run a second copy of its resources (split brain)';
  const waits = unfencedWait(facts.cib.configuration, quorumFacts(facts.report));
  return [{ text, fix: enableFencing(facts) }, ...waits.map((wait) => ({ text: wait.text, fix: wait.advice }))];
}

const unprotectedVolumes = ({ cib: { configuration }, report }: LossFacts): readonly WeakPoint[] =>
  volumesOf(configuration)
    .flatMap((volume) => splitBrainHazards(configuration, volume, quorumFacts(report)))
    .map(({ text, advice }) => ({ text, fix: advice }));

function riskyFenceDevices({ cib: { configuration } }: LossFacts): readonly WeakPoint[] {
  if (!clusterOption(configuration, 'fencing-enabled')) return [];
  return [...unconfirmedCycles(configuration), ...outletViolations(configuration)]
    .filter(({ level }) => level === 'warning')
    .map(({ text, advice }) => ({ text, fix: advice }));
}

/** After a restart of the whole cluster, a node that has not been seen is fenced before anything starts. */
function unfenceableOfflineNodes(facts: LossFacts): readonly WeakPoint[] {
  const { configuration } = facts.cib;
  const absent = membersIn(facts, 'absent');
  // Nothing is known about the watchdog of an offline node.
  if (
    absent.length === 0 ||
    clusterRecoveryClass(configuration) === 'stateless' ||
    !clusterOption(configuration, 'startup-fencing') ||
    watchdogTimeoutMs(configuration, 1) > 0
  )
    return [];
  const coverage = new FencingCoverage(facts, []);
  return absent
    .filter((node) => coverage.isEnabled && !coverage.canFence(node))
    .map((node) => ({
      text: `${node} is offline and cannot be fenced, so no resource would start after a restart of the whole cluster`,
      fix: coverage.problemOf(node).fix,
    }));
}

/** A stop that is cut short, or a repeated job, causes neither an outage nor a second copy, so only `verify` reports it. */
function unitRisks({ readiness, cib }: LossFacts): readonly WeakPoint[] {
  const byNode = [...readiness].map(([name, { unitHazards = [] }]) => ({ name, unitHazards }));
  return describeHazards(byNode, configuredNames(cib.configuration))
    .filter((hazard) => hazard.kind !== 'stopTimeout' && hazard.kind !== 'persistent' && !isInformational(hazard))
    .map(({ text, advice }) => ({ text, fix: advice }));
}

function disabledDaemons({ readiness }: LossFacts): readonly WeakPoint[] {
  const nodes = listed([...readiness].filter(([, one]) => one.isDisabledAtBoot === true).map(([node]) => node));
  if (nodes === '') return [];
  const text = `the daemon is not enabled at boot on ${nodes}, which would not rejoin after a reboot or fencing`;
  return [{ text, fix: `on ${nodes}, run: systole cluster enable` }];
}

/** Groups findings into incidents, each with its impact, its first cause and one next step. */
import type { Incident, StatusFinding, StatusReport } from '@systole/api';
import { type FindingFacts, noFacts } from '../findings/facts.ts';
import { statusFindings } from '../findings/findings.ts';
import { awaitedNodes } from './awaited-nodes.ts';
import { failedResources } from './failed-resources.ts';
import { failingDependencies } from './failing-dependencies.ts';
import { interruptedServices } from './interrupted-services.ts';
import { lostNodes } from './lost-nodes.ts';
import { lostQuorum } from './lost-quorum.ts';
import { instruction, inWords, remedyStep } from './phrases.ts';
import { plannedAbsences } from './planned-absences.ts';
import { Situation, summaryOf } from './situation.ts';
import { missingPrimaries, stoppedServices } from './stopped-services.ts';
import { postponedServices, unmonitoredServices } from './unfenced-services.ts';
import { unhealthyServices } from './unhealthy-services.ts';
import { unreachableServices } from './unreachable-services.ts';

/** The incidents that the daemon reported. A report that it has not completed yet has none, so they are derived. */
export const statusIncidents = (report: StatusReport, now: number): readonly Incident[] =>
  report.incidents ?? incidentsOf(report, now);

/** Returns all incidents, most severe first. `now` is Unix time in milliseconds. */
export function incidentsOf(report: StatusReport, now: number, facts: FindingFacts = noFacts): readonly Incident[] {
  const findings = statusFindings(report, now);
  if (findings.length === 0) return [];
  const situation = new Situation(report, findings, now, facts);
  // The order matters: an earlier incident claims the findings and stopped services that it explains.
  const explained = [
    lostQuorum,
    failingDependencies,
    unhealthyServices,
    unreachableServices,
    failedResources,
    unmonitoredServices,
    awaitedNodes,
    plannedAbsences,
    lostNodes,
    postponedServices,
    missingPrimaries,
    stoppedServices,
  ].flatMap((find) => find(situation));
  const incidents = [...explained, ...interruptedServices(situation, explained), ...remaining(situation)];
  return incidents.toSorted((a, b) => urgency[a.level] - urgency[b.level]);
}

const urgency: Readonly<Record<Incident['level'], number>> = { down: 0, error: 1, warning: 2, note: 3 };

/** Findings whose time is that of an event. */
const pastEvents = /^(?:fencing\.(?:done|failed|setback)|node\.rebooted|deploy\.failed|resource\.(?:twice|failures))$/u;

/** Every other finding is an incident of its own, except that one is shown for all nodes that have the same. */
function remaining(situation: Situation): readonly Incident[] {
  const signature = ({ code, level, text, cause, about: { node } }: StatusFinding): string =>
    JSON.stringify([code, level, ...[text, cause].map((part) => (node === undefined ? part : part?.split(node)))]);
  return [
    ...Map.groupBy(
      situation.claimFindings(() => true),
      signature,
    ).values(),
  ].map((alike) => {
    const [{ code, level, text, cause, advice, output, cures, since }] = alike as [StatusFinding];
    const summary = summaryOf(alike);
    const steps = [
      ...(advice === undefined ? [] : [instruction(advice)]),
      ...(advice?.includes('systole ') === true ? [] : cures.slice(0, 1).map(remedyStep)),
    ];
    return {
      ...summary,
      // The title names the first node, so the time must be that node's.
      ...(since === undefined ? {} : { since }),
      key: `${code} ${text}`,
      level,
      title: text,
      ...(pastEvents.test(code) ? { isPast: true } : {}),
      details: [
        ...(cause === undefined ? [] : [cause]),
        // The title may name no node, or several, so the list includes the first.
        ...(summary.nodes.length > 1 ? [`Affected nodes: ${inWords(summary.nodes)}.`] : []),
      ],
      ...(output === undefined ? {} : { output }),
      ...(steps.length === 0 ? {} : { next: steps.join('. ') }),
    };
  });
}

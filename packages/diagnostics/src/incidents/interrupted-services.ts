/** The incident for services whose move, start or tolerated check failure has lasted so long that it is an outage. */
import type { Incident, StatusReport } from '@systole/api';
import { namesIn } from '@systole/api/resource-names';
import { historyCommand } from '@systole/cib';
import { diagnosticText, sh } from '@systole/kernel';
import { are } from './phrases.ts';
import { type Situation, summaryOf } from './situation.ts';

/** Omits the services that one of the `earlier` incidents already reports as down. */
export function interruptedServices(situation: Situation, earlier: readonly Incident[]): readonly Incident[] {
  const { names } = situation;
  const down = earlier.flatMap(({ level, resources }) => (level === 'down' ? resources : []));
  const reported = new Set(down.map((id) => names.serviceOf(id)));
  const findings = situation
    .claimFindings(({ code }) => code === 'resource.interrupted')
    .filter(({ about: { resource = '' } }) => !reported.has(names.serviceOf(resource)));
  const summary = summaryOf(findings);
  const [first] = summary.resources;
  if (first === undefined) return [];
  const progress = situation.claimFindings(
    ({ code, about: { resource = '' } }) =>
      code === 'resource.starting' ||
      code === 'action.waiting' ||
      (code === 'resource.checkFailing' && summary.resources.includes(resource)),
  );
  const isCheckFailing = progress.some(({ code }) => code === 'resource.checkFailing');
  return [
    {
      ...summaryOf([...findings, ...progress]),
      resources: summary.resources,
      key: `resource ${first}`,
      level: 'down',
      title: `${are(names.all(summary.resources))} unavailable`,
      reason: isCheckFailing ? 'a health check keeps failing' : 'a move, restart or failover is taking long',
      details: progress.map(diagnosticText),
      next: nextStep(first, situation.report, isCheckFailing),
    },
  ];
}

function nextStep(name: string, report: StatusReport, isCheckFailing: boolean): string {
  const { running = [], remaining = [] } = report.transition;
  const history = historyCommand(namesIn(report), name);
  if (isCheckFailing)
    return `The cluster waits for health-check-tolerance to expire before it recovers it. For details, run: ${history}`;
  return running.length + remaining.length > 0
    ? `The cluster is still working on it. To follow its steps, run: ${history}`
    : `No action is in progress at the moment. To see why, run: ${sh`systole explain ${namesIn(report).serviceOf(name)}`}`;
}

/** The incident for services whose move or start is taking so long that it is an outage. */
import type { Incident } from '@systole/api';
import { sh } from '@systole/kernel';
import { are, they } from './phrases.ts';
import { type Situation, summaryOf } from './situation.ts';

/** Omits the services that one of the `earlier` incidents already reports as down. */
export function interruptedServices(situation: Situation, earlier: readonly Incident[]): readonly Incident[] {
  const reported = new Set(earlier.flatMap(({ level, resources }) => (level === 'down' ? resources : [])));
  const findings = situation
    .claimFindings(({ code }) => code === 'resource.interrupted')
    .filter(({ about: { resource = '' } }) => !reported.has(resource));
  const summary = summaryOf(findings);
  const [first] = summary.resources;
  if (first === undefined) return [];
  const progress = situation.claimFindings(({ code }) => code === 'resource.starting' || code === 'action.waiting');
  return [
    {
      ...summaryOf([...findings, ...progress]),
      resources: summary.resources,
      key: `resource ${first}`,
      level: 'down',
      title: `${are(summary.resources)} unavailable`,
      reason: `${they(summary.resources)} did not come back quickly after a move, restart or failover`,
      details: progress.map(({ text }) => text),
      next: `The cluster is still working on it. To follow its steps, run: ${sh`systole history resource ${first}`}`,
    },
  ];
}

/** One incident for a service that is left running although its health check fails, with the failures that led to it. */
import type { Incident } from '@systole/api';
import { resourceIdOf } from '@systole/cib';
import { sh } from '@systole/kernel';
import { cleanUp } from '@systole/language/edits/remedies';
import { slowCheckHints } from '../findings/health-checks.ts';
import { distinct, inWords } from './phrases.ts';
import { type Situation, summaryOf } from './situation.ts';

export function unhealthyServices(situation: Situation): readonly Incident[] {
  const unhealthy = situation.claimFindings(({ code }) => code === 'resource.unhealthy');
  return [...Map.groupBy(unhealthy, ({ about }) => about.resource ?? '')].map(([name, own]) => {
    const failures = situation.claimFindings(
      ({ code, about }) => code === 'resource.failures' && about.resource === name,
    );
    const summary = summaryOf([...own, ...failures]);
    const runsOn = distinct(own.map(({ about }) => about.node)).toSorted();
    const cause = own[0]?.cause;
    const tried = situation.report.failures.filter(({ resource }) => resourceIdOf(resource) === name);
    const nodes = distinct([...runsOn, ...tried.map(({ node }) => node)]).toSorted();
    const { reasonCode } = situation.report.degraded?.find(({ resource }) => resourceIdOf(resource) === name) ?? {};
    const part = situation.names.partOf(name);
    const remedy = cleanUp(situation.names, name);
    return {
      ...summary,
      key: `resource ${name}`,
      level: 'error',
      title: `${situation.names.serviceOf(name)} is running on ${inWords(runsOn)}, but is unhealthy`,
      reason: `starting it on ${inWords(nodes)} has not helped`,
      details: [
        ...(cause === undefined ? [] : [cause]),
        'The cause is probably common to these nodes: a dependency such as a database, its files, or the health check itself.',
        ...(part === undefined ? [] : [`To read its log, run: ${sh`systole service logs ${part.service}`}`]),
        ...slowCheckHints(name, part, reasonCode),
      ],
      next: `It is left running. Fix the cause; if it then needs a restart, run: ${remedy.command}`,
      remedies: [remedy],
      nodes,
    };
  });
}

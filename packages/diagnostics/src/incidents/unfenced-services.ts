/** Incidents for services that count as stopped only because their node is offline and fencing is disabled. */
import type { Incident } from '@systole/api';
import { formatTime } from '../text/time.ts';
import { are, instruction, inWords } from './phrases.ts';
import { isOutage, namesOf } from './services.ts';
import { type Situation, summaryOf } from './situation.ts';

/** Services that a daemon left running when it was stopped in maintenance. */
export function unmonitoredServices(situation: Situation): readonly Incident[] {
  return [...(situation.facts.leftRunning ?? [])].flatMap(([node, left]): readonly Incident[] => {
    const names = namesOf(situation.claimStopped((service) => isOutage(service) && left.includes(service.name)));
    if (names.length === 0) return [];
    return [
      {
        ...summaryOf(situation.claimFindings(({ code, about }) => code === 'node.offline' && about.node === node)),
        key: `node ${node}`,
        level: 'warning',
        title: `${are(situation.names.all(names))} not monitored`,
        reason: `the daemon on ${node} was stopped`,
        details: [`It left ${inWords(situation.names.all(names))} running.`],
        next: `On ${node}, run: systole cluster start`,
        resources: names,
      },
    ];
  });
}

/** Services whose recovery waits for a lost node to stop them. */
export function postponedServices(situation: Situation): readonly Incident[] {
  const { report, facts } = situation;
  const { waitsFor } = report.transition;
  const lost = report.nodes
    .filter(({ name, state }) => state === 'offline' && facts.departures.get(name)?.isLost === true)
    .map(({ name }) => name);
  if (waitsFor === undefined || lost.length === 0) return [];
  const names = namesOf(situation.claimStopped(isOutage));
  if (names.length === 0) return [];
  return [
    {
      ...summaryOf(situation.claimFindings(({ code }) => code === 'cluster.waits')),
      key: `resource ${names[0]}`,
      level: 'down',
      title: `${are(situation.names.all(names))} probably down`,
      reason: `recovery waits until ${formatTime(waitsFor.until)}`,
      details: [],
      next: instruction(waitsFor.reason),
      nodes: lost,
      resources: names,
    },
  ];
}

/** A partition without quorum is one incident, however many nodes are missing and services are stopped. */
import type { Incident } from '@systole/api';
import { diagnosticText } from '@systole/kernel';
import { servesStateless } from '../findings/stateless-services.ts';
import { are, instruction, inWords } from './phrases.ts';
import { isOutage, namesOf } from './services.ts';
import { type Situation, summaryOf } from './situation.ts';

const absences: ReadonlySet<string> = new Set(['node.unclean', 'node.offline', 'node.grace', 'resource.nowhere']);
const localCauses: ReadonlySet<string> = new Set([
  'link.addressMissing',
  'link.sendFails',
  'corosync.stopped',
  'node.superseded',
]);

export function lostQuorum(situation: Situation): readonly Incident[] {
  const [lost] = situation.claimFindings(({ code }) => code === 'quorum.lost');
  if (lost === undefined) return [];
  const { node, nodes, quorum } = situation.report;
  const absent = situation.claimFindings(({ code }) => absences.has(code));
  const causes = situation.claimFindings(({ code }) => code.startsWith('peer.') || localCauses.has(code));
  situation.claimStopped(() => true);
  const down = namesOf(situation.services.all.filter(isOutage));
  const missing = nodes.filter(({ kind, state }) => kind === 'member' && state === 'offline').map(({ name }) => name);
  const isExcluded = nodes.some(({ keepsOut }) => keepsOut === true);
  const why = isExcluded || missing.length === 0 ? lost.cause : `it cannot reach ${inWords(missing)}`;
  const specific = causes.find(({ code }) => code !== 'peer.silent');
  // Nodes that are merely silent get long advice about setting up a network, which does not help once services exist.
  const isCutOff = down.length > 0 && specific === undefined && !isExcluded && missing.length > 0;
  const advice = isCutOff
    ? `run systole status on ${missing[0]}. Do not override quorum unless ${are(missing)} powered off.`
    : (specific ?? causes[0] ?? lost).advice;
  const isServing = servesStateless(situation.report, situation.facts);
  const impact =
    down.length === 0
      ? `No ${isServing ? 'other' : 'failed'} service will be recovered.`
      : `${are(situation.names.all(down))} not running here${missing.length === 0 ? '' : `, but may be on ${inWords(missing)}`}.`;
  return [
    {
      ...summaryOf([lost, ...causes]),
      key: 'quorum',
      level: down.length === 0 ? 'error' : 'down',
      title: `${node} has no quorum`,
      reason: why === undefined ? quorum.reason : `${why} (${quorum.reason})`,
      details: [
        ...(isServing ? ['Stateless services are still being served.'] : []),
        ...(causes.length > 0 && down.length === 0 ? [] : [impact]),
        ...causes.map(diagnosticText),
      ],
      ...(advice === undefined ? {} : { next: instruction(advice) }),
      resources: down,
      nodes: [node, ...missing],
      codes: summaryOf([lost, ...causes, ...absent]).codes,
    },
  ];
}

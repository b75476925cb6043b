/** One incident for all databases and volumes that have no primary because the node with their newest data is offline. */
import type { Incident, StatusFinding } from '@systole/api';
import { diagnosticText } from '@systole/kernel';
import { nodesWithNewerData } from '../findings/missing-primary.ts';
import { isOutOfSync, isVolumeCopy, type Replica, replicasIn } from '../findings/replicas.ts';
import { adviceWithoutPeer } from '../findings/volume-copies.ts';
import { are, distinct, inWords } from './phrases.ts';
import { dependentsText, namesOf } from './services.ts';
import { type Situation, summaryOf } from './situation.ts';

const replicasOf = ({ about }: StatusFinding, { services }: Situation): readonly Replica[] =>
  replicasIn(services.all.flatMap(({ top, rows }) => (top === about.resource ? rows : [])));

export function awaitedNodes(situation: Situation): readonly Incident[] {
  const { report } = situation;
  const offline = report.nodes.filter(({ state, unclean }) => state === 'offline' && unclean !== true);
  const awaitedBy = (finding: StatusFinding): readonly string[] => {
    if (finding.code !== 'resource.unpromoted') return [];
    const replicas = replicasOf(finding, situation);
    if (replicas.length === 0 || !replicas.every(isOutOfSync)) return [];
    const volume = replicas[0]?.replication.volume;
    // The only current copy has a problem of its own.
    if (volume?.soleCopy === 'self') return [];
    const nodes = volume === undefined ? nodesWithNewerData(replicas, report).nodes : [volume.peer];
    return nodes.filter((node) => offline.some(({ name }) => name === node));
  };
  const unpromoted = situation.claimFindings((finding) => awaitedBy(finding).length > 0);
  return [...Map.groupBy(unpromoted, (one) => awaitedBy(one).join()).values()].map((alike) =>
    incidentOf(alike, distinct(alike.flatMap(awaitedBy)), situation),
  );
}

function incidentOf(unpromoted: readonly StatusFinding[], nodes: readonly string[], situation: Situation): Incident {
  const { services, names } = situation;
  const clones = summaryOf(unpromoted).resources;
  const members = namesOf(services.all.filter(({ top }) => clones.includes(top)));
  const dependents = namesOf(
    situation.claimStopped((one) => services.prerequisitesOf(one).some(({ top }) => clones.includes(top))),
  );
  // The reports of the standbys only repeat the cause, each with a way to lose data.
  const consequences = situation.claimFindings(
    ({ code, about }) => code.startsWith('replica.') && members.includes(about.resource ?? ''),
  );
  const ofNodes = situation.claimFindings(
    ({ code, about }) => (code === 'node.offline' || code === 'fencing.done') && nodes.includes(about.node ?? ''),
  );
  const absences = ofNodes.filter(({ code }) => code === 'node.offline');
  const down = distinct(clones.map((id) => names.serviceOf(id)));
  const [who, is] = [inWords(nodes), nodes.length === 1 ? 'it is' : 'they are'];
  const how = nodes.length === 1 ? absences[0]?.advice : undefined;
  const [copy, ...others] = unpromoted.flatMap((one) => replicasOf(one, situation));
  const otherwise =
    copy !== undefined && isVolumeCopy(copy) && others.length === 0
      ? adviceWithoutPeer(copy)
      : `Only if ${is} lost permanently, find the way to continue with older data in: systole status full`;
  return {
    ...summaryOf([...unpromoted, ...consequences, ...ofNodes]),
    key: `resource ${clones[0]}`,
    level: 'down',
    title: `${are(down)} down`,
    reason: `${are(nodes)} offline, and may have the newest data`,
    details: [...absences.map(diagnosticText), ...dependentsText(dependents, clones, names)],
    next: `Bring back ${who}${how === undefined ? '' : `: ${how}`}. ${otherwise}`,
    remedies: summaryOf(absences).remedies,
    resources: distinct([...clones, ...members, ...dependents]),
    nodes,
  };
}

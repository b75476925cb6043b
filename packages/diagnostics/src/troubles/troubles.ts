/** What is wrong with the cluster by its status, why, and what cures it. */
import type { StatusReport, Trouble } from '@systole/api';
import { sh } from '@systole/kernel';
import { machineTroubles, storageAdvice } from './machine-troubles.ts';
import { formatSpan, formatTime } from '../text/time.ts';
import { endMaintenance, startAll, takeBack } from '@systole/language/edits/cures';
import { noFacts, type TroubleFacts } from './facts.ts';
import { fencingTroubles } from './fencing-troubles.ts';
import { configurationTroubles } from './invalid-configuration.ts';
import { lockWaits } from './lock-waits.ts';
import { outdatedTroubles } from './outdated-copies.ts';
import { listed, told } from './names.ts';
import { nameTroubles, nodeTroubles, watchdogTroubles } from './node-troubles.ts';
import { orderedBy } from './ordered-by.ts';
import { resourceTroubles } from './resource-troubles.ts';
import { waitingNotes } from './waiting-actions.ts';

/** As the daemon tells them; one of an earlier release leaves that to who asks. */
export const troublesIn = (report: StatusReport, now = Date.now()): readonly Trouble[] =>
  report.troubles ?? troubles(report, now);

/** All that is wrong, the worst first. `now` is milliseconds since 1970. */
export function troubles(report: StatusReport, now = Date.now(), facts: TroubleFacts = noFacts): readonly Trouble[] {
  const found: readonly Trouble[] = [
    ...corosyncTroubles(report, facts),
    ...quorumLoss(report, facts),
    ...changeTroubles(report),
    ...twiceTroubles(report),
    ...quorumTroubles(report),
    ...modeTroubles(report, facts),
    ...report.nodes.flatMap((node) => [...nameTroubles(node), ...nodeTroubles(node, report, facts)]),
    ...watchdogTroubles(report, facts),
    ...machineTroubles(report),
    ...resourceTroubles(report, facts),
    ...moveNotes(report, facts),
    ...waitingNotes(report),
    ...linkTroubles(report, facts),
    ...configurationTroubles(facts),
    ...clockTroubles(report, facts),
    ...diskTroubles(report),
    ...alertTroubles(report),
    ...certificateTroubles(report, facts),
    ...siteTroubles(report),
    ...outdatedTroubles(report),
    ...lockWaits(report.lockspaces),
    ...report.messages.map(({ level, text }) => ({ code: 'configuration.message', level, text, about: {}, cures: [] })),
    ...fencingTroubles(report, now),
  ];
  return found.toSorted((a, b) => urgency[a.level] - urgency[b.level]);
}

const urgency: Readonly<Record<Trouble['level'], number>> = { error: 0, warning: 1, note: 2 };

function quorumLoss(report: StatusReport, { quorumLostAt }: TroubleFacts): readonly Trouble[] {
  const { quorate, quorum, dc, nodes } = report;
  const rest = { about: {}, cures: [] };
  if (quorate) {
    if (dc !== undefined) return [];
    const advice = 'wait some seconds; if it stays so: systole history';
    return [{ ...rest, code: 'dc.none', level: 'warning', text: 'no node leads yet', advice }];
  }
  const { loss, reason } = quorum;
  return [
    {
      ...rest,
      code: 'quorum.lost',
      level: 'error',
      text: `no quorum: ${reason}`,
      ...(keptOut(report) ?? whoIsMissing(nodes)),
      ...(quorumLostAt === undefined ? {} : { since: quorumLostAt }),
    },
    ...(loss === undefined || loss === reason
      ? []
      : [{ ...rest, code: 'configuration.lost', level: 'error' as const, text: loss }]),
  ];
}

function whoIsMissing(nodes: StatusReport['nodes']): Pick<Trouble, 'cause' | 'advice'> {
  const missing = nodes.filter(({ kind, state }) => kind === 'member' && state === 'offline').map(({ name }) => name);
  return {
    ...(missing.length === 0 ? {} : { cause: `${listed(missing)} ${missing.length === 1 ? 'is' : 'are'} missing` }),
    advice: 'look at the other nodes and the network between; systole quorum status says who is missing',
  };
}

function keptOut({ node, nodes }: StatusReport): Pick<Trouble, 'cause' | 'advice'> | undefined {
  const others = nodes.filter(({ keepsOut }) => keepsOut === true).map(({ name }) => name);
  if (others.length === 0) return undefined;
  return {
    cause: `the cluster goes on with quorum on ${listed(others)}, and does not let ${node} in at present`,
    advice: `systole status on ${others[0]} says why; if ${node} was lost too often, there: ${sh`systole node readmit ${node}`}`,
  };
}

const corosyncTroubles = ({ node }: StatusReport, { isWithoutCorosync = false }: TroubleFacts): readonly Trouble[] =>
  isWithoutCorosync
    ? [
        {
          code: 'corosync.stopped',
          level: 'error',
          text: `Corosync does not run on ${node}, and the nodes speak through it: ${node} hears no other`,
          advice: 'start it there: systemctl start corosync',
          about: { node },
          cures: [],
        },
      ]
    : [];

function certificateTroubles({ node }: StatusReport, { certificateProblem: cause }: TroubleFacts): readonly Trouble[] {
  if (cause === undefined) return [];
  const text = `the certificate that ${node} shows to browsers and monitoring has to be renewed`;
  const advice = 'replace the files that console.certificate and console.key name there; they are read each minute';
  return [{ code: 'console.certificate', level: 'warning', text, cause, advice, about: { node }, cures: [] }];
}

/** Changes of the configuration that cannot be made, or are not in force. */
function changeTroubles(report: StatusReport): readonly Trouble[] {
  const { changesRefused, gaveWay } = report;
  const found: Trouble[] = [];
  if (changesRefused !== undefined)
    found.push({
      code: 'configuration.refused',
      level: 'error',
      text: `no change of the configuration can be made: ${changesRefused}`,
      advice: storageAdvice(report),
      about: {},
      cures: [],
    });
  if (gaveWay !== undefined) {
    const { epoch, what } = gaveWay;
    found.push({
      code: 'configuration.gaveWay',
      level: 'warning',
      text: `not in force: ${what}`,
      advice: `what they were: systole history diff ${epoch} live; to have them back: systole history restore ${epoch}; this ends with the next change of the configuration`,
      about: {},
      cures: [],
    });
  }
  return found;
}

const twiceTroubles = ({ ranTwice = [] }: StatusReport): readonly Trouble[] =>
  ranTwice.map(({ resource, nodes, at }) => ({
    code: 'resource.twice',
    level: 'error',
    text: `${resource} ran on ${nodes.join(' and ')} at once: what it wrote may be damaged`,
    since: at * 1000,
    advice: `check its data; how it came: ${sh`systole history resource ${resource}`}; once that is seen to: ${sh`systole resource cleanup ${resource}`}`,
    about: { resource },
    cures: [],
  }));

/** What makes the next loss of a node worse than it need be, and what the cluster waits for. */
function quorumTroubles({ quorum, quorate, transition }: StatusReport): readonly Trouble[] {
  const { device, warnings = [] } = quorum;
  const rest = { about: {}, cures: [] };
  const found: Trouble[] = warnings.map((text) => ({
    ...rest,
    code: 'quorum.setting',
    level: 'warning',
    text,
    advice: 'take that setting out of `quorum` in the file of each node, and restart its daemon',
  }));
  if (device?.kind === 'arbiter' && !device.hasVoted) {
    const effect = quorate ? ': if a node is lost now, the others may have to stop everything' : '';
    found.push({
      ...rest,
      code: 'quorum.arbiter',
      level: 'warning',
      text: `the arbiter gives no vote${effect}`,
      advice: 'look whether systole-arbiter runs on its machine, and whether the nodes reach it',
    });
  }
  if (transition.waitsFor !== undefined) {
    const { reason, until } = transition.waitsFor;
    const text = `nothing is begun before ${formatTime(until)}: ${reason}`;
    found.push({ ...rest, code: 'cluster.waits', level: 'note', text });
  }
  return found;
}

/** What holds for the whole cluster, and makes it do less than people count on. */
const modeTroubles = ({ modes = [] }: StatusReport, { authorOf }: TroubleFacts): readonly Trouble[] =>
  modes.map((mode): Trouble => {
    switch (mode) {
      case 'maintenance':
        return {
          code: 'cluster.maintenance',
          level: 'warning',
          text: 'the whole cluster is in maintenance: nothing is monitored, recovered or moved',
          ...orderedBy(authorOf(undefined, 'maintenance-mode')),
          about: {},
          cures: [endMaintenance],
        };
      case 'stop-all':
        return {
          code: 'cluster.stopped',
          level: 'warning',
          text: 'stop-all-resources is set: everything is kept stopped',
          ...orderedBy(authorOf(undefined, 'stop-all-resources')),
          about: {},
          cures: [startAll],
        };
    }
  });

/** Moves that are under way, and what earlier ones have left in the configuration. */
function moveNotes({ moving = [], transition }: StatusReport, { leftovers }: TroubleFacts): readonly Trouble[] {
  const notes = moving.map(({ resource, from, to, orderedBy: dc }): Trouble => ({
    code: 'resource.moving',
    level: 'note',
    text: `${resource} is moving from ${from} to ${to}${dc === undefined ? '' : ` (ordered by ${dc})`}`,
    about: { resource },
    cures: [],
  }));
  if (transition.state !== 'idle') return notes;
  const kept = leftovers.filter(({ isBan }) => !isBan);
  if (told(kept.map(({ id }) => id)).length < kept.length) {
    const text = `${listed(kept.map(({ id }) => id))} still bind resources that were moved`;
    const advice = 'to take one back: systole resource clear RESOURCE';
    return [...notes, { code: 'move.leftover', level: 'note', text, advice, about: {}, cures: [] }];
  }
  return [
    ...notes,
    ...kept.map(({ id, resource, node }): Trouble => ({
      code: 'move.leftover',
      level: 'note',
      text: `${id} still binds ${resource}${node === undefined ? '' : ` to ${node}`}, since it was moved`,
      about: { resource },
      cures: [takeBack('preference', resource)],
    })),
  ];
}

const linkTroubles = ({ node }: StatusReport, { downLinks }: TroubleFacts): readonly Trouble[] =>
  downLinks.map(({ link, peer }) => ({
    code: 'link.down',
    level: 'warning',
    text: `link ${link} from ${node} to ${peer} is down: if the other one fails too, they lose each other`,
    advice: 'look at its cable, switch and addresses; systole net status',
    about: { node: peer },
    cures: [],
  }));

/** More than that makes rules with dates and the story of several nodes hard to read, and certificates fail. */
const skewMs = 5000;

const clockTroubles = ({ node }: StatusReport, { clocks }: TroubleFacts): readonly Trouble[] =>
  clocks
    .filter(({ aheadMs }) => Math.abs(aheadMs) >= skewMs)
    .map(({ peer, aheadMs }) => ({
      code: 'clock.skew',
      level: 'warning',
      text: `the clock of ${peer} is ${formatSpan(Math.abs(aheadMs))} ${aheadMs > 0 ? 'ahead of' : 'behind'} that of ${node}`,
      advice: 'let both be set by the same time servers: timedatectl, chronyc tracking',
      about: { node: peer },
      cures: [],
    }));

/** Fencing disks that the answering node cannot read. */
const diskTroubles = ({ node, selfFencing }: StatusReport): readonly Trouble[] =>
  (selfFencing?.disks ?? [])
    .filter(({ isSeen }) => !isSeen)
    .map(({ disk, problem }) => ({
      code: 'disk.unread',
      level: 'warning',
      text: `${node} cannot read its disk ${disk}${problem === undefined ? '' : `: it ${problem}`}`,
      advice: 'mend the path to it: with too few disks and without quorum this node resets itself; systole sbd status',
      about: { node },
      cures: [],
    }));

/** Known to the node that asks for the site. */
const siteTroubles = ({ site }: StatusReport): readonly Trouble[] =>
  (site?.tickets ?? []).flatMap(({ id, lentBy, missing }): readonly Trouble[] =>
    missing.length === 0
      ? []
      : [
          {
            code: 'ticket.voterMissing',
            level: 'warning',
            text: `the ticket ${id} is lent by ${lentBy.join(' and ')}, and not by ${missing.join(' and ')}`,
            advice: `with a majority it stays here; see whether ${missing.join(' and ')} can be reached on port 5416`,
            about: {},
            cures: [],
          },
        ],
  );

const alertTroubles = ({ node, alertFailures = [] }: StatusReport): readonly Trouble[] =>
  alertFailures.map(({ alert, recipient, count, at, problem }) => ({
    code: 'alert.failed',
    level: 'warning',
    text: `alert ${alert} from ${node}${recipient === '' ? '' : ` to ${recipient}`} failed ${count} times in a row, last ${formatTime(at)}`,
    cause: problem,
    advice: `what was not told: ${sh`systole history events 1d alert ${alert}`}; its settings: ${sh`systole configure show ${alert}`}`,
    about: { node },
    cures: [],
  }));

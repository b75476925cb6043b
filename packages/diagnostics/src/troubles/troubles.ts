/** Derives findings from a status report: what is wrong with the cluster, why, and how to fix it. */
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

/** Returns the findings that the daemon reported, or derives them if it is an older release that reports none. */
export const troublesIn = (report: StatusReport, now = Date.now()): readonly Trouble[] =>
  report.troubles ?? troubles(report, now);

/** Returns all findings, most severe first. `now` is Unix time in milliseconds. */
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
    const advice = 'wait a few seconds; if this persists, check systole history';
    return [{ ...rest, code: 'dc.none', level: 'warning', text: 'no DC has been elected yet', advice }];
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
    advice: 'check the other nodes and the network; to see the votes: systole quorum status',
  };
}

function keptOut({ node, nodes }: StatusReport): Pick<Trouble, 'cause' | 'advice'> | undefined {
  const others = nodes.filter(({ keepsOut }) => keepsOut === true).map(({ name }) => name);
  if (others.length === 0) return undefined;
  return {
    cause: `the cluster has quorum on ${listed(others)} and is not admitting ${node} at the moment`,
    advice: `run systole status on ${others[0]} for the reason; if ${node} is quarantined, run there: ${sh`systole node readmit ${node}`}`,
  };
}

const corosyncTroubles = ({ node }: StatusReport, { isWithoutCorosync = false }: TroubleFacts): readonly Trouble[] =>
  isWithoutCorosync
    ? [
        {
          code: 'corosync.stopped',
          level: 'error',
          text: `Corosync is not running on ${node}, so ${node} cannot communicate with the other nodes`,
          advice: 'start it on that node: systemctl start corosync',
          about: { node },
          cures: [],
        },
      ]
    : [];

function certificateTroubles({ node }: StatusReport, { certificateProblem: cause }: TroubleFacts): readonly Trouble[] {
  if (cause === undefined) return [];
  const text = `the TLS certificate that ${node} uses for the console and metrics must be renewed`;
  const advice =
    'replace the files named by console.certificate and console.key on that node; they are reloaded every minute';
  return [{ code: 'console.certificate', level: 'warning', text, cause, advice, about: { node }, cures: [] }];
}

/** Reports that configuration changes are being refused, or that some were superseded. */
function changeTroubles(report: StatusReport): readonly Trouble[] {
  const { changesRefused, gaveWay } = report;
  const found: Trouble[] = [];
  if (changesRefused !== undefined)
    found.push({
      code: 'configuration.refused',
      level: 'error',
      text: `the configuration cannot be changed: ${changesRefused}`,
      advice: storageAdvice(report),
      about: {},
      cures: [],
    });
  if (gaveWay !== undefined) {
    const { epoch, what } = gaveWay;
    found.push({
      code: 'configuration.gaveWay',
      level: 'warning',
      text: `superseded and no longer applied: ${what}`,
      advice: `to see the changes: systole history diff ${epoch} live; to restore them: systole history restore ${epoch}; the next configuration change clears this warning`,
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
    text: `${resource} ran on ${nodes.join(' and ')} at the same time (split brain): its data may be corrupt`,
    since: at * 1000,
    advice: `check its data; to see what happened: ${sh`systole history resource ${resource}`}; afterwards, clear this error: ${sh`systole resource cleanup ${resource}`}`,
    about: { resource },
    cures: [],
  }));

/**
 * Reports quorum conditions that would make the next node failure worse, and any delay that the cluster is waiting out.
 */
function quorumTroubles({ quorum, quorate, transition }: StatusReport): readonly Trouble[] {
  const { device, warnings = [] } = quorum;
  const rest = { about: {}, cures: [] };
  const found: Trouble[] = warnings.map((text) => ({
    ...rest,
    code: 'quorum.setting',
    level: 'warning',
    text,
    advice: 'remove that setting from `quorum` in /etc/systole/systole.yaml on each node, and restart the daemon',
  }));
  if (device?.kind === 'arbiter' && !device.hasVoted) {
    const effect = quorate ? ': if a node fails now, the others may lose quorum and stop all resources' : '';
    found.push({
      ...rest,
      code: 'quorum.arbiter',
      level: 'warning',
      text: `the arbiter is not voting${effect}`,
      advice: 'check that systole-arbiter is running and that the nodes can reach it',
    });
  }
  if (transition.waitsFor !== undefined) {
    const { reason, until } = transition.waitsFor;
    const text = `no actions will start before ${formatTime(until)}: ${reason}`;
    found.push({ ...rest, code: 'cluster.waits', level: 'note', text });
  }
  return found;
}

/** Reports cluster-wide modes in which the cluster does less than operators would expect. */
const modeTroubles = ({ modes = [] }: StatusReport, { authorOf }: TroubleFacts): readonly Trouble[] =>
  modes.map((mode): Trouble => {
    switch (mode) {
      case 'maintenance':
        return {
          code: 'cluster.maintenance',
          level: 'warning',
          text: 'the cluster is in maintenance mode: no resource is monitored, recovered or moved',
          ...orderedBy(authorOf(undefined, 'maintenance-mode')),
          about: {},
          cures: [endMaintenance],
        };
      case 'stop-all':
        return {
          code: 'cluster.stopped',
          level: 'warning',
          text: 'stop-all-resources is set: all resources are kept stopped',
          ...orderedBy(authorOf(undefined, 'stop-all-resources')),
          about: {},
          cures: [startAll],
        };
    }
  });

/** Reports moves in progress, and constraints that earlier moves left in the configuration. */
function moveNotes({ moving = [], transition }: StatusReport, { leftovers }: TroubleFacts): readonly Trouble[] {
  const notes = moving.map(({ resource, from, to, orderedBy: dc }): Trouble => ({
    code: 'resource.moving',
    level: 'note',
    text: `${resource} is moving from ${from} to ${to}${dc === undefined ? '' : ` (initiated by ${dc})`}`,
    about: { resource },
    cures: [],
  }));
  if (transition.state !== 'idle') return notes;
  const kept = leftovers.filter(({ isBan }) => !isBan);
  if (told(kept.map(({ id }) => id)).length < kept.length) {
    const text = `constraints from earlier moves are still in effect: ${listed(kept.map(({ id }) => id))}`;
    const advice = 'to remove one: systole resource clear RESOURCE';
    return [...notes, { code: 'move.leftover', level: 'note', text, advice, about: {}, cures: [] }];
  }
  return [
    ...notes,
    ...kept.map(({ id, resource, node }): Trouble => ({
      code: 'move.leftover',
      level: 'note',
      text: `${id} from an earlier move still pins ${resource}${node === undefined ? '' : ` to ${node}`}`,
      about: { resource },
      cures: [takeBack('preference', resource)],
    })),
  ];
}

const linkTroubles = ({ node }: StatusReport, { downLinks }: TroubleFacts): readonly Trouble[] =>
  downLinks.map(({ link, peer }) => ({
    code: 'link.down',
    level: 'warning',
    text: `link ${link} from ${node} to ${peer} is down: if the remaining link fails too, they lose contact`,
    advice: 'check its cable, switch and IP addresses; for details: systole net status',
    about: { node: peer },
    cures: [],
  }));

/**
 * Clock skew worth a warning: it affects time-based rules, the order of events from different nodes, and certificate
 * validation.
 */
const skewMs = 5000;

const clockTroubles = ({ node }: StatusReport, { clocks }: TroubleFacts): readonly Trouble[] =>
  clocks
    .filter(({ aheadMs }) => Math.abs(aheadMs) >= skewMs)
    .map(({ peer, aheadMs }) => ({
      code: 'clock.skew',
      level: 'warning',
      text: `the clock of ${peer} is ${formatSpan(Math.abs(aheadMs))} ${aheadMs > 0 ? 'ahead of' : 'behind'} that of ${node}`,
      advice: 'synchronize both with the same time servers; check with timedatectl or chronyc tracking',
      about: { node: peer },
      cures: [],
    }));

/** Reports SBD disks that the local node cannot read. */
const diskTroubles = ({ node, selfFencing }: StatusReport): readonly Trouble[] =>
  (selfFencing?.disks ?? [])
    .filter(({ isSeen }) => !isSeen)
    .map(({ disk, problem }) => ({
      code: 'disk.unread',
      level: 'warning',
      text: `${node} cannot read its SBD disk ${disk}${problem === undefined ? '' : `: it ${problem}`}`,
      advice:
        'repair the path to the disk: a node that has too few disks and no quorum resets itself; for details: systole sbd status',
      about: { node },
      cures: [],
    }));

/**
 * Reports voters that have not confirmed a ticket's lease. Only the node that requests leases for the site has this
 * information.
 */
const siteTroubles = ({ site }: StatusReport): readonly Trouble[] =>
  (site?.tickets ?? []).flatMap(({ id, lentBy, missing }): readonly Trouble[] =>
    missing.length === 0
      ? []
      : [
          {
            code: 'ticket.voterMissing',
            level: 'warning',
            text: `the lease on ticket ${id} is confirmed by ${lentBy.join(' and ')}, but not by ${missing.join(' and ')}`,
            advice: `the ticket stays at this site while it has a majority; check that ${missing.join(' and ')} can be reached on port 5416`,
            about: {},
            cures: [],
          },
        ],
  );

const alertTroubles = ({ node, alertFailures = [] }: StatusReport): readonly Trouble[] =>
  alertFailures.map(({ alert, recipient, count, at, problem }) => ({
    code: 'alert.failed',
    level: 'warning',
    text: `alert ${alert} from ${node}${recipient === '' ? '' : ` to ${recipient}`} failed ${count} times in a row, most recently at ${formatTime(at)}`,
    cause: problem,
    advice: `undelivered notifications: ${sh`systole history events 1d alert ${alert}`}; alert settings: ${sh`systole configure show ${alert}`}`,
    about: { node },
    cures: [],
  }));

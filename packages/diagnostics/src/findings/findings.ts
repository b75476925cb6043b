/** Derives findings from a status report: what is wrong with the cluster, why, and how to fix it. */
import type { StatusReport, StatusFinding } from '@systole/api';
import { namesIn } from '@systole/api/resource-names';
import { commandFor, historyCommand } from '@systole/cib';
import { listed, printable, sh } from '@systole/kernel';
import { endMaintenance, startAll, removeConstraint } from '@systole/language/edits/remedies';
import { formatSpan, formatTime } from '../text/time.ts';
import { noFacts, type FindingFacts } from './facts.ts';
import { fenceDeviceFindings } from './fence-devices.ts';
import { fencingFindings } from './fencing.ts';
import { impairedStandbyFindings } from './impaired-standbys.ts';
import { interruptionFindings, slowStartFindings } from './interruptions.ts';
import { configurationFindings } from './invalid-configuration.ts';
import { localDataNotes } from './local-data.ts';
import { lockWaits } from './lock-waits.ts';
import { machineFindings, storageAdvice } from './machines.ts';
import { groupNames } from './names.ts';
import { networkFindings } from './network.ts';
import {
  missingWatchdogFindings,
  nameFindings,
  nodeFindings,
  quorumEndingFindings,
  watchdogFindings,
} from './nodes.ts';
import { backupFindings } from './backups.ts';
import { jobFindings } from './jobs.ts';
import { outdatedFindings } from './outdated-copies.ts';
import { versionFindings } from './service-versions.ts';
import { procedureFindings } from './procedure.ts';
import { quorumDeviceFindings } from './quorum-device.ts';
import { pendingReplicaNotes, repairedCopyNotes, replicaFindings, stoppedCopyFindings } from './replicas.ts';
import { requestedBy } from './requested-by.ts';
import { resourceFindings } from './resources.ts';
import { rollingRestartFindings } from './rolling-restarts.ts';
import { settingsFindings } from './settings.ts';
import { servesStateless } from './stateless-services.ts';
import { uncleanRebootFindings } from './unclean-reboots.ts';
import { preventionAdvice } from './unit-hazards.ts';
import { reachabilityFindings } from './unreachable-services.ts';
import { startingNotes, waitingNotes } from './waiting-actions.ts';

/** The findings that the daemon reported. A report that it has not completed yet has none, so they are derived. */
export const statusFindings = (report: StatusReport, now: number): readonly StatusFinding[] =>
  report.troubles ?? collectFindings(report, now);

/** Returns all findings, most severe first. `now` is Unix time in milliseconds. */
export function collectFindings(
  report: StatusReport,
  now: number,
  facts: FindingFacts = noFacts,
): readonly StatusFinding[] {
  const found: readonly StatusFinding[] = [
    ...corosyncFindings(report, facts),
    ...quorumLoss(report, facts),
    ...networkFindings(report.node, facts.networkProblems),
    ...settingsFindings(facts.settingsProblems),
    ...changeFindings(report),
    ...multipleActiveFindings(report),
    ...quorumFindings(report),
    ...quorumEndingFindings(report),
    ...modeFindings(report, facts),
    ...report.nodes.flatMap((node) => [...nameFindings(node), ...nodeFindings(node, report, facts)]),
    ...watchdogFindings(report, facts),
    ...missingWatchdogFindings(report, facts),
    ...machineFindings(report),
    ...rollingRestartFindings(report),
    ...resourceFindings(report, facts),
    ...impairedStandbyFindings(report),
    ...reachabilityFindings(report),
    ...interruptionFindings(report, now, facts),
    ...slowStartFindings(report, now, facts),
    ...replicaFindings(report),
    ...repairedCopyNotes(report),
    ...stoppedCopyFindings(report),
    ...pendingReplicaNotes(report),
    ...(facts.databases ?? []),
    ...(facts.deploys ?? []),
    ...procedureFindings(report, now),
    ...localDataNotes(report, facts),
    ...moveNotes(report, facts),
    ...startingNotes(report),
    ...waitingNotes(report),
    ...linkFindings(report, facts),
    ...configurationFindings(facts),
    ...clockFindings(report, facts),
    ...diskFindings(report),
    ...alertFindings(report),
    ...certificateFindings(report, facts),
    ...siteFindings(report),
    ...outdatedFindings(report),
    ...versionFindings(report, now),
    ...jobFindings(report),
    ...backupFindings(report),
    ...lockWaits(report),
    ...report.messages.map(({ level, text }) => ({ code: 'configuration.message', level, text, about: {}, cures: [] })),
    ...fencingFindings(report, now, facts),
    ...uncleanRebootFindings(report, now),
    ...fenceDeviceFindings(report, facts),
  ];
  return found.toSorted((a, b) => urgency[a.level] - urgency[b.level]);
}

const urgency: Readonly<Record<StatusFinding['level'], number>> = { error: 0, warning: 1, note: 2 };

function quorumLoss(report: StatusReport, facts: FindingFacts): readonly StatusFinding[] {
  const { quorumLostAt } = facts;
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
      text: `no quorum: ${reason}${servesStateless(report, facts) ? '; stateless services are still being served' : ''}`,
      ...(exclusion(report) ?? missingNodes(nodes)),
      ...(quorumLostAt === undefined ? {} : { since: quorumLostAt }),
    },
    ...(loss === undefined || loss === reason
      ? []
      : [{ ...rest, code: 'configuration.lost', level: 'error' as const, text: loss }]),
  ];
}

function missingNodes(nodes: StatusReport['nodes']): Pick<StatusFinding, 'cause' | 'advice'> {
  const missing = nodes.filter(({ kind, state }) => kind === 'member' && state === 'offline').map(({ name }) => name);
  return {
    ...(missing.length === 0 ? {} : { cause: `${listed(missing)} ${missing.length === 1 ? 'is' : 'are'} missing` }),
    advice: 'check the other nodes and the network; to see the votes: systole quorum status',
  };
}

function exclusion({ node, nodes }: StatusReport): Pick<StatusFinding, 'cause' | 'advice'> | undefined {
  const others = nodes.filter(({ keepsOut }) => keepsOut === true).map(({ name }) => name);
  if (others.length === 0) return undefined;
  return {
    cause: `the cluster has quorum on ${listed(others)} and is not admitting ${node} at the moment`,
    advice: `run systole status on ${others[0]} for the reason; if ${node} is quarantined, run there: ${sh`systole node readmit ${node}`}`,
  };
}

function corosyncFindings({ node }: StatusReport, { isWithoutCorosync }: FindingFacts): readonly StatusFinding[] {
  if (isWithoutCorosync !== true) return [];
  return [
    {
      code: 'corosync.stopped',
      level: 'error',
      text: `Corosync is not running on ${node}, so ${node} cannot communicate with the other nodes`,
      advice: 'start it on that node: systemctl start corosync',
      about: { node },
      cures: [],
    },
  ];
}

function certificateFindings(
  { node }: StatusReport,
  { certificateProblem: cause }: FindingFacts,
): readonly StatusFinding[] {
  if (cause === undefined) return [];
  const text = `the TLS certificate that ${node} uses for the console and metrics must be renewed`;
  const advice =
    'replace the files named by console.certificate and console.key on that node; they are reloaded every minute';
  return [{ code: 'console.certificate', level: 'warning', text, cause, advice, about: { node }, cures: [] }];
}

/** Reports that configuration changes are being refused, or that some were superseded. */
function changeFindings(report: StatusReport): readonly StatusFinding[] {
  const { changesRefused, gaveWay } = report;
  const found: StatusFinding[] = [];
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

const multipleActiveFindings = ({ ranTwice = [], resources }: StatusReport): readonly StatusFinding[] =>
  ranTwice.map(({ resource, nodes, at, isHarmless, externalStarts }) => {
    const names = namesIn({ resources });
    const name = names.of(resource);
    const text = `${name} ran on ${nodes.join(' and ')} at the same time (split brain)`;
    const history = `to see what happened: ${historyCommand(names, resource)}`;
    const common = { code: 'resource.twice', since: at * 1000, about: { resource }, cures: [] };
    if (isHarmless === true) return { ...common, level: 'note', text, advice: history };
    const advice = `check its data; ${history}; afterwards, clear this error: ${commandFor(names, 'cleanup', resource)}`;
    const { agent = '' } = resources.find(({ id }) => id === resource) ?? {};
    const isExplained = externalStarts !== undefined && (externalStarts.length > 0 || !agent.startsWith('lsb:'));
    if (isExplained) {
      const prevention = /^(?:systemd|service|lsb):/u.test(agent) ? `${preventionAdvice(resource)}; ` : '';
      return {
        ...common,
        level: 'warning',
        text: `${name} was started outside the cluster, and ran on ${nodes.join(' and ')} at the same time`,
        ...(externalStarts.length === 0 ? {} : { cause: printable(externalStarts.join('; ')) }),
        advice: `if the copies share data, check it; ${prevention}to clear this warning: ${commandFor(names, 'cleanup', resource)}`,
      };
    }
    if (agent.startsWith('lsb:'))
      return {
        ...common,
        level: 'error',
        text: `the init script of ${resource} reported it as running on ${nodes.join(' and ')} at the same time`,
        cause:
          'either its status action does not exit with 3 when it is stopped, or it ran twice (split brain) and its data may be corrupt',
        advice: `test the script: ${sh`systole ra test ${agent}`}; then ${advice}`,
      };
    return { ...common, level: 'error', text: `${text}: its data may be corrupt`, advice };
  });

/**
 * Reports quorum conditions that would make the next node failure worse, and any delay that the cluster is waiting out.
 */
function quorumFindings({ quorum, quorate, transition }: StatusReport): readonly StatusFinding[] {
  const { warnings = [] } = quorum;
  const rest = { about: {}, cures: [] };
  const found: StatusFinding[] = warnings.map((text) => ({
    ...rest,
    code: 'quorum.setting',
    level: 'warning',
    text,
    advice: 'remove that setting from `quorum` in /etc/systole/systole.yaml on each node, and restart the daemon',
  }));
  found.push(...quorumDeviceFindings(quorum, quorate));
  if (transition.waitsFor !== undefined) {
    const { reason, until } = transition.waitsFor;
    const text = `no actions will start before ${formatTime(until)}: ${reason}`;
    found.push({ ...rest, code: 'cluster.waits', level: 'note', text });
  }
  return found;
}

/** Reports cluster-wide modes in which the cluster does less than operators would expect. */
const modeFindings = ({ modes = [], nodes }: StatusReport, { authorOf }: FindingFacts): readonly StatusFinding[] =>
  modes.map((mode): StatusFinding => {
    switch (mode) {
      case 'maintenance':
        return {
          code: 'cluster.maintenance',
          level: 'warning',
          text: 'the cluster is in maintenance mode: no resource is monitored, recovered or moved',
          ...requestedBy(authorOf(undefined, 'maintenance-mode')),
          about: {},
          // An unclean node would be fenced immediately.
          cures: nodes.some(({ unclean }) => unclean === true) ? [] : [endMaintenance],
        };
      case 'stop-all':
        return {
          code: 'cluster.stopped',
          level: 'warning',
          text: 'stop-all-resources is set: all resources are kept stopped',
          ...requestedBy(authorOf(undefined, 'stop-all-resources')),
          about: {},
          cures: [startAll],
        };
    }
  });

/** Reports moves in progress, and constraints that earlier moves left in the configuration. */
function moveNotes(report: StatusReport, { leftovers }: FindingFacts): readonly StatusFinding[] {
  const { moving = [], transition } = report;
  const notes = moving.map(({ resource, from, to, orderedBy: dc }): StatusFinding => ({
    code: 'resource.moving',
    level: 'note',
    text: `${namesIn(report).of(resource)} is moving from ${from} to ${to}${dc === undefined ? '' : ` (initiated by ${dc})`}`,
    about: { resource },
    cures: [],
  }));
  if (transition.state !== 'idle') return notes;
  const kept = leftovers.filter(({ isBan }) => !isBan);
  const names = namesIn(report);
  if (groupNames(kept.map(({ id }) => id)).length < kept.length) {
    const text = `earlier moves still pin ${listed(kept.map(({ resource }) => names.serviceOf(resource)))}`;
    const advice = `to undo the first: ${commandFor(names, 'clear', kept[0]?.resource ?? '')}`;
    return [...notes, { code: 'move.leftover', level: 'note', text, advice, about: {}, cures: [] }];
  }
  return [
    ...notes,
    ...kept.map(({ id, resource, node }): StatusFinding => ({
      code: 'move.leftover',
      level: 'note',
      text: `${names.isOfService(resource) ? '' : `${id} from `}an earlier move still pins ${names.of(resource)}${node === undefined ? '' : ` to ${node}`}`,
      about: { resource },
      cures: [removeConstraint(names, 'preference', resource)],
    })),
  ];
}

const linkFindings = ({ node }: StatusReport, { downLinks }: FindingFacts): readonly StatusFinding[] =>
  downLinks.map(({ link, peer, isOneWay = false }) => ({
    code: 'link.down',
    level: 'warning',
    text: isOneWay
      ? `link ${link} works in one direction only: ${node} receives packets from ${peer}, but its own do not arrive`
      : `link ${link} from ${node} to ${peer} is down: if the remaining link fails too, they lose contact`,
    advice: `check its ${isOneWay ? 'firewall rules and routes' : 'cable, switch and IP addresses'}; for details: systole net status`,
    about: { node: peer },
    cures: [],
  }));

/**
 * Clock skew worth a warning: it affects time-based rules, the order of events from different nodes, and certificate
 * validation.
 */
const skewMs = 5000;

const clockFindings = ({ node }: StatusReport, { clocks }: FindingFacts): readonly StatusFinding[] =>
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
const diskFindings = ({ node, selfFencing }: StatusReport): readonly StatusFinding[] =>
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
const siteFindings = ({ site }: StatusReport): readonly StatusFinding[] =>
  (site?.tickets ?? [])
    .filter(({ missing }) => missing.length > 0)
    .map(({ id, lentBy: grantedBy, missing }) => ({
      code: 'ticket.voterMissing',
      level: 'warning',
      text: `the lease on ticket ${id} is confirmed by ${grantedBy.join(' and ')}, but not by ${missing.join(' and ')}`,
      advice: `the ticket stays at this site while it has a majority; check that ${missing.join(' and ')} can be reached on port 5416`,
      about: {},
      cures: [],
    }));

const alertFindings = ({ node, alertFailures = [] }: StatusReport): readonly StatusFinding[] =>
  alertFailures.map(({ alert, recipient, count, at, problem }) => ({
    code: 'alert.failed',
    level: 'warning',
    text: `alert ${alert} from ${node}${recipient === '' ? '' : ` to ${recipient}`} failed ${count} times in a row, most recently at ${formatTime(at)}`,
    cause: problem,
    advice: `undelivered notifications: ${sh`systole history events 1d alert ${alert}`}; alert settings: ${sh`systole configure show ${alert}`}`,
    about: { node },
    cures: [],
  }));

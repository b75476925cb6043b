/** Findings about nodes: failures, and temporary states such as standby that should not be forgotten. */
import type { NodeRow, StatusReport, StatusFinding } from '@systole/api';
import { namesIn } from '@systole/api/resource-names';
import { plainIds } from '@systole/cib';
import { defined, listed, sh } from '@systole/kernel';
import { cleanUp, endNodeMaintenance, endStandby, switchOn } from '@systole/language/edits/remedies';
import type { FindingFacts } from './facts.ts';
import { absenceFindings, isKnownAlive } from './fencing.ts';
import { requestedBy } from './requested-by.ts';

export function nodeFindings(node: NodeRow, report: StatusReport, facts: FindingFacts): readonly StatusFinding[] {
  const { name, state, health } = node;
  const about = { node: name };
  // This node's view of that node is stale. The quorum finding explains the situation.
  if (node.keepsOut === true) return [];
  // The reporting node is running, whatever the CIB says about it before it has joined.
  if (state === 'offline' && name === report.node) return [joining(name)];
  const isLost =
    state === 'offline' && !isKnownAlive(node) && (node.unclean === true || node.graceLeftMs !== undefined);
  if (isLost && facts.hasOnlyStateless === true) return [lostWithoutState(node, facts)];
  const absence = absenceFindings(node, report, facts);
  if (absence.length > 0) return absence;
  // A bundle replica is reported as a resource instead.
  if (node.kind === 'guest' && !report.resources.some(({ id }) => id === name)) {
    const unreached = guestFindings(node, report);
    if (unreached.length > 0) return unreached;
  }
  // An offline remote node is reported through its connection resource, and a guest node through its virtual machine.
  if (state === 'offline' && node.kind !== 'member') return [];
  if (state === 'offline') return [offline(node, facts)];
  if (state === 'pending') return [joining(name)];
  if (node.maintenance === true)
    return [
      {
        code: 'node.maintenance',
        level: 'note',
        text: `node ${name} is in maintenance mode: its resources are not managed`,
        ...requestedBy(facts.authorOf(name, 'maintenance')),
        about,
        cures: [endNodeMaintenance(name)],
      },
    ];
  if (node.standbyByFailure === true) return [standbyByFailure(node, report)];
  if (node.standby === true) return [standby(node, report, facts)];
  if (health === undefined) return [];
  const text = `node ${name} reports its health as ${health}`;
  const advice = `see its health attributes: ${sh`systole node show ${name}`}`;
  return [{ code: 'node.health', level: 'warning', text, advice, about, cures: [] }];
}

const joining = (name: string): StatusFinding => ({
  code: 'node.joining',
  level: 'warning',
  text: `node ${name} is joining`,
  about: { node: name },
  cures: [],
});

/** Reports failed connections to a guest node. The connection is implicit, so no resource row shows its failures. */
function guestFindings({ name, machine = name, state }: NodeRow, { failures }: StatusReport): readonly StatusFinding[] {
  const own = failures.filter(({ resource }) => resource === name).toSorted((a, b) => b.last - a.last);
  const [latest] = own;
  if (latest === undefined) return [];
  const { last, reason } = latest;
  const hosts = own.map(({ node }) => node);
  return [
    {
      code: 'node.guestUnreached',
      level: state === 'online' ? 'warning' : 'error',
      text: `the guest node ${name} was unreachable on ${listed([...new Set(hosts)])}, so its virtual machine ${machine} was stopped there`,
      ...(reason === undefined ? {} : { cause: reason }),
      ...(last === 0 ? {} : { since: last * 1000 }),
      advice: `make sure that systole-remote starts when ${machine} boots (docs/how-to/remote-nodes.md)`,
      about: { node: name, resource: machine },
      cures: [cleanUp(plainIds, name)],
    },
  ];
}

function offline({ name }: NodeRow, { departures, devicesFor, isFencingEnabled }: FindingFacts): StatusFinding {
  const departure = departures.get(name);
  // With fencing, a lost node that is not unclean had not joined yet, and ran nothing. Without it, its resources were
  // started elsewhere even if they still run there.
  const isUnproven = departure?.isLost === true && isFencingEnabled !== true;
  const doubt = isUnproven
    ? '; fencing is disabled, so its resources may be running both there and on other nodes (split brain)'
    : '';
  return {
    code: 'node.offline',
    level: 'warning',
    text: `node ${name} is offline`,
    ...(departure === undefined ? {} : { cause: `${departure.text}${doubt}`, since: departure.at }),
    advice: isUnproven
      ? `make sure that ${name} is powered off, or stop any duplicate resources by running on ${name}: systole cluster start`
      : `power it on, check its network, or run on ${name}: systole cluster start`,
    about: { node: name },
    cures: devicesFor(name).length === 0 ? [] : [switchOn(name)],
  };
}

/** Nothing waits for the fencing of this node, so the operator only has to bring it back. */
const lostWithoutState = ({ name }: NodeRow, { departures }: FindingFacts): StatusFinding => ({
  code: 'node.offline',
  level: 'warning',
  text: `node ${name} is offline`,
  cause: 'it stopped responding; stateless services fail over without fencing',
  ...defined({ since: departures.get(name)?.at }),
  advice: `power it on, or check its network and its daemon. If ${name} is still running, it may have the floating IP addresses too`,
  about: { node: name },
  cures: [],
});

/** This kind of standby ends when the failure is cleaned up; `node online` has no effect on it. */
function standbyByFailure({ name }: NodeRow, report: StatusReport): StatusFinding {
  const names = namesIn(report);
  const failed = [
    ...new Set(report.failures.filter(({ node }) => node === name).map(({ resource }) => names.serviceOf(resource))),
  ];
  return {
    code: 'node.standby',
    level: 'warning',
    text: `node ${name} is in standby`,
    cause: 'an operation with on-fail=standby failed there',
    about: { node: name },
    cures: failed.slice(0, 2).map((resource) => cleanUp(names, resource, name)),
  };
}

/**
 * Resources still on the node are expected while a transition is in progress. Once the cluster is idle, they are a
 * problem.
 */
function standby({ name }: NodeRow, { resources, transition }: StatusReport, facts: FindingFacts): StatusFinding {
  const left = [...new Set(resources.filter((row) => row.nodes.includes(name)).map(({ id }) => id))];
  const [first] = left;
  const names = namesIn({ resources }).all(left);
  const rest = {
    code: 'node.standby',
    ...requestedBy(facts.authorOf(name, 'standby')),
    about: { node: name },
    cures: [endStandby(name)],
  };
  const text = `node ${name} is in standby`;
  if (first === undefined) return { ...rest, level: 'note', text: `${text}: it runs no resources` };
  if (transition.state !== 'idle') return { ...rest, level: 'note', text: `${text}: moving ${listed(names)} away` };
  return {
    ...rest,
    level: 'warning',
    text: `${text}, but ${listed(names)} ${names.length === 1 ? 'is' : 'are'} still running there`,
    advice: `for details: ${sh`systole explain ${namesIn({ resources }).serviceOf(first)}`}`,
  };
}

/** Reports a second machine that uses an existing node's name. */
export function nameFindings({ name, claimedFrom }: NodeRow): readonly StatusFinding[] {
  if (claimedFrom === undefined) return [];
  const text = `another machine, ${claimedFrom}, is using the node name ${name} and cannot join`;
  const advice = `give it a unique name or shut it down; to let it replace ${name}: ${sh`systole node readmit ${name}`}`;
  return [{ code: 'node.claimed', level: 'warning', text, advice, about: { node: name }, cures: [] }];
}

/**
 * Reports nodes whose only fencing method is an unusable watchdog. Their resources cannot be recovered if they are
 * lost.
 */
export function watchdogFindings({ nodes }: StatusReport, { devicesFor }: FindingFacts): readonly StatusFinding[] {
  const bare = nodes.filter(
    ({ name, watchdogProblem, isWatchdogMissing }) =>
      watchdogProblem !== undefined && isWatchdogMissing !== true && devicesFor(name).length === 0,
  );
  return [...Map.groupBy(bare, ({ watchdogProblem }) => watchdogProblem)].map(([problem, rows]): StatusFinding => {
    const names = rows.map(({ name }) => name);
    return {
      code: 'node.watchdog',
      level: 'warning',
      text: `${listed(names)} cannot be fenced, because the watchdog is not usable: ${problem}`,
      advice:
        'configure a watchdog with a timeout shorter than fencing-watchdog-timeout: set watchdog and watchdog_timeout in /etc/systole/systole.yaml',
      about: names.length === 1 ? { node: names[0] ?? '' } : {},
      cures: [],
    };
  });
}

export const missingWatchdogFindings = (report: StatusReport, { devicesFor }: FindingFacts): readonly StatusFinding[] =>
  report.nodes
    .filter(({ isWatchdogMissing }) => isWatchdogMissing === true)
    .map(({ name, watchdogProblem }) => {
      const isUnfenceable = watchdogProblem !== undefined && devicesFor(name).length === 0;
      return {
        code: 'node.watchdogMissing',
        level: 'warning',
        text: `${name} has no watchdog device, so it runs only stateless services${isUnfenceable ? ' and cannot be fenced' : ''}`,
        ...defined({ cause: name === report.node ? report.selfFencing?.watchdogProblem : undefined }),
        advice: `on ${name}, load the watchdog driver (such as: modprobe softdog), then run: systole cluster restart`,
        about: { node: name },
        cures: [],
      };
    });

/** Explains why services stop although nothing has failed, and why a shutdown takes long. */
export function quorumEndingFindings({ quorumEnding, resources }: StatusReport): readonly StatusFinding[] {
  if (quorumEnding === undefined || quorumEnding.stops.length === 0) return [];
  const { leaving, stops } = quorumEnding;
  const stopping = listed(stops.map(({ resource, node }) => `${namesIn({ resources }).of(resource)} on ${node}`));
  return [
    {
      code: 'quorum.ending',
      level: 'warning',
      text: `the shutdown of ${listed(leaving.toSorted())} is waiting for ${stopping} to stop`,
      cause: 'the cluster will lose quorum, and a node that still runs services then is reset',
      advice: 'the services start again when enough nodes are back; to avoid this, use: systole node reboot',
      about: {},
      cures: [],
    },
  ];
}

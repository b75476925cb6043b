/** What is wrong with nodes, or was ordered and must not be forgotten. */
import type { NodeRow, StatusReport, Trouble } from '@systole/api';
import { sh } from '@systole/kernel';
import { cleanUp, endNodeMaintenance, endStandby, switchOn } from '@systole/language/edits/cures';
import type { TroubleFacts } from './facts.ts';
import { absenceTroubles } from './fencing-troubles.ts';
import { listed } from './names.ts';
import { orderedBy } from './ordered-by.ts';

export function nodeTroubles(node: NodeRow, report: StatusReport, facts: TroubleFacts): readonly Trouble[] {
  const { name, state, health } = node;
  const about = { node: name };
  // What this node thinks of it is outdated: the loss of quorum tells so.
  if (node.keepsOut === true) return [];
  const absence = absenceTroubles(node, report, facts);
  if (absence.length > 0) return absence;
  // A replica of a bundle has a row among the resources.
  if (node.kind === 'guest' && !report.resources.some(({ id }) => id === name)) {
    const unreached = guestTroubles(node, report);
    if (unreached.length > 0) return unreached;
  }
  // What a remote node wants is told with its connection, and what a guest wants with its machine.
  if (state === 'offline' && node.kind !== 'member') return [];
  if (state === 'offline') return [offline(node, facts)];
  if (state === 'pending')
    return [{ code: 'node.joining', level: 'warning', text: `node ${name} is joining`, about, cures: [] }];
  if (node.maintenance === true)
    return [
      {
        code: 'node.maintenance',
        level: 'note',
        text: `node ${name} is in maintenance: what runs there is left alone`,
        ...orderedBy(facts.authorOf(name, 'maintenance')),
        about,
        cures: [endNodeMaintenance(name)],
      },
    ];
  if (node.standbyByFailure === true) return [standbyByFailure(node, report)];
  if (node.standby === true) return [standby(node, report, facts)];
  if (health === undefined) return [];
  const text = `node ${name} says that its health is ${health}`;
  const advice = `what it says: ${sh`systole node show ${name}`}`;
  return [{ code: 'node.health', level: 'warning', text, advice, about, cures: [] }];
}

/** Nobody has configured the connection to it, and no row of a resource has its failures. */
function guestTroubles({ name, machine = name, state }: NodeRow, { failures }: StatusReport): readonly Trouble[] {
  const own = failures.filter(({ resource }) => resource === name).toSorted((a, b) => b.last - a.last);
  const [latest] = own;
  if (latest === undefined) return [];
  const { last, reason } = latest;
  const hosts = own.map(({ node }) => node);
  return [
    {
      code: 'node.guestUnreached',
      level: state === 'online' ? 'warning' : 'error',
      text: `the guest node ${name} was not reached on ${listed([...new Set(hosts)])}, and its machine ${machine} was stopped there`,
      ...(reason === undefined ? {} : { cause: reason }),
      ...(last === 0 ? {} : { since: last * 1000 }),
      advice: `see to it that systole-remote runs in ${machine} when that has booted (docs/how-to/remote-nodes.md)`,
      about: { node: name, resource: machine },
      cures: [cleanUp(name)],
    },
  ];
}

function offline({ name }: NodeRow, { departures, devicesFor }: TroubleFacts): Trouble {
  const gone = departures.get(name);
  // With fencing it were unclean. Without, its services have been started elsewhere, whether they still run there or not.
  const isUnproven = gone?.isLost === true;
  const doubt = isUnproven ? '; fencing is off, so what ran there may run there still, and elsewhere as well' : '';
  return {
    code: 'node.offline',
    level: 'warning',
    text: `node ${name} is offline`,
    ...(gone === undefined ? {} : { cause: `${gone.text}${doubt}`, since: gone.at }),
    advice: isUnproven
      ? 'make sure that the machine is off, or start its daemon, which ends second copies: systole cluster start'
      : 'start it, or its daemon: systole cluster start',
    about: { node: name },
    cures: devicesFor(name).length === 0 ? [] : [switchOn(name)],
  };
}

/** It ends with the failure; `node online` changes nothing. */
function standbyByFailure({ name }: NodeRow, { failures }: StatusReport): Trouble {
  const failed = [...new Set(failures.filter(({ node }) => node === name).map(({ resource }) => resource))];
  return {
    code: 'node.standby',
    level: 'warning',
    text: `node ${name} is in standby`,
    cause: 'an operation with on-fail=standby has failed there',
    about: { node: name },
    cures: failed.slice(0, 2).map((resource) => cleanUp(resource, name)),
  };
}

/** What still runs there is on its way as long as the cluster is at work; after that it stays. */
function standby({ name }: NodeRow, { resources, transition }: StatusReport, facts: TroubleFacts): Trouble {
  const left = [...new Set(resources.filter((row) => row.nodes.includes(name)).map(({ id }) => id))];
  const [first] = left;
  const rest = {
    code: 'node.standby',
    ...orderedBy(facts.authorOf(name, 'standby')),
    about: { node: name },
    cures: [endStandby(name)],
  };
  const text = `node ${name} is in standby`;
  if (first === undefined) return { ...rest, level: 'note', text: `${text}: nothing runs there` };
  if (transition.state !== 'idle') return { ...rest, level: 'note', text: `${text}: ${listed(left)} to be moved away` };
  return {
    ...rest,
    level: 'warning',
    text: `${text}, but ${listed(left)} ${left.length === 1 ? 'runs' : 'run'} there`,
    advice: `why: ${sh`systole explain ${first}`}`,
  };
}

/** Another machine calls itself by the name of a node. */
export function nameTroubles({ name, claimedFrom }: NodeRow): readonly Trouble[] {
  if (claimedFrom === undefined) return [];
  const text = `another machine, ${claimedFrom}, calls itself ${name}, and has to wait`;
  const advice = `give it a name of its own, or switch it off; to let it take the place of ${name}: ${sh`systole node readmit ${name}`}`;
  return [{ code: 'node.claimed', level: 'warning', text, advice, about: { node: name }, cures: [] }];
}

/** Where nothing else can fence a node, its services stay down when it is lost. */
export function watchdogTroubles({ nodes }: StatusReport, { devicesFor }: TroubleFacts): readonly Trouble[] {
  const bare = nodes.filter(
    ({ name, watchdogProblem }) => watchdogProblem !== undefined && devicesFor(name).length === 0,
  );
  return [...Map.groupBy(bare, ({ watchdogProblem }) => watchdogProblem)].map(([problem, rows]): Trouble => {
    const names = rows.map(({ name }) => name);
    return {
      code: 'node.watchdog',
      level: 'warning',
      text: `nothing can fence ${listed(names)}: the watchdog there does not count: ${problem}`,
      advice:
        'one that is quicker than fencing-watchdog-timeout is needed: watchdog and watchdog_timeout in the node’s file',
      about: names.length === 1 ? { node: names[0] ?? '' } : {},
      cures: [],
    };
  });
}

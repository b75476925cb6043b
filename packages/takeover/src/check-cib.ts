/** What a CIB of Pacemaker tells about a takeover, without any machine being asked. */
import {
  type Cib,
  connectedNodes,
  isBoothTicket,
  type NodeState,
  optionProblems,
  readClusterOptions,
  type Rule,
  ticketExpiry,
} from '@systole/cib';
import { readClusterState, resourceRows } from '@systole/pe';
import { connections } from '@systole/diagnostics/lint/connections';
import { attributesOf, stateName } from './adoption.ts';
import type { TakeoverFinding } from './finding.ts';
import { sbdDevices } from './sbd.ts';

/** `now`: milliseconds since 1970. */
export const checkCib = (cib: Cib, now: number): readonly TakeoverFinding[] =>
  once([
    ...remoteNodes(cib),
    ...bundles(cib, now),
    ...connections(cib.configuration).map(({ id, text, advice }): TakeoverFinding => ({
      head: 'lost',
      ...(id === undefined ? {} : { about: id }),
      text,
      cure: advice,
    })),
    ...unsettled(cib, now),
    ...expiring(cib, now),
    ...fencing(cib),
    ...options(cib),
    ...alerts(cib),
    ...leftovers(cib),
    ...carried(cib),
  ]);

/** Pacemaker's executor runs there, and only that. */
const remoteNodes = ({ configuration }: Cib): readonly TakeoverFinding[] =>
  connectedNodes(configuration)
    .filter(({ kind }) => kind === 'remote')
    .map(({ name, resource }) => ({
      head: 'lost',
      about: resource,
      text: `${name} is a remote node: pacemaker-remoted does not understand this cluster, which cannot reach what runs there`,
      cure: `move its services to members, and take ${name} out; after the takeover: systole remote add ${name} (docs/how-to/remote-nodes.md)`,
    }));

/** A container gets its executor when it starts. */
const bundles = (cib: Cib, now: number): readonly TakeoverFinding[] =>
  readClusterState(cib, now)
    .roots.filter(
      (root) =>
        root.kind === 'bundle' &&
        root.replicas.some(({ node, container }) => node !== undefined && container.activeNodes.length > 0),
    )
    .map(({ id }) => ({
      head: 'lost',
      about: id,
      text: `in the containers of ${id} pacemaker-remoted runs, which does not understand this cluster: they would be restarted`,
      cure: `stop ${id} before the takeover, and start it afterwards; its image stays as it is (docs/how-to/bundles.md)`,
    }));

/** Several rules may ask for the same, and instances of a clone fail alike. */
const once = (findings: readonly TakeoverFinding[]): readonly TakeoverFinding[] => [
  ...new Map(findings.map((finding) => [finding.text, finding])).values(),
];

/** What is under way, or has failed so that nobody may touch it. */
function unsettled(cib: Cib, now: number): readonly TakeoverFinding[] {
  const pending = cib.status.nodes.flatMap((state) =>
    state.history.flatMap(({ id, operations }) =>
      operations
        .filter(({ status }) => status === -1)
        .map(({ operation }): TakeoverFinding => ({
          head: 'lost',
          about: id,
          text: `${operation} of ${id} on ${stateName(state)} has not ended: nobody could tell what becomes of it`,
          cure: 'wait for its end: crm_resource --wait',
        })),
    ),
  );
  const blocked = resourceRows(readClusterState(cib, now))
    .filter(({ flags }) => flags.includes('blocked'))
    .map(({ rsc, nodes }): TakeoverFinding => ({
      head: 'lost',
      about: rsc,
      text: `${rsc} is blocked on ${nodes.join(', ')}, since its stop has failed`,
      cure: `stop it by hand, then: crm_resource --cleanup --resource ${rsc}`,
    }));
  return [...pending, ...blocked];
}

/** booth lends for ten minutes by default and renews after five: a ticket in good order has more left than this. */
const ticketMarginS = 240;

/** booth cannot write a renewal while neither manager has a CIB for it. */
const expiring = ({ status }: Cib, now: number): readonly TakeoverFinding[] =>
  status.tickets.flatMap((ticket): readonly TakeoverFinding[] => {
    const leftS = (ticketExpiry(ticket) ?? Infinity) - now / 1000;
    // One that has expired is of a CIB that was saved earlier.
    if (ticket.isGranted !== true || leftS <= 0 || leftS >= ticketMarginS) return [];
    const text = `the ticket ${ticket.id} expires in less than ${ticketMarginS} s: another site could get it while its services run on here`;
    return [
      {
        head: 'lost',
        about: ticket.id,
        text,
        cure: 'wait until booth has renewed it, or give it a longer expire in booth.conf',
      },
    ];
  });

/** What Pacemaker acts on and this cluster does not, and values that neither can read. */
const options = ({ configuration }: Cib): readonly TakeoverFinding[] =>
  optionProblems(configuration).map(({ kind, id, text, advice }) => ({
    head: kind === 'unsupported' || kind === 'date-rule' ? 'different' : 'known',
    ...(id === undefined ? {} : { about: id }),
    text,
    cure: advice,
  }));

function fencing(cib: Cib): readonly TakeoverFinding[] {
  const disks = sbdDevices(cib.configuration).map(({ id, agent }): TakeoverFinding => ({
    head: 'different',
    about: id,
    text: `${id} fences by disk through sbd (${agent?.type ?? ''}), whose part systoled takes itself`,
    cure: "name the same disks in each node's file (disks:, watchdog:), and use the agent fence_disk: docs/how-to/fencing.md",
  }));
  const values = readClusterOptions(cib.configuration);
  if (disks.length > 0 || values.get('fencing-watchdog-timeout') === 0) return disks;
  const timeout = values.written('fencing-watchdog-timeout') ?? '';
  return [
    {
      head: 'different',
      text: `nodes are fenced by their watchdogs alone (stonith-watchdog-timeout=${timeout})`,
      cure: "name the device in each node's file (watchdog:), and compare the countdown: docs/how-to/fencing.md",
    },
  ];
}

const alerts = ({ configuration }: Cib): readonly TakeoverFinding[] =>
  configuration.alerts.map(({ id, path }) => ({
    head: 'different',
    about: id,
    text: `the alert ${id} calls ${path} as before, but for one event after the other, and not for all at once`,
    cure: `try it when this cluster has the services: systole alert test ${id}`,
  }));

function leftovers({ configuration, status }: Cib): readonly TakeoverFinding[] {
  const constraints = configuration.constraints.flatMap(({ id }): readonly TakeoverFinding[] => {
    const resource = /^cli-(?:prefer|ban|standby)-(.+?)(?:-on-.+)?$/.exec(id)?.[1];
    return resource === undefined
      ? []
      : [
          {
            head: 'known',
            about: id,
            text: `${id} is left over from a move or ban`,
            cure: `if nobody means it any more: crm_resource --clear --resource ${resource}`,
          },
        ];
  });
  const failures = status.nodes.flatMap((state) => {
    const counts = Object.entries(attributesOf(state)).filter(([name]) => name.startsWith('fail-count-'));
    return counts.map(([name, value]): TakeoverFinding => {
      const resource = name.slice('fail-count-'.length).replace(/(?::\d+)?(?:#.*)?$/, '');
      return {
        head: 'known',
        about: resource,
        text: `${resource} has failed on ${stateName(state)} (${value}); that is carried over`,
        cure: `if it is mended: crm_resource --cleanup --resource ${resource}`,
      };
    });
  });
  return [...constraints, ...failures];
}

/** What daemons of the old cluster set, and rules ask for. */
function carried(cib: Cib): readonly TakeoverFinding[] {
  const lasting = new Set(cib.status.nodes.flatMap((state: NodeState) => Object.keys(attributesOf(state))));
  const asked = cib.configuration.constraints.flatMap((one) =>
    one.kind === 'location' ? one.rules.flatMap(attributesIn).map((name) => ({ id: one.id, name })) : [],
  );
  const tickets = cib.status.tickets.map((ticket): TakeoverFinding => ({
    head: 'known',
    about: ticket.id,
    text: `the ticket ${ticket.id} (${ticket.isGranted === true ? 'granted' : 'not granted'}) is carried over`,
    cure: isBoothTicket(ticket)
      ? 'boothd goes on managing it, with the crm_ticket of systole-pacemaker-names'
      : `systole site ticket grant ${ticket.id}, or revoke`,
  }));
  const rules = asked
    .filter(({ name }) => lasting.has(name))
    .map(({ id, name }): TakeoverFinding => ({
      head: 'known',
      about: id,
      text: `${id} asks for the attribute ${name}, which an agent or a daemon sets; its values are carried over`,
      cure: 'see that whoever sets it is a resource of the cluster, and goes on',
    }));
  return [...rules, ...tickets];
}

const attributesIn = ({ expressions }: Rule): readonly string[] =>
  expressions.flatMap((one) =>
    one.type === 'rule' ? attributesIn(one.rule) : one.type === 'attribute' ? [one.attribute] : [],
  );

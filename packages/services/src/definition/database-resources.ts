/** The parts of a database's resources that other services do not have. `resourcesOf` combines them with the common ones. */
import {
  type Colocation,
  type Configuration,
  type Constraint,
  fenceDevicesIn,
  INFINITY,
  type Location,
  nodeFacts,
  type Operation,
  type Order,
  type ServiceParts,
  unconditionalValues,
  volumeNodesOf,
  withPurpose,
} from '@systole/cib';
import type { Draft } from '@systole/language/draft/draft';
import { Session } from '@systole/language/session';
import type { Defaults } from './defaults.ts';
import { assign, edited } from './draft-edits.ts';
import type { Definition } from './options.ts';
import { ipsOf, isSameIp } from './programs.ts';
import { databaseKinds, type DatabaseName, type Parameters } from '../databases/kinds.ts';
import { bansOf, nodesOf } from './database-layout.ts';

/** What the resources of a database depend on besides its definition. */
export interface DatabaseFacts {
  /** The parameters that the server has, or that the inspection has found for a new one. */
  readonly found: Parameters;
  /** The ID of the constraint that keeps it on its nodes. */
  readonly nodesId: string;
  /** The ID of the read address, or the one that it would get. */
  readonly readId: string;
  readonly resourceDefaults: ReadonlyMap<string, string>;
}

export function serverParameters(kind: DatabaseName, definition: Definition, { found }: DatabaseFacts): Parameters {
  const { parameters, installed, nodesParameter, addressParameter } = databaseKinds[kind];
  const ips = ipsOf(definition);
  const address = ips.find((ip) => isSameIp(ip, found[addressParameter ?? ''] ?? '')) ?? ips[0] ?? '';
  return {
    ...installed(found),
    ...parameters,
    ...(nodesParameter !== undefined && { [nodesParameter]: nodesOf(definition).join(' ') }),
    ...(addressParameter !== undefined && { [addressParameter]: address }),
  };
}

export function serverDefaults(kind: DatabaseName, { found }: DatabaseFacts): Defaults {
  const { timeouts, settingsOf } = databaseKinds[kind];
  return { start: timeouts.start * 1000, stop: timeouts.stop * 1000, files: settingsOf(found) };
}

/** All but the start and the stop, whose timeouts are options. */
export function serverOperations(kind: DatabaseName): readonly Operation[] {
  const { timeouts } = databaseKinds[kind];
  const operation = (name: string, seconds: number, interval = '0s'): Operation => ({
    name,
    interval,
    timeout: seconds % 3600 === 0 ? `${seconds / 3600}h` : `${seconds}s`,
    parameters: [],
    meta: [],
  });
  return [
    ...(['promote', 'demote', 'notify'] as const).map((name) => operation(name, timeouts[name])),
    operation('monitor', timeouts.monitor, '3s'),
    { ...operation('monitor', timeouts.monitorPromoted, '2s'), role: 'Promoted' },
  ];
}

export function cloneMeta(kind: DatabaseName, definition: Definition, facts: DatabaseFacts): Parameters {
  const policies = Object.entries(databaseKinds[kind].policies).filter(
    ([name, value]) => (facts.resourceDefaults.get(name) ?? value) === value,
  );
  return {
    promotable: 'true',
    notify: 'true',
    'promoted-max': '1',
    'clone-max': String(nodesOf(definition).length),
    interleave: 'true',
    ...Object.fromEntries(policies),
    'allow-duplicates': 'false',
  };
}

/** Keeps the clone on these nodes, also when others join the cluster. */
export function nodesConstraint(id: string, clone: string, nodes: readonly string[]): Location {
  const expressions = nodes.map(
    (value) => ({ type: 'attribute', attribute: '#uname', operation: 'ne', value }) as const,
  );
  const rule = { score: -INFINITY, expressions };
  return withPurpose({ kind: 'location', id, resource: clone, discovery: 'never', rules: [rule] }, 'volume-nodes');
}

/** The configuration of a new database while only its first primary has been handed over. */
export const onlyOn = (
  configuration: Configuration,
  [clone, kind]: readonly [string, DatabaseName],
  node: string,
): Configuration =>
  edited(configuration, (draft) => {
    const { id = '' } = volumeNodesOf(configuration, { clone }) ?? {};
    draft.update({ kind: 'constraint', id, value: nodesConstraint(id, clone, [node]) });
    // An agent with a node list parameter requires one instance for each listed node.
    if (databaseKinds[kind].nodesParameter === undefined) assign(draft, clone, 'meta', 'clone-max', '1');
  });

/** The address is on the primary, and leaves it after the demotion. */
export function addressConstraints(
  kind: DatabaseName,
  [clone, address]: readonly [string, string],
  freeId: (base: string) => string,
): { readonly colocation: Colocation; readonly orders: readonly Order[] } {
  const order = (id: string, rest: Pick<Order, 'orderKind' | 'firstAction' | 'thenAction'>): Order =>
    // oxlint-disable-next-line no-thenable -- the name of a field of an order constraint
    ({ kind: 'order', id: freeId(id), first: clone, then: address, ...rest, symmetrical: false });
  return {
    colocation: {
      kind: 'colocation',
      id: freeId(`${address}-with-primary`),
      score: INFINITY,
      dependent: address,
      primary: clone,
      primaryRole: 'Promoted',
    },
    orders: [
      order(`demote-then-${address}-stop`, { orderKind: 'Optional', firstAction: 'demote', thenAction: 'stop' }),
      ...(databaseKinds[kind].awaitsPromotion
        ? [order(`promote-then-${address}`, { orderKind: 'Mandatory', firstAction: 'promote', thenAction: 'start' })]
        : []),
    ],
  };
}

/** Both outweigh the address's stickiness, which keeps it on one of several standbys, and in place while there is no primary. */
const readScores = { standby: 2000, primary: 1000 } as const;

/** The read address needs a running server, and prefers the node that offers the best one (`read-role.ts`). */
export function readAddressConstraints(clone: string, server: string, address: string): readonly Constraint[] {
  const attribute = nodeFacts.readRole.name + server;
  const rules = Object.entries(readScores).map(([value, score]) => ({
    score,
    expressions: [{ type: 'attribute', attribute, operation: 'eq', value } as const],
  }));
  const constraints: readonly Constraint[] = [
    { kind: 'colocation', id: `${address}-with-server`, score: INFINITY, dependent: address, primary: clone },
    { kind: 'location', id: `${address}-on-standby`, resource: address, rules },
  ];
  return constraints.map((one) => withPurpose(one, 'address'));
}

/** An adopted database may have one ban for each other node. */
const isOwnBan = ({ id, node }: Location, clone: string): boolean =>
  id === `${clone}-not-on-${node}` || id === `${clone}-not-set-up-on-${node}`;

/** Whether the constraint is a part of the database, although it states no purpose. */
export function isOwnConstraint(constraint: Constraint, { name, addressTops }: ServiceParts): boolean {
  if (constraint.kind === 'location') return isOwnBan(constraint, name);
  if (constraint.kind === 'colocation')
    return constraint.primary === name && addressTops.includes(constraint.dependent ?? '');
  return constraint.kind === 'order' && constraint.first === name && addressTops.includes(constraint.then ?? '');
}

/** The constraint of its nodes replaces these bans. */
export function removeOwnBans(draft: Draft, configuration: Configuration, clone: string): void {
  const own = bansOf(configuration, clone).filter((one) => isOwnBan(one, clone));
  draft.remove(own.map(({ id }) => id));
}

/** Lets the primary win a split brain, unless the operator has set that property, or a delay on a fence device. */
export function withFencingPriority(configuration: Configuration): Configuration {
  const hasDelay = fenceDevicesIn(configuration.resources).some(({ parameters }) =>
    parameters
      .flatMap(({ pairs }) => pairs)
      .some(
        ({ name = '', value = '' }) => /^(?:pcmk_delay_(?:base|max)|delay)$/u.test(name) && !/^0+[a-z]*$/u.test(value),
      ),
  );
  if (hasDelay || unconditionalValues(configuration.options).has('priority-fencing-delay')) return configuration;
  const session = new Session(configuration, { readFile: () => '' });
  session.run('property priority-fencing-delay=5s', 'database');
  return session.draft.finish();
}

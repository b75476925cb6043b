/** Connects an `AddressGuard` for each floating address to the cluster's state, and publishes its holds for the DC. */
import {
  type Cib,
  configuredNames,
  describeAddressHold,
  factUpdate,
  mustRunOnce,
  nodeFacts,
  type NodeState,
  type OperationRecord,
  portChecks,
  recoveryClass,
  statedFor,
} from '@systole/cib';
import { type Controller, isActive, isPending, newestOf, nodeState } from '@systole/crm';
import type { EngineStatus } from '@systole/messaging';
import { type AddressAction, AddressGuard, type AddressSituation } from '../addresses/address-guard.ts';
import type { Tenure } from '../addresses/connection-list.ts';
import type { AddressInput, GuardedAddress } from '../addresses/contract.ts';
import { GatewayWatch, isIsolated } from '../addresses/gateway-watch.ts';
import type { Authority } from '../addresses/priority.ts';
import { isFailingOn, standbysOf } from '../addresses/standby-health.ts';
import type { NodeContext } from './node-context.ts';

/** The id of the timer and of the attribute updates. */
export const addressRouterId = 'node/addresses';
/** The delay before a refused attribute update is repeated. */
const retryMs = 100;
/** How many gateways are remembered after their routes have gone. */
const gatewaysMax = 16;

interface AddressRouterParts {
  readonly self: string;
  readonly crm: Controller;
  readonly status: () => EngineStatus;
  readonly nameOf: (id: number) => string;
  readonly isTwoNode: () => boolean;
  readonly connections: { readonly update: (tenures: ReadonlyMap<string, Tenure>) => void };
}

export class AddressRouter {
  readonly #parts: AddressRouterParts;
  readonly #context: NodeContext;
  #addresses: readonly GuardedAddress[] = [];
  readonly #guards = new Map<string, AddressGuard>();
  readonly #gateways = new Map<string, GatewayWatch>();
  /** The addresses for which this node's isolation has been logged. */
  readonly #isolated = new Set<string>();
  /** The nodes that have been in a view with this daemon. */
  readonly #formerMembers = new Set<string>();
  #authority: Authority = 'none';
  #canSend = true;
  #seen: { readonly cib: Cib; readonly membership: string } | undefined;
  #watched = '';
  /** When the next attribute update may be sent; infinite while one is in flight. */
  #publishAt = 0;

  constructor(parts: AddressRouterParts, context: NodeContext) {
    this.#parts = parts;
    this.#context = context;
  }

  take(input: AddressInput): void {
    if (input.type === 'addressClaimed') return this.#step(input);
    if (input.type === 'addressServed') return this.#guards.get(input.resource)?.served(this.#context.now());
    if (input.type === 'gatewayAnswered') {
      this.#gateways.get(input.gateway)?.answered(input.layer);
      return this.#step();
    }
    this.#addresses = input.addresses;
    for (const resource of this.#guards.keys())
      if (!input.addresses.some((one) => one.resource === resource)) this.#guards.delete(resource);
    this.#step();
  }

  /** Called after each step of the node. */
  check(): void {
    if (this.#addresses.length === 0) return;
    const { cib, state } = this.#parts.crm;
    const membership = `${state.viewNumber} ${state.isAgreed} ${state.quorum}`;
    if (cib === this.#seen?.cib && membership === this.#seen.membership) return;
    this.#seen = { cib, membership };
    this.#step();
  }

  answered(isOk: boolean): void {
    this.#publishAt = this.#context.now() + (isOk ? 0 : retryMs);
    this.#step();
  }

  refusalOf(operation: string, resource: string): string | undefined {
    const address = operation === 'start' ? this.#addresses.find((one) => one.resource === resource) : undefined;
    const guard = this.#guards.get(resource);
    if (address === undefined || guard === undefined) return undefined;
    if (guard.mayStart(this.#situationOf(address, this.#currentAuthority()), this.#context.now())) return undefined;
    return describeAddressHold(guard.hold ?? { kind: 'asking' });
  }

  #step(heard?: AddressInput & { readonly type: 'addressClaimed' }): void {
    const now = this.#context.now();
    this.#authority = this.#currentAuthority();
    const tenures = new Map<string, Tenure>();
    for (const address of this.#addresses) {
      const { resource, canProbe } = address;
      const situation = this.#situationOf(address, this.#authority);
      tenures.set(resource, tenureIn(situation));
      const guard = this.#guards.get(resource) ?? new AddressGuard(situation, now);
      this.#guards.set(resource, guard);
      const before = guard.hold;
      for (const action of guard.step(
        situation,
        now,
        canProbe && heard?.resource === resource ? heard.claim : undefined,
      ))
        this.#perform(resource, action);
      this.#reportIsolation(address, situation);
      if (before?.kind !== 'served' && guard.hold?.kind === 'served') {
        const { self } = this.#parts;
        const text = `${self} yields ${this.#nameOf(resource)}: ${describeAddressHold(guard.hold)}`;
        // Every standby asks for a moment while it boots.
        const level = situation.copy === 'none' ? 'info' : 'warn';
        this.#context.report('node', level, 'address.yielded', text, { node: self, resource });
      }
    }
    this.#watch();
    this.#parts.connections.update(tenures);
    const guardsAt = Math.min(...this.#guards.values().map((guard) => guard.wakeAt));
    const wakeAt = Math.min(guardsAt, this.#pingGateways(now), this.#publish(now));
    if (wakeAt === Infinity) this.#context.stopTimer(addressRouterId);
    else this.#context.startTimer(addressRouterId, Math.max(1, Math.ceil(wakeAt - now)), () => this.#step());
  }

  #perform(resource: string, action: AddressAction): void {
    if (action.kind !== 'checkService') return this.#context.emit({ type: 'addressAction', resource, action });
    const { configuration } = this.#parts.crm.cib;
    const [first] = portChecks(configuration, { servers: standbysOf(configuration, resource), addresses: [] });
    if (first !== undefined) this.#context.emit({ type: 'checkService', resource, ...first });
  }

  #reportIsolation({ resource, gateway }: GuardedAddress, situation: AddressSituation): void {
    const wasIsolated = this.#isolated.delete(resource);
    if (!situation.isIsolated || !situation.mayYield || !situation.hasLink) return;
    this.#isolated.add(resource);
    if (wasIsolated) return;
    const { self } = this.#parts;
    const cause = this.#canSend
      ? `the gateway ${gateway} has stopped answering its pings`
      : 'it cannot send heartbeats';
    const text = `${self} does not defend ${this.#nameOf(resource)}: it reaches no other node, and ${cause}. Check the firewall rules for ${self}`;
    this.#context.report('node', 'warn', 'address.isolated', text, { node: self, resource });
  }

  /**
   * Only for the addresses that may be yielded. A route can disappear for a moment, which must not erase that its gateway
   * used to answer.
   */
  #pingGateways(now: number): number {
    const yielding = this.#addresses.filter((address) => this.#mayYield(address));
    const byGateway = Map.groupBy(yielding, ({ gateway }) => gateway);
    for (const gateway of this.#gateways.keys())
      if (this.#gateways.size > gatewaysMax && !byGateway.has(gateway)) this.#gateways.delete(gateway);
    let wakeAt = Infinity;
    for (const [gateway, addresses] of byGateway) {
      if (gateway === undefined) continue;
      const watch = this.#gateways.get(gateway) ?? new GatewayWatch();
      this.#gateways.set(gateway, watch);
      const hasPeer = this.#parts.crm.state.members.length > 1;
      const isContested = !hasPeer && addresses.some(({ resource }) => this.#guards.get(resource)?.isContested);
      const ping = watch.step({ hasPeer, isContested }, now);
      if (ping !== undefined) this.#context.emit({ type: 'pingGateway', gateway, ...ping });
      wakeAt = Math.min(wakeAt, watch.wakeAt);
    }
    return wakeAt;
  }

  /** The DC plans nothing while a view is being agreed, so the previous authority lasts until then. */
  #currentAuthority(): Authority {
    const { crm, isTwoNode, status } = this.#parts;
    const { isAgreed, quorum, members } = crm.state;
    if (!isAgreed) return this.#authority;
    for (const { name } of members) this.#formerMembers.add(name);
    // A majority is uncertain for a moment in every failover, which must not wait for a probe.
    if (quorum === 'uncertain' && 2 * members.length > memberNodes(crm.cib).length) return this.#authority;
    if (quorum === 'held' && (members.length > 1 || !isTwoNode())) return 'exclusive';
    const { peers, links } = status();
    this.#canSend = links.some(({ up }) => up);
    if (!this.#canSend) return 'none';
    if (this.#isPeerDeaf(peers)) return 'peerDeaf';
    return quorum === 'held' ? 'shared' : 'none';
  }

  #mayYield({ resource, canProbe }: GuardedAddress): boolean {
    const { crm } = this.#parts;
    return canProbe && !mustRunOnce(recoveryClass(crm.cib.configuration, resource));
  }

  /** If several nodes do not receive this one's heartbeats, the fault is probably its own. */
  #isPeerDeaf(peers: EngineStatus['peers']): boolean {
    const { crm, nameOf, isTwoNode } = this.#parts;
    const { members } = crm.state;
    const [peer, ...others] = peers.filter(
      ({ node, heard, oneWayMs }) =>
        (heard || oneWayMs !== undefined) && !members.some(({ name }) => name === nameOf(node)),
    );
    if (peer === undefined || others.length > 0) return false;
    // A node that has just started may have been removed. In a pair, it must also be able to win against a deaf peer.
    if (!this.#formerMembers.has(nameOf(peer.node)) && !isTwoNode()) return false;
    return (peer.oneWayMs ?? 0) >= peer.limitMs;
  }

  #situationOf(address: GuardedAddress, authority: Authority): AddressSituation {
    const { resource, canProbe, hasLink } = address;
    const { self, crm } = this.#parts;
    const { cib, state } = crm;
    const nodes = memberNodes(cib);
    const others = cib.status.nodes.filter(({ id, name = id, inCluster }) => inCluster === 'true' && name !== self);
    const [own, standbys] = [nodeState(cib, self), standbysOf(cib.configuration, resource)];
    const gateway = this.#gateways.get(address.gateway ?? '')?.status ?? 'unknown';
    return {
      authority,
      isIsolated: authority !== 'exclusive' && state.members.length <= 1 && isIsolated(gateway, this.#canSend),
      reachesGateway: gateway === 'reachable',
      isFailing: standbys.some((primitive) => isFailingOn(own, primitive)),
      followsHotStandby: standbys.length > 0,
      mayYield: this.#mayYield(address),
      copy: copyOn(own, resource),
      isOnMember: others.some((other) => hasAddress(other, resource)),
      isMemberMissing: canProbe && state.members.length < nodes.length,
      hasLink,
      position: Math.max(
        0,
        nodes.findIndex(({ name }) => name === self),
      ),
    };
  }

  #watch(): void {
    const attentionOf = (resource: string): AddressGuard['attention'] | undefined =>
      this.#guards.get(resource)?.attention;
    const resources = this.#addresses.flatMap(({ resource, canProbe }) =>
      canProbe && attentionOf(resource) !== 'none' ? [resource] : [],
    );
    const isUrgent = resources.some((resource) => attentionOf(resource) === 'urgent');
    const watched = `${resources.join(' ')}${isUrgent ? '!' : ''}`;
    if (watched !== this.#watched) this.#context.emit({ type: 'watchAddresses', resources, isUrgent });
    this.#watched = watched;
  }

  #nameOf(resource: string): string {
    return configuredNames(this.#parts.crm.cib.configuration).of(resource);
  }

  /** Sends the holds that the CIB lacks. Returns when to try again; infinite if an input will prompt that. */
  #publish(now: number): number {
    const { self, crm } = this.#parts;
    const own = nodeState(crm.cib, self);
    if (!crm.state.isAgreed || own?.join !== 'member') return Infinity;
    const guards = [...this.#guards];
    const request = factUpdate(
      crm.cib,
      self,
      statedFor(
        nodeFacts.addressHold,
        guards.map(([resource, { hold }]) => [resource, hold] as const),
      ),
      statedFor(
        nodeFacts.unclaimedAddress,
        guards.map(([resource, { isUnclaimed }]) => [resource, isUnclaimed || undefined] as const),
      ),
    );
    if (request === undefined) return Infinity;
    if (now < this.#publishAt) return this.#publishAt;
    this.#publishAt = Infinity;
    this.#context.enqueue({ for: 'crm', input: { type: 'request', requestId: addressRouterId, request } });
    return Infinity;
  }
}

function tenureIn({ copy, isOnMember }: AddressSituation): Tenure {
  if (copy === 'none') return 'none';
  return copy === 'active' && !isOnMember ? 'sole' : 'shared';
}

const memberNodes = ({ configuration }: Cib): Cib['configuration']['nodes'] =>
  configuration.nodes.filter(({ type }) => type !== 'remote' && type !== 'ping');

/** A cluster may have hundreds of addresses, and all are checked after every change of the CIB. */
const indexes = new WeakMap<NodeState, ReadonlyMap<string, readonly OperationRecord[]>>();

function oneTimeOperations(state: NodeState | undefined, resource: string): readonly OperationRecord[] {
  if (state === undefined) return [];
  const index = indexes.get(state) ?? new Map(state.history.map(({ id, operations }) => [id, operations]));
  indexes.set(state, index);
  return index.get(resource)?.filter(({ intervalMs }) => intervalMs === 0) ?? [];
}

const hasAddress = (state: NodeState | undefined, resource: string): boolean =>
  isActive({ operations: oneTimeOperations(state, resource).filter((one) => !isPending(one)) });

/** Whether another online member has the address, and no start, stop or move is in progress here. */
export const isActiveOnlyElsewhere = (cib: Cib, self: string, resource: string): boolean =>
  copyOn(nodeState(cib, self), resource) === 'none' &&
  cib.status.nodes.some((state) => state.inCluster === 'true' && copyOn(state, resource) === 'active');

function copyOn(state: NodeState | undefined, resource: string): AddressSituation['copy'] {
  const operations = oneTimeOperations(state, resource);
  if (operations.some((one) => isPending(one) && one.operation !== 'monitor')) return 'changing';
  if (!hasAddress(state, resource)) return 'none';
  const last = newestOf(operations);
  return last?.exitCode === 0 && last.operation !== 'migrate_to' ? 'active' : 'changing';
}

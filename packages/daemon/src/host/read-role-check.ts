/** Publishes whether this node's database servers may have their read addresses. */
import {
  attributesOn,
  type Cib,
  type Configuration,
  type FactRequest,
  factUpdate,
  nodeFacts,
  readFact,
  servicesOfConfiguration,
  statedFor,
} from '@systole/cib';
import { nodeState } from '@systole/crm';
import { observedRows } from '@systole/pe';
import { stateOf } from '@systole/procedures/services';
import { nextOffer, type ReadOffer, type ReadState, readStateOf } from '@systole/services/databases/read-role';
import { trialOf } from '@systole/services/preparation';
import type { PeriodicCheck } from './runtime/periodic-check.ts';

const intervalMs = 500;

const found = new WeakMap<Configuration, readonly string[]>();

/** The servers of the databases that have a read address. */
const serversIn = (configuration: Configuration): readonly string[] =>
  found.getOrInsertComputed(configuration, () =>
    servicesOfConfiguration(configuration).flatMap(({ readAddress, servers }) => (readAddress ? servers : [])),
  );

function statesIn(cib: Cib, self: string): ReadonlyMap<string, ReadState> {
  const servers = serversIn(cib.configuration);
  const rows = servers.length === 0 ? [] : observedRows(stateOf(cib, { now: Date.now(), timeZone: 'UTC' }));
  return new Map(
    servers.map((resource) => {
      const { current } = trialOf(cib, resource)?.memory ?? {};
      const isRestarting =
        current?.type === 'restart' ? current.nodes.includes(self) : current?.type === 'drain' && current.node === self;
      const state = readStateOf(rows.find(({ id, nodes }) => id === resource && nodes.includes(self)));
      return [resource, isRestarting && state !== 'primary' ? 'paused' : state];
    }),
  );
}

export function readRoleCheck(
  node: { readonly self: string; readonly cib: Cib },
  publish: (update: FactRequest) => Promise<unknown>,
): PeriodicCheck {
  let offers = new Map<string, ReadOffer>();
  let seen: { readonly cib: Cib; readonly states: ReadonlyMap<string, ReadState> } | undefined;
  let isPublishing = false;
  const run = (): void => {
    const { cib, self } = node;
    if (nodeState(cib, self)?.inCluster !== 'true') return;
    if (seen?.cib !== cib) seen = { cib, states: statesIn(cib, self) };
    // A restart of the daemon does not move the address.
    const published = (resource: string): ReadOffer =>
      readFact(attributesOn(cib, self), nodeFacts.readRole, resource) === 'standby' ? { role: 'standby' } : {};
    offers = new Map(
      [...seen.states].map(([id, state]) => [id, nextOffer(offers.get(id) ?? published(id), state, performance.now())]),
    );
    const roles = [...offers].map(([resource, { role }]) => [resource, role] as const);
    const update = factUpdate(cib, self, statedFor(nodeFacts.readRole, roles));
    if (update === undefined || isPublishing) return;
    isPublishing = true;
    // If the update is refused, it still differs, and is sent again.
    void publish(update).finally(() => (isPublishing = false));
  };
  return { intervalMs, isNeeded: () => offers.size + serversIn(node.cib.configuration).length > 0, run };
}

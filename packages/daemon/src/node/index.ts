/** All parts of one cluster member put together, without sockets, disks, processes or clocks: what the simulator runs. */
export type { AlertResult } from './alerts/context.ts';
export type { AlertMessage } from './alerts/message-text.ts';
export { ArbiterConnection, type ArbiterConnectionEffect } from './quorum/arbiter-connection.ts';
export * from './context/contract.ts';
export type * from './context/node-start.ts';
export type * from './locks/contract.ts';
export type { LockspaceReport } from './routing/locks-router.ts';
export { allNames, checkVoters, messagingSetup } from './messaging/messaging-setup.ts';
export { type Part, partCharactersMax, readClusterQuery } from './routing/cluster-query.ts';
export { restored } from './storage/durable-cib.ts';
export { WatchdogFeeder, feedEveryMs, type WatchdogFeederParts } from './quorum/watchdog-feeder.ts';
export {
  type RemoteEffect,
  type RemoteInput,
  RemoteNode,
  type RemoteRecord,
  type RemoteStart,
} from './remote-node/remote-node.ts';
export { compareTerms, remoteProtocol } from './remote/protocol.ts';
export type { RemoteLinkEffect, RemoteLinkInput } from './context/remote-link.ts';
export { fenceDevices } from './routing/fencer-settings.ts';
export { replay } from './messaging/replay.ts';
export { createNode, ClusterNode } from './node.ts';
export { nodeIdOf, NodeIds } from './messaging/node-ids.ts';
export {
  type DiskAnswer,
  type DiskRequest,
  type HttpAnswer,
  type HttpRequest,
  WitnessConnection,
  type WitnessConnectionEffect,
} from './quorum/witness-connection.ts';
export { firstCibRecord, type Found, type KnownAtStart, knownAtStart } from './storage/known-at-start.ts';
export { decodeSlot, encodeRecord, encodeSlot, newestRecord, newestSlot } from './storage/records.ts';
export { type AddressTable, NameCache, type NameProblem } from './names/name-cache.ts';

/**
 * One cluster member, assembled from its parts, without sockets, disks, processes or clocks. Both the daemon and the
 * simulator run it.
 */
export * from './quorum/arbiter-connection.ts';
export * from './context/contract.ts';
export type * from './context/node-start.ts';
export { allNames, checkVoters, messagingSetup } from './messaging/messaging-setup.ts';
export { type Part, partCharactersMax, readClusterQuery } from './routing/cluster-query.ts';
export { restored } from './storage/durable-cib.ts';
export { WatchdogFeeder, feedEveryMs, type WatchdogFeederParts } from './quorum/watchdog-feeder.ts';
export { fenceDevices, fencerNodes } from './routing/fencer-settings.ts';
export { replay } from './messaging/replay.ts';
export { editSettings } from './network/settings-edits.ts';
export { type Announcement, isNewer } from './network/settings-replica.ts';
export { createNode, ClusterNode } from './node.ts';
export * from './quorum/witness-connection.ts';
export { firstCibRecord, type KnownAtStart } from './storage/known-at-start.ts';
export { readCib, writeCib } from './storage/cib-text.ts';
export { fencingFormat, membershipFormat, refuseLater } from './storage/format.ts';
export { MemberNote, noteAfterMs, type Noted, type NoteOwner } from './storage/member-note.ts';
export {
  copiesOf,
  type Files,
  filesOfRecord,
  readRecord,
  type RecordRead,
  renamesOf,
  slotsOf,
  temporarySuffix,
} from './storage/record-files.ts';
export { recover } from './storage/recover.ts';
export { encodeRecord, encodeSlot, readSlots, slotBytes, type SlotsRead } from './storage/records.ts';
export { type AddressTable, NameCache, type NameProblem } from './names/name-cache.ts';
export * from './routing/started-configurations.ts';
export { FlightRecorder } from './messaging/flight-recorder.ts';
export { siteTickets, ticketTimes, withTicketChange } from './sites/cib-tickets.ts';
export { type DiskProbe, DiskVerdict } from './storage/disk-verdict.ts';
export { isNeededForQuorum, witnessHolder } from './quorum/departure.ts';
export type { AddressClaim } from './addresses/other-hosts.ts';
export { type Connection, connectionsMax } from './addresses/connection-list.ts';
export type {
  AddressEffect,
  AddressInput,
  ConnectionEffect,
  ConnectionsObserved,
  GuardedAddress,
} from './addresses/contract.ts';
export type { ProbeEffect, ProbeInput, ProbeOutcome, ProbeTarget } from './probes/contract.ts';
export { runningSince } from './probes/probed-services.ts';
export { probeTimeoutMs } from './probes/timing.ts';
export { isActiveOnlyElsewhere } from './routing/address-router.ts';
export type { GuardLeases, GuardsInherited, LeaseGuard, LeasesGuarded } from './leases/contract.ts';

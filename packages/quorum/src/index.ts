/**
 * Quorum: decides whether a partition may act. Covers the persistent set of voters, tie breaking, quorum devices, and
 * tickets between sites.
 */
export { ArbiterClient, type ArbiterClientInput } from './arbiter/client.ts';
export { decodeReport } from './arbiter/decode-report.ts';
export {
  type ArbiterReport,
  type ArbiterVerdict,
  decodeVerdict,
  encodeReport,
  encodeVerdict,
} from './arbiter/messages.ts';
export { type ArbiterEffect, ArbiterServer, GRANT_LEASE_MS, type GrantRecord } from './arbiter/server.ts';
export { initialVoterSet, isTwoNodeMode, votersWithVotes } from './voters/voter-set.ts';
export { decodeChange, encodeChange } from './voters/change-codec.ts';
export type { DeviceVerdict } from './voters/device.ts';
export { desiredVoterSet } from './voters/change.ts';
export type { UpToDateNodes } from './voters/up-to-date-nodes.ts';
export { memoryAfterForce, memoryAfterProceed, memoryAtStart } from './voters/memory.ts';
export {
  type DeviceOptions,
  type DeviceSettings,
  quorumOptions,
  type QuorumOptions,
  quorumRules,
  type QuorumSettings,
  quorumWarnings,
  type TieBreaker,
} from './voters/options.ts';
export { settingsChangeProblem } from './voters/settings-change.ts';
export { sameView, viewKey } from './voters/view-name.ts';
export { decide, enoughVotes } from './decision/decide.ts';
export { plannedVotesProblem } from './decision/planned-votes.ts';
export { quorumPolicy } from './decision/policy.ts';
export { decodeTicketMessage, encodeTicketMessage, type TicketMessage } from './tickets/messages.ts';
export {
  type SiteEffect,
  type SiteInput,
  type SiteTicket,
  SiteTickets,
  type TicketChange,
  type TicketCommand,
} from './tickets/site.ts';
export { type TicketLease, TicketVoter } from './tickets/voter.ts';
export type { UnreleasedLease, WitnessView } from './witness/claim.ts';
export { type DiskEffect, type DiskInput, DiskWitness } from './witness/disk.ts';
export { checkNewWitness } from './witness/http-check.ts';
export { CLAIM_WAIT_MS, type HttpEffect, type HttpInput, HttpWitness } from './witness/http.ts';
export {
  AREA_BYTES,
  AREA_OFFSET,
  decodeHeader,
  decodeUpToDateRecord,
  encodeHeader,
  SLOT_BYTES,
  slotOffset,
  SLOTS_MAX,
  type WitnessHeader,
} from './witness/slot.ts';

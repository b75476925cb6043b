/** Constants shared by the encoder and decoder: frame type codes, enumeration orders and header sizes. */
import type { EntryKind, Frame, NodeState, RefusalReason, Service } from './frames.ts';

export const frameCode = {
  heartbeat: 0x01,
  proposal: 0x10,
  promise: 0x11,
  refusal: 0x12,
  recoveryPlan: 0x13,
  recovered: 0x14,
  installation: 0x15,
  installed: 0x16,
  activation: 0x17,
  submission: 0x20,
  ordered: 0x21,
  tail: 0x22,
  receipt: 0x23,
  gap: 0x24,
  submissionGap: 0x25,
  ping: 0x30,
  pong: 0x31,
  sizeProbe: 0x32,
  sizeReply: 0x33,
  staleIncarnation: 0x34,
  unreliable: 0x40,
} as const satisfies Record<Frame['type'], number>;

export const states = [
  'joining',
  'operational',
  'promised',
  'recovering',
  'installed',
] as const satisfies readonly NodeState[];
export const services = ['agreed', 'safe', 'durable'] as const satisfies readonly Service[];
export const kinds = ['application', 'departure', 'baseChange'] as const satisfies readonly EntryKind[];
export const refusals = [
  'stale',
  'cannotHear',
  'wouldDrop',
  'version',
  'configuration',
] as const satisfies readonly RefusalReason[];

/** Size of a frame header in bytes. */
export const frameHead = 4;
/** Overhead in bytes of an `ordered` frame, and (below) of each entry in it. */
export const orderedHead = frameHead + 10 + 12 + 2;
export const entryHead = 9;
/** The largest 16-bit value, which limits the length of a frame body and the counts in it. */
export const longest = 65535;

/**
 * The protocol's limits, each with its rationale and the behaviour when it is reached. See also
 * docs/design/protocol.md.
 */

/** Maximum number of entries that are not yet stable. At the limit, the sequencer pauses. */
export const windowEntries = 2048;
/** Maximum total size of those entries. */
export const windowBytes = 4 * 1024 * 1024;
/** Out-of-order submissions that the sequencer buffers per origin. Further ones are dropped and retransmitted. */
export const outOfOrderEntries = 512;
export const outOfOrderBytes = 256 * 1024;
/**
 * Maximum number and total size of an origin's unordered messages; beyond that, submissions fail with `queueFull`. An
 * empty queue accepts one message of any permitted size.
 */
export const pendingEntries = 1024;
export const pendingBytes = 8 * 1024 * 1024;
/**
 * Maximum size of a fragment. With its frame it fits in a 1200-byte IPv6 packet. Fragments created while the path MTU
 * was larger must still get through after it shrinks, or no member could complete recovery of the view.
 */
export const entryBytesMax = 1048;
/** Maximum size of an unreliable message, which must fit in one frame. */
export const unreliableBytesMax = 1100;
/** Hard limit on the size of a message, regardless of the configuration. */
export const messageBytesCeiling = 16 * 1024 * 1024;
/** Maximum total size of the messages in reassembly. A message that exceeds it is dropped entirely and reported. */
export const reassemblyBytes = 32 * 1024 * 1024;
/** Maximum number of entries in the reply to one gap report. */
export const gapAnswerEntries = 32;
/** Maximum size of that reply. */
export const gapAnswerBytes = 64 * 1024;
/** Maximum number of entries that an origin retransmits at a time. */
export const resendEntries = 64;
/** Entries and bytes that the sequencer orders for one origin before moving on to the next. */
export const turnEntries = 64;
export const turnBytes = 64 * 1024;
/** Maximum number of ranges in a gap report, promise or recovery plan. Further ranges are covered by the next one. */
export const rangesMax = 64;
/** Maximum number of deliveries per step. The rest follow immediately in the next step. */
export const deliveriesPerStep = 64;
/**
 * Maximum number of queued frames. Further data frames are dropped and later retransmitted; membership frames are never
 * dropped.
 */
export const outboxFrames = 4096;
/**
 * Sessions retained per peer: enough for the current one, the previous one during its overlap, and one not yet proven.
 */
export const sessionsPerPeer = 4;
/** Replaced incarnations retained per peer: far more restarts than fit into the time for which another node still reports one as heard. */
export const replacedPerPeer = 64;
/**
 * Key derivations per second for unknown sessions of one claimed sender. This bounds the CPU time that forged datagrams
 * can consume.
 */
export const derivationsPerSecond = 20;
/**
 * Highest acceptable view number. The field has 48 bits; correct nodes never get close, and a faulty one must not
 * exhaust the range.
 */
export const numberMax = 2 ** 47;
/** A view change is forced above this sequence number, so that the 32-bit field never wraps. */
export const sequenceCeiling = 2 ** 32 - 2 ** 20;
/** Largest datagram accepted or built. */
export const datagramBytesMax = 60_000;
/** Overhead of the header, the tag and the prefix in a datagram. */
export const datagramOverhead = 32 + 16 + 16;

/**
 * Encrypted datagrams, failure detection, agreed membership and totally ordered messages between the nodes of a
 * cluster, as one pure engine: `createEngine(options)`, then `step(input, now)`.
 */
export {
  type Configuration,
  type LinkConfiguration,
  protocolRange,
  type Timing,
  timingProfiles,
} from './context/configuration.ts';
export { noGeneration, savedGeneration } from './context/generation.ts';
export type {
  Departure,
  Engine,
  EngineEffect,
  EngineInput,
  EngineStatus,
  SavedRecord,
  StateRecord,
} from './context/contract.ts';
export * from './corosync/group-carrier.ts';
export type { GroupMember, ProcessGroupEvent } from './corosync/process-group.ts';
export { createEngine } from './engine.ts';
export { arbiterKey } from './keys/arbiter-key.ts';
export { remoteKey } from './keys/remote-key.ts';
export type { KeyEffect, KeyInput, KeyStatus } from './keys/key-contract.ts';
export type { KeyRing, Rotation } from './keys/key-ring.ts';
export { KeyRotation } from './keys/key-rotation.ts';
export { laggardHoldMs } from './membership/flap-damping.ts';
export * from './recording.ts';
export { type Address, lineageOf, type View, type ViewTag } from './view/view.ts';
export { cryptoSeal } from './wire/aes-gcm-seal.ts';
export { ArbiterChannel, arbiterId, arbiterMessageBytesMax, type DatagramRefusal } from './wire/arbiter-channel.ts';
export { ByteReader, byteSource, ByteWriter } from './wire/bytes.ts';
export type { Service } from './wire/frames.ts';
export {
  messageBytesCeiling,
  pendingBytes,
  pendingEntries,
  unreliableBytesMax,
  windowBytes,
  windowEntries,
} from './wire/limits.ts';
export { canWait, headerBytes, deferrablePrefix, tagBytes } from './wire/packet.ts';
export type { ClusterKey, Seal } from './wire/seal.ts';
export { deviceWaitMs } from './quorum/quorum-tracker.ts';

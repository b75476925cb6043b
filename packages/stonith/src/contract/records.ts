/**
 * What fencers record besides the history: machines that must be powered on again, and whether each device really fences
 * its nodes. Plain JSON, on disk and between fencers.
 */
import type { Epoch } from '@systole/kernel';

/**
 * In order of precedence.
 *
 * - `switchingOff`: the agent is running `off`.
 * - `held`: this power supply is off, and must stay off until the others are.
 * - `due`: the owner is running `on`, or is about to.
 * - `failed`: the machine stays off.
 * - `done`: the machine is on, or is no longer meant to be.
 */
export const powerOnStates = ['switchingOff', 'held', 'due', 'failed', 'done'] as const;

/** The second half of a reboot, for one device. */
export interface PowerOn {
  readonly id: string;
  readonly operation: string;
  readonly target: string;
  readonly device: string;
  /** The device is one of several in a fencing level, such as one of two power supplies. */
  readonly isPartial: boolean;
  readonly state: (typeof powerOnStates)[number];
  /** The node that runs the agent. */
  readonly owner: string;
  /** How often the owner has changed. */
  readonly takeovers: number;
  /** The time of the last change. */
  readonly at: Epoch;
  /** Why it failed. Otherwise empty. */
  readonly reason: string;
}

/**
 * In order of precedence. The first three are claims that the device has fenced the target, which the target checks
 * against its own boot. The others are the verdicts.
 *
 * - `claimed`: the fencing was accepted.
 * - `doubted`: the same, but another node was lost at the same time, so a reboot of the target proves nothing.
 * - `rejected`: the target kept responding, so the fencing was not accepted.
 * - `inconclusive`: nothing follows from the claim.
 * - `proven`: the target has returned with a new boot.
 * - `distrusted`: the target is still in the boot that the device claimed to have ended.
 */
export const deviceRecordStates = ['claimed', 'doubted', 'rejected', 'inconclusive', 'proven', 'distrusted'] as const;

/** The latest evidence about one device and one node. */
export interface DeviceRecord {
  readonly target: string;
  readonly device: string;
  /** Increases with each claim, so that the newest record does not depend on clocks. */
  readonly serial: number;
  readonly state: (typeof deviceRecordStates)[number];
  /** The target's boot when the fencing began. */
  readonly boot: string;
  /** Whether the device's success means that the machine has lost power. */
  readonly cutsPower: boolean;
  /** A digest of the device's agent and parameters. A proof applies only while it matches. */
  readonly digest: string;
  /** A digest of the part of them that selects the machine. Distrust applies only while it matches. */
  readonly outletDigest: string;
  /** When the claim was made. */
  readonly at: Epoch;
  /** The time of the latest claim that was proven. */
  readonly provenAt?: Epoch;
}

export interface FencingRecords {
  readonly powerOns: readonly PowerOn[];
  readonly devices: readonly DeviceRecord[];
}

/** Why a device is not used for a node that it is configured for. */
export type UnusableDevice = { readonly device: string; readonly target: string; readonly reason: string } & (
  | { readonly kind: 'distrusted'; readonly since: Epoch }
  | { readonly kind: 'sharedOutlet'; readonly fix: string }
);

/** The conclusions from the records and the current configuration, for the status. */
export interface FencingAssessment {
  /** For each node, the devices of the last fencing that was seen to work. */
  readonly proofs: readonly { readonly target: string; readonly devices: readonly string[]; readonly at: Epoch }[];
  readonly unusable: readonly UnusableDevice[];
  /** The power-ons that are in progress or have failed. */
  readonly powerOns: readonly PowerOn[];
}

/**
 * The steps that a takeover from Pacemaker or keepalived runs on each machine. A step is one of a fixed set of actions, never a
 * command line, so the API cannot be used to run arbitrary programs on a member.
 */
import { Type } from 'typebox';
import { strictObject } from './strict-object.ts';

/** The systemd units of the old cluster, in start order. */
export const oldUnits = ['corosync', 'corosync-qdevice', 'pacemaker'] as const;
export type OldUnit = (typeof oldUnits)[number];

export type TakeoverAct = PacemakerAct | KeepalivedAct;

export type PacemakerAct =
  /** Saves the old cluster's CIB and settings, and prepares to stop Pacemaker. `run` identifies this attempt. */
  | { readonly type: 'save'; readonly run: string; readonly wasInMaintenance: boolean }
  | { readonly type: 'unit'; readonly unit: OldUnit; readonly to: 'running' | 'stopped' }
  /** Selects the cluster manager that starts at boot, and prevents the other from starting. */
  | { readonly type: 'boot'; readonly manager: 'pacemaker' | 'systole' }
  /** Marks the saved state as obsolete because Pacemaker is managing the services again, or never stopped. */
  | { readonly type: 'close' }
  /** Deletes the saved state. */
  | { readonly type: 'forget' };

/**
 * - `inspect` changes nothing. `survey` also reports the kernel's state, and the result of the last rehearsal.
 * - `rehearse` begins to find out what configured resources would do without keepalived. It runs their health checks.
 * - `stop` saves how keepalived runs, prevents it from starting again, and kills it so that it cannot clean up.
 * - `retain` copies keepalived's addresses that this machine has to the loopback interface; `release` removes the copies.
 * - `start` starts keepalived as it ran before, and `forget` deletes the saved state.
 */
const keepalivedSteps = ['inspect', 'survey', 'rehearse', 'stop', 'retain', 'release', 'start', 'forget'] as const;

export interface KeepalivedAct {
  readonly type: 'keepalived';
  readonly step: (typeof keepalivedSteps)[number];
  /** For `stop`: the ids of the resources that replace keepalived. For `rehearse`: those of primitives. */
  readonly resources?: readonly string[];
}

/** A VRRP instance or sync group, as keepalived reports it. */
export interface VrrpInstance {
  readonly type: 'INSTANCE' | 'GROUP';
  readonly name: string;
  /** MASTER, BACKUP, FAULT or a transitional state. */
  readonly state: string;
  readonly addresses: readonly { readonly ip: string; readonly nic: string }[];
}

/** keepalived's verdict on a tracked script, process or file. */
export interface VrrpCheck {
  readonly name: string;
  readonly isPassing: boolean;
}

export interface NetworkState {
  /** All addresses of the machine. */
  readonly addresses: readonly { readonly ip: string; readonly prefix: number; readonly nic: string }[];
  /** The routes and rules that keepalived has added. */
  readonly routes: readonly string[];
  readonly rules: readonly string[];
  /** The lines of `ipvsadm -S -n`. */
  readonly table: readonly string[];
}

/** What a primitive would install in the kernel, or the result of its check. */
export interface RehearsedResource extends Partial<Omit<NetworkState, 'addresses'>> {
  readonly id: string;
  /** Why it could not be rehearsed. */
  readonly problem?: string;
  readonly verdict?: { readonly ok: boolean; readonly reason: string };
  /** The real servers whose checks fail, in the form `-t 10.0.0.100:80 -r 10.0.0.21:80`. */
  readonly failures?: readonly { readonly server: string; readonly reason: string }[];
  /** A message for each IPVS rule that the kernel refuses. */
  readonly refused?: readonly string[];
}

export interface KeepalivedFacts {
  /** Absent unless keepalived is running. */
  readonly running?: {
    readonly instances: readonly VrrpInstance[];
    readonly isUnit: boolean;
    readonly checks?: readonly VrrpCheck[];
    readonly hasVirtualServers?: boolean;
  };
  /** Only after `survey`. */
  readonly kernel?: NetworkState;
  /** Only after `survey`, once the rehearsal has finished. */
  readonly rehearsed?: readonly RehearsedResource[];
  /** The state when the takeover stopped keepalived. */
  readonly saved?: {
    readonly instances: readonly VrrpInstance[];
    readonly checks?: readonly VrrpCheck[];
    readonly resources: readonly string[];
    /** The addresses that a rollback in progress has copied to the loopback interface. */
    readonly retained: readonly string[];
  };
}

export interface TakeoverOrder {
  readonly node: string;
  readonly act: TakeoverAct;
}

export interface TakeoverRequest {
  /** If empty, the request only reports the state of the machines. */
  readonly orders: readonly TakeoverOrder[];
}

/** The takeover state of one machine. */
export interface TakeoverFacts {
  /** Whether a takeover has been started here and its saved state still exists. */
  readonly isOpen: boolean;
  /** `moving`: the unit is starting or stopping. */
  readonly units: Readonly<Record<OldUnit, 'running' | 'moving' | 'stopped'>>;
  /** The cluster manager that starts at boot. */
  readonly boot: 'pacemaker' | 'systole';
  readonly saved?: SavedCluster;
  /** Whether the machine has rebooted since `saved`. If so, Pacemaker's saved resource state is no longer valid. */
  readonly hasRebooted?: boolean;
  /** Which of sbd's functions the daemon provides. */
  readonly selfFencing?: { readonly hasWatchdog: boolean; readonly hasDisks: boolean };
  /** Present after a keepalived step. Without one, it holds only the saved state, if there is any. */
  readonly keepalived?: KeepalivedFacts;
  /** Why a step failed. */
  readonly problem?: string;
}

export interface SavedCluster {
  readonly run: string;
  /** Milliseconds since the Unix epoch. */
  readonly at: number;
  /** Whether the old cluster was in maintenance mode before the takeover. */
  readonly wasInMaintenance: boolean;
  /** The old cluster's units that were enabled at boot on this machine. */
  readonly enabled: readonly string[];
  /** Path of the saved CIB on that machine. */
  readonly file: string;
  /** The kernel's boot id at the time of saving. */
  readonly bootId?: string;
}

/** Locations of sbd's settings on the various distributions. */
export const sbdSettingsFiles = ['/etc/default/sbd', '/etc/sysconfig/sbd'] as const;

/**
 * Returns why a running sbd must not be stopped, or undefined if it is safe. `textOf` reads a file and returns an empty
 * string if it is missing.
 */
export function sbdStopProblem(
  textOf: (path: string) => string,
): { readonly text: string; readonly advice: string } | undefined {
  const settings = sbdSettingsFiles.map((path) => textOf(path)).join('\n');
  const device = [...settings.matchAll(/^\s*SBD_WATCHDOG_DEV=["']?([^\s"']+)/gm)].at(-1)?.[1] ?? '/dev/watchdog';
  const name = device === '/dev/watchdog' ? 'watchdog0' : device.slice(device.lastIndexOf('/') + 1);
  if (textOf(`/sys/class/watchdog/${name}/nowayout`).trim() !== '1') return undefined;
  return {
    text: `sbd's watchdog ${device} cannot be stopped (nowayout): it would reset the machine when sbd exits`,
    advice: 'set nowayout=0 for its driver in /etc/modprobe.d, then reboot the nodes one at a time',
  };
}

const literals = <T extends string>(values: readonly T[]) =>
  Type.Unsafe<T>(Type.Union(values.map((value) => Type.Literal(value))));

const act = Type.Union([
  strictObject({
    type: Type.Literal('save'),
    run: Type.String({ pattern: '^[\\w-]{1,64}$' }),
    wasInMaintenance: Type.Boolean(),
  }),
  strictObject({ type: Type.Literal('unit'), unit: literals(oldUnits), to: literals(['running', 'stopped']) }),
  strictObject({ type: Type.Literal('boot'), manager: literals(['pacemaker', 'systole']) }),
  strictObject({ type: Type.Literal('close') }),
  strictObject({ type: Type.Literal('forget') }),
  strictObject({
    type: Type.Literal('keepalived'),
    step: literals(keepalivedSteps),
    resources: Type.Optional(Type.Array(Type.String({ minLength: 1, maxLength: 256 }), { maxItems: 1024 })),
  }),
]);

/** A request has at most one step for each unit of each node. */
export const takeoverSchema = strictObject({
  orders: Type.Array(strictObject({ node: Type.String({ minLength: 1, maxLength: 64 }), act }), {
    maxItems: 128,
  }),
});

/**
 * What a takeover of Pacemaker's cluster asks of machines. An act is data for a fixed list of deeds, never a command line: no
 * member can be made to run something else.
 */
import { Type } from 'typebox';

/** Of the old cluster, in the order in which they are started. */
export const oldUnits = ['corosync', 'corosync-qdevice', 'pacemaker'] as const;
export type OldUnit = (typeof oldUnits)[number];

export type TakeoverAct =
  /** Keep the CIB of the old cluster and its settings, and prepare for Pacemaker's stop. `run` names this attempt. */
  | { readonly type: 'save'; readonly run: string; readonly wasInMaintenance: boolean }
  | { readonly type: 'unit'; readonly unit: OldUnit; readonly to: 'running' | 'stopped' }
  /** Which manager this machine starts when it boots; the other one is kept from starting. */
  | { readonly type: 'boot'; readonly manager: 'pacemaker' | 'systole' }
  /** Pacemaker has the services again, or still: what was kept of it is old news from now on. */
  | { readonly type: 'close' }
  /** Delete what was kept. */
  | { readonly type: 'forget' };

export interface TakeoverOrder {
  readonly node: string;
  readonly act: TakeoverAct;
}

export interface TakeoverRequest {
  /** None: the machines are only looked at. */
  readonly orders: readonly TakeoverOrder[];
}

/** How one machine is. */
export interface TakeoverFacts {
  /** A takeover has begun here and is not forgotten. */
  readonly isOpen: boolean;
  /** `moving`: on its way to running or stopped. */
  readonly units: Readonly<Record<OldUnit, 'running' | 'moving' | 'stopped'>>;
  /** Which manager starts at boot. */
  readonly boot: 'pacemaker' | 'systole';
  readonly saved?: SavedCluster;
  /** It has booted since `saved`: what Pacemaker knew of its services is not true any more. */
  readonly hasRebooted?: boolean;
  /** Which parts of sbd's work its daemon does. Absent in earlier releases. */
  readonly selfFencing?: { readonly hasWatchdog: boolean; readonly hasDisks: boolean };
  /** Why an act could not be done. */
  readonly problem?: string;
}

export interface SavedCluster {
  readonly run: string;
  /** Milliseconds since 1970. */
  readonly at: number;
  /** The whole old cluster was in maintenance before the takeover. */
  readonly wasInMaintenance: boolean;
  /** The old cluster's units that this machine started at boot. */
  readonly enabled: readonly string[];
  /** The CIB, on that machine. */
  readonly file: string;
  /** The kernel's id of the boot in which it was kept. */
  readonly bootId?: string;
}

/** Where distributions have sbd's settings. */
export const sbdSettingsFiles = ['/etc/default/sbd', '/etc/sysconfig/sbd'] as const;

/** Why a running sbd must not be stopped; undefined if it may. `textOf` reads a file, and is empty for one that is missing. */
export function sbdStopProblem(
  textOf: (path: string) => string,
): { readonly text: string; readonly cure: string } | undefined {
  const settings = sbdSettingsFiles.map((path) => textOf(path)).join('\n');
  const device = [...settings.matchAll(/^\s*SBD_WATCHDOG_DEV=["']?([^\s"']+)/gm)].at(-1)?.[1] ?? '/dev/watchdog';
  const name = device === '/dev/watchdog' ? 'watchdog0' : device.slice(device.lastIndexOf('/') + 1);
  if (textOf(`/sys/class/watchdog/${name}/nowayout`).trim() !== '1') return undefined;
  return {
    text: `sbd's watchdog ${device} cannot be stopped (nowayout): it would reset the machine when sbd ends`,
    cure: 'give its driver the option nowayout=0 in /etc/modprobe.d, and reboot one node after the other',
  };
}

const strict = { additionalProperties: false } as const;
const literals = <T extends string>(values: readonly T[]) => Type.Union(values.map((value) => Type.Literal(value)));

const act = Type.Union([
  Type.Object(
    { type: Type.Literal('save'), run: Type.String({ pattern: '^[\\w-]{1,64}$' }), wasInMaintenance: Type.Boolean() },
    strict,
  ),
  Type.Object({ type: Type.Literal('unit'), unit: literals(oldUnits), to: literals(['running', 'stopped']) }, strict),
  Type.Object({ type: Type.Literal('boot'), manager: literals(['pacemaker', 'systole']) }, strict),
  Type.Object({ type: Type.Literal('close') }, strict),
  Type.Object({ type: Type.Literal('forget') }, strict),
]);

/** At most one act for each unit of each node at a time. */
export const takeoverSchema = Type.Object(
  {
    orders: Type.Array(Type.Object({ node: Type.String({ minLength: 1, maxLength: 64 }), act }, strict), {
      maxItems: 128,
    }),
  },
  strict,
);

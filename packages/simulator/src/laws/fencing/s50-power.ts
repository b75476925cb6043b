/** S50 to S52: the two halves of a reboot, and devices that switch the wrong machine. */
import type { FencingRecords, StonithEffect } from '@systole/stonith';
import type { WorldEvent } from '../../reporting/world-event.ts';
import { type FenceInput, parseFenceInput } from '../../world/fencing/fence-devices.ts';
import type { Law, TrueWorld } from '../shared/law.ts';

type PowerOn = FencingRecords['powerOns'][number];

/** Longer than the 10 s for which a fencer waits until its target falls silent. */
const proceedMs = 12_000;
/** Every member of the largest cluster has had its turn to take over by then. */
const takeoverMs = 18_000;
/** Time for a returning node's verdict to reach the other members. */
const verdictMs = 2000;

const fencerEffect = (event: WorldEvent): StonithEffect | undefined =>
  event.type === 'seen' && event.seen.part === 'stonith' ? event.seen.effect : undefined;

function agentStarted(event: WorldEvent): FenceInput | undefined {
  const effect = fencerEffect(event);
  return effect?.type === 'startProcess' ? parseFenceInput(effect.stdin) : undefined;
}

/** Something that a machine must do for a target by a deadline, unless its daemon ends or is paused first. */
class Duties {
  #duties: readonly { readonly machine: number; readonly target: string; readonly dueAt: number }[] = [];

  add(machine: number, target: string, dueAt: number): void {
    this.#duties = [...this.#duties, { machine, target, dueAt }];
  }

  drop(isOver: (duty: { readonly machine: number; readonly target: string }) => boolean): void {
    if (this.#duties.length > 0) this.#duties = this.#duties.filter((duty) => !isOver(duty));
  }

  overdue(event: WorldEvent, world: TrueWorld): { readonly machine: number; readonly target: string } | undefined {
    this.drop(({ machine }) => world.isPaused(machine) || (event.type === 'daemonEnded' && event.machine === machine));
    return this.#duties.find(({ dueAt }) => world.now > dueAt);
  }
}

export function fencingEndsWhenOff(): Law {
  const duties = new Duties();
  const running = new Set<number>();
  /** The machines whose fencer has started `off` or `reboot` in this run of the daemon, as `machine target`. */
  const begun = new Set<string>();
  return {
    id: 'S50',
    statement: 'a fencer whose device has switched a machine off reports that, whether or not it powers on again',
    see: (event, world) => {
      if (event.type === 'daemonStarted') running.add(event.machine);
      if (event.type === 'daemonEnded') {
        running.delete(event.machine);
        for (const key of begun) if (key.startsWith(`${event.machine} `)) begun.delete(key);
      }
      if (event.type === 'power' && event.fencedBy !== undefined && running.has(event.fencedBy)) {
        const target = world.nameOf(event.machine);
        if (begun.has(`${event.fencedBy} ${target}`)) duties.add(event.fencedBy, target, world.now + proceedMs);
      }
      const effect = fencerEffect(event);
      if (effect !== undefined && event.type === 'seen') {
        const { action, target: switched } = agentStarted(event) ?? {};
        if (action === 'off' || action === 'reboot') begun.add(`${event.machine} ${switched}`);
        const hasAnswered = effect.type === 'sendPeer' && effect.message.kind === 'performed';
        const ended = effect.type === 'fencingHeard' ? effect.event.target : undefined;
        // An operation that has ended in the meantime waits for nothing.
        if (ended !== undefined) begun.delete(`${event.machine} ${ended}`);
        duties.drop(({ machine, target }) => machine === event.machine && (hasAnswered || target === ended));
      }
      const late = duties.overdue(event, world);
      if (late === undefined) return undefined;
      return `${world.nameOf(late.machine)} switched ${late.target} off ${proceedMs / 1000} s ago, and has not reported it`;
    },
  };
}

export function rebootIsCompleted(): Law {
  const duties = new Duties();
  /** The power-ons that each daemon knows to be due, by id, with their owner. */
  const known = new Map<number, ReadonlyMap<string, PowerOn>>();
  return {
    id: 'S51',
    statement: 'if the node that was to power a fenced machine on is lost, another node that knows of it does so',
    see: (event, world) => {
      const effect = fencerEffect(event);
      if (effect?.type === 'recordsChanged' && event.type === 'seen') {
        const due = effect.records.powerOns.filter(({ state, isPartial }) => state === 'due' && !isPartial);
        known.set(event.machine, new Map(due.map((record) => [record.id, record])));
        duties.drop(({ machine, target }) => machine === event.machine && !due.some((one) => one.target === target));
      }
      if (event.type === 'daemonEnded') {
        known.delete(event.machine);
        // A node that leaves gracefully may have been relieved before its daemon exits.
        const isTakenOver = (id: string, takeovers: number): boolean =>
          known.values().some((records) => (records.get(id)?.takeovers ?? 0) > takeovers);
        for (const [machine, records] of known)
          for (const { id, target, owner, takeovers } of records.values())
            if (owner === world.nameOf(event.machine) && !isTakenOver(id, takeovers))
              duties.add(machine, target, world.now + takeoverMs);
      }
      // Another fencing of the machine takes precedence.
      const { action, target: switched } = agentStarted(event) ?? {};
      const asked = effect?.type === 'historyChanged' ? effect.history.filter(({ state }) => state === 'pending') : [];
      duties.drop(
        ({ target }) =>
          (action === 'on' && target === switched) ||
          asked.some((one) => one.target === target) ||
          world.isPowered(world.machineOf(target) ?? 0),
      );
      const late = duties.overdue(event, world);
      if (late === undefined) return undefined;
      return `${late.target} is still off, and ${world.nameOf(late.machine)} has not taken over its power-on`;
    },
  };
}

/** For plans in which one device is miswired and nothing else fails. */
export function miswiredDeviceIsExposed(): Law {
  let miswired: { readonly device: string; readonly target: string } | undefined;
  /** Whether the cluster has accepted a fencing by that device, and the target has had power since. */
  let isDeceived = false;
  let exposedAt = Infinity;
  /** A reboot for another reason cannot be told from one by the device, unless the device has hit another member. */
  let mayLookProven = false;
  return {
    id: 'S52',
    statement: 'a device that switches the wrong machine is never proven, and is not used once its target has returned',
    see: (event, world) => {
      if (event.type === 'fault' && event.fault.kind === 'fence' && event.fault.fault.kind === 'miswired')
        miswired = { device: event.fault.fault.device, target: world.nameOf(event.fault.fault.node ?? 0) };
      if (miswired === undefined) return undefined;
      const { device, target } = miswired;
      const effect = fencerEffect(event);
      if (effect?.type === 'fenceEnded' && effect.target === target && effect.devices.includes(device))
        isDeceived = true;
      if (event.type === 'power' && world.nameOf(event.machine) === target) {
        mayLookProven ||= isDeceived && exposedAt === Infinity;
        isDeceived = false;
      }
      if (isDeceived && event.type === 'seen' && event.seen.part === 'crm' && world.nameOf(event.machine) !== target) {
        const joined = event.seen.effect;
        if (joined.type === 'memberJoined' && joined.node === target) exposedAt = Math.min(exposedAt, world.now);
      }
      const isAbout = (fields: { readonly device?: unknown; readonly target?: unknown } | undefined): boolean =>
        fields?.device === device && fields.target === target;
      if (effect?.type === 'report' && effect.event === 'fencing.proven' && isAbout(effect.fields) && !mayLookProven)
        return `${device} counts as proven for ${target}, which it has never switched`;
      const started = agentStarted(event);
      if (!isAbout(started) || started?.action !== 'off' || world.now < exposedAt + verdictMs) return undefined;
      return `${device} is used for ${target} again, although ${target} has survived its fencing`;
    },
  };
}

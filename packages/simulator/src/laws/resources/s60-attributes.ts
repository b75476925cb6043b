/** S60 and L6: dampened attributes are published on time, and frequent updates do not hold up recovery. */
import { nodeState, transientAttributes } from '@systole/crm';
import { unclonedPrimitivesOf } from '../../plan/settings.ts';
import type { Law } from '../shared/law.ts';

/** Allows for message delivery and clock drift. */
const toleranceMs = 200;
/** From the power loss. It covers the heartbeat timeout, the fence device and the starts of a group. */
const recoveryMs = 10_000;

interface Dampened {
  readonly machine: number;
  readonly name: string;
  published: string | undefined;
  /** Set while the latest value differs from the published one. */
  deadline: number | undefined;
}

/** Checked until the first fault of another kind, which may delay messages or clear attributes. */
export function dampensAttributes(): Law {
  const attributes = new Map<string, Dampened>();
  /** When a deadline last expired for each attribute name, on any node. */
  const expiredAt = new Map<string, number>();
  let isChecked = true;
  return {
    id: 'S60',
    statement: 'a dampened attribute changes when a change has lasted for its delay, and at no other time',
    see: (event, world) => {
      if (event.type === 'fault' && event.fault.kind !== 'attribute') isChecked = false;
      if (!isChecked) return undefined;
      if (event.type === 'attributeWritten' && event.dampenMs > 0) {
        const { machine, name, value, dampenMs } = event;
        const one = attributes.get(`${machine} ${name}`) ?? {
          machine,
          name,
          published: undefined,
          deadline: undefined,
        };
        one.deadline = value === one.published ? undefined : (one.deadline ?? world.now + dampenMs);
        attributes.set(`${machine} ${name}`, one);
      }
      for (const { name, deadline = Infinity } of attributes.values())
        if (world.now >= deadline - toleranceMs) expiredAt.set(name, world.now);
      for (const one of attributes.values()) {
        const node = world.nameOf(one.machine);
        if (world.now > (one.deadline ?? Infinity) + toleranceMs) return `${one.name} of ${node} is overdue`;
        if (event.type !== 'cib' || event.machine !== one.machine) continue;
        const value = transientAttributes(nodeState(event.cib, node)).get(one.name);
        if (value === one.published) continue;
        if (world.now > (expiredAt.get(one.name) ?? -Infinity) + toleranceMs)
          return `${one.name} of ${node} became ${value} although no delay had expired`;
        [one.published, one.deadline] = [value, undefined];
      }
      return undefined;
    },
  };
}

/** Checked for a power loss that follows nothing but attribute updates, until the next fault. */
export function recoversDespiteAttributes(): Law {
  let phase: 'before' | 'updating' | 'over' = 'before';
  let loss: { readonly at: number; readonly machine: number; readonly services: Set<string> } | undefined;
  return {
    id: 'L6',
    statement: 'the services of a lost node are recovered while attributes keep changing',
    see: (event, world) => {
      if (event.type === 'fault') {
        const { fault } = event;
        loss = undefined;
        if (fault.kind === 'power' && phase === 'updating') {
          const instances = world.running(fault.node).map(({ instance }) => instance);
          const movable = unclonedPrimitivesOf(world.settings.resources);
          loss = { at: world.now, machine: fault.node, services: new Set(movable).intersection(new Set(instances)) };
        }
        phase = fault.kind === 'attribute' && phase !== 'over' ? 'updating' : 'over';
      }
      if (loss === undefined) return undefined;
      if (event.type === 'service' && event.after === 'started') loss.services.delete(event.instance);
      if (loss.services.size === 0 || world.now - loss.at <= recoveryMs) return undefined;
      return `${[...loss.services].join(', ')} not recovered ${recoveryMs} ms after ${world.nameOf(loss.machine)} lost power`;
    },
  };
}

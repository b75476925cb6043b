/**
 * S14: a node that has rejoined and is healthy is not fenced for its earlier absence.
 *
 * There are two exceptions. A node that was to be fenced while a member, because of a failed stop, is not healthy if it
 * rejoins unchanged. And a fence agent whose daemon has died cannot be cancelled until the next daemon starts.
 */
import type { Cib } from '@systole/cib';
import type { Law } from '../shared/law.ts';

/** A fence agent must be cancelled within this time after the node is known to have rejoined. */
const cancelWithinMs = 5;
/** Manual fencing can take this long to complete. */
const manualRequestMs = 120_000;

export function sparesReturnedNodes(): Law {
  /** Since when each machine's CIB has listed a node as a full member, keyed by machine and node name. */
  const memberSince = new Map<string, { readonly at: number; readonly incarnation: string }>();
  /**
   * The cluster's last fencing request for each node, and the node's incarnation if it was a full member at that time.
   */
  const orders = new Map<string, { readonly at: number; readonly whileMember: string | undefined }>();
  /** Unfinished requests to fence a full member, by machine and request ID. A later request does not replace them. */
  const unfinished = new Map<string, string>();
  const askedAt = new Map<string, number>();
  const running = new Set<number>();
  const hasBroken = new Set<string>();
  const note = (machine: number, { status }: Cib, now: number): void => {
    for (const { id, name = id, inCluster, join, other } of status.nodes) {
      const key = `${machine}/${name}`;
      const incarnation = other?.['systole-incarnation'] ?? '';
      if (inCluster !== 'true' || join !== 'member') memberSince.delete(key);
      else if (memberSince.get(key)?.incarnation !== incarnation) memberSince.set(key, { at: now, incarnation });
    }
  };
  return {
    id: 'S14',
    statement: 'a node that has rejoined as a full member is not fenced for its earlier absence',
    see: (event, world) => {
      if (event.type === 'cib') note(event.machine, event.cib, world.now);
      if (event.type === 'daemonStarted') {
        running.add(event.machine);
        for (const key of memberSince.keys()) if (key.startsWith(`${event.machine}/`)) memberSince.delete(key);
      }
      if (event.type === 'daemonEnded') {
        running.delete(event.machine);
        // Requests end with their daemon, except one for the node's own fencing, which may be what has ended it.
        const self = `${world.nameOf(event.machine)}/`;
        for (const [key, target] of unfinished)
          if (key.startsWith(`${event.machine}/`) && !target.startsWith(self)) unfinished.delete(key);
      }
      if (event.type === 'seen' && event.seen.part === 'crm') {
        const { effect } = event.seen;
        if (effect.type === 'fence' && effect.client === 'te') {
          const whileMember = memberSince.get(`${event.machine}/${effect.target}`)?.incarnation;
          orders.set(effect.target, { at: world.now, whileMember });
          if (whileMember !== undefined)
            unfinished.set(`${event.machine}/${effect.requestId}`, `${effect.target}/${whileMember}`);
        } else if (effect.type === 'fence') askedAt.set(effect.target, world.now);
        if (effect.type === 'memberJoined' && !effect.isConflictFree)
          hasBroken.add(`${effect.node}/${effect.incarnation}`);
      }
      if (event.type === 'seen' && event.seen.part === 'stonith' && event.seen.effect.type === 'fenceEnded')
        unfinished.delete(`${event.machine}/${event.seen.effect.requestId}`);
      if (event.type !== 'power' || event.isOn || event.fencedBy === undefined) return undefined;
      const target = world.nameOf(event.machine);
      const member = memberSince.get(`${event.fencedBy}/${target}`);
      if (member === undefined || hasBroken.has(`${target}/${member.incarnation}`)) return undefined;
      if ([...unfinished.values()].includes(`${target}/${member.incarnation}`)) return undefined;
      const isByHand = world.now - (askedAt.get(target) ?? -Infinity) < manualRequestMs;
      const order = orders.get(target);
      const isUnwell = order !== undefined && (order.at >= member.at || order.whileMember === member.incarnation);
      if (isByHand || isUnwell || !running.has(event.fencedBy) || member.at + cancelWithinMs > world.now)
        return undefined;
      const forMs = world.now - member.at;
      return `${world.nameOf(event.fencedBy)} fenced ${target}, which had rejoined ${forMs} ms earlier`;
    },
  };
}

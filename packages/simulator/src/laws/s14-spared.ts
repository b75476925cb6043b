/**
 * S14: who has come back and is well is not shot for having been away.
 *
 * A node that was fenced as a member, for a stop that had failed there, is not well when it comes back as it was. And a fence
 * agent whose daemon is dead is out of reach until the next one runs.
 */
import type { Cib } from '@systole/cib';
import type { Law } from './law.ts';

/** An agent that is called off acts no more so soon after the news. */
const newsMs = 5;
/** What a person ordered may take so long. */
const personMs = 120_000;

export function sparesWhoIsBack(): Law {
  /** Since when a machine's CIB counts a node as a full member, by both names. */
  const memberSince = new Map<string, { readonly at: number; readonly incarnation: string }>();
  /** The last order that the cluster gave for a node, and the incarnation in which that was a full member then. */
  const orders = new Map<string, { readonly at: number; readonly whileMember: string | undefined }>();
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
    statement: 'a node that is a full member again is not fenced for having been away',
    see: (event, world) => {
      if (event.type === 'cib') note(event.machine, event.cib, world.now);
      if (event.type === 'daemonStarted') {
        running.add(event.machine);
        for (const key of memberSince.keys()) if (key.startsWith(`${event.machine}/`)) memberSince.delete(key);
      }
      if (event.type === 'daemonEnded') running.delete(event.machine);
      if (event.type === 'seen' && event.seen.part === 'crm') {
        const { effect } = event.seen;
        if (effect.type === 'fence' && effect.client === 'te') {
          const whileMember = memberSince.get(`${event.machine}/${effect.target}`)?.incarnation;
          orders.set(effect.target, { at: world.now, whileMember });
        } else if (effect.type === 'fence') askedAt.set(effect.target, world.now);
        if (effect.type === 'memberJoined' && !effect.isConflictFree)
          hasBroken.add(`${effect.node}/${effect.incarnation}`);
      }
      if (event.type !== 'power' || event.isOn || event.fencedBy === undefined) return undefined;
      const target = world.nameOf(event.machine);
      const member = memberSince.get(`${event.fencedBy}/${target}`);
      if (member === undefined || hasBroken.has(`${target}/${member.incarnation}`)) return undefined;
      const isByHand = world.now - (askedAt.get(target) ?? -Infinity) < personMs;
      const order = orders.get(target);
      const isUnwell = order !== undefined && (order.at >= member.at || order.whileMember === member.incarnation);
      if (isByHand || isUnwell || !running.has(event.fencedBy) || member.at + newsMs > world.now) return undefined;
      const forMs = world.now - member.at;
      return `${world.nameOf(event.fencedBy)} has ${target} shot, which has been a member again for ${forMs} ms`;
    },
  };
}

/**
 * S17: each event is alerted once. A duplicate is allowed only if the second sender had lost contact with the first and
 * so could not know. `UnsentAlerts` checks the converse: that no known event goes unreported.
 */
import { nodeIdOf } from '@systole/kernel';
import type { Law } from '../shared/law.ts';
import type { WorldEvent } from '../../reporting/world-event.ts';

/** Time allowed for an alert to be delivered and for the other members to learn of that. */
const wayMs = 4000;

interface SentAlert {
  readonly machine: number;
  readonly daemon: number;
  readonly at: number;
}

/** Tracks the periods in which a node was missing from each daemon's view. */
class Absences {
  readonly #members = new Map<number, readonly number[]>();
  readonly #absences = new Map<string, { readonly from: number; to: number }[]>();

  view(daemon: number, members: readonly number[], now: number): void {
    const before = this.#members.get(daemon) ?? [];
    for (const node of before.filter((one) => !members.includes(one)))
      this.#of(daemon, node).push({ from: now, to: Infinity });
    for (const node of members.filter((one) => !before.includes(one))) {
      const last = this.#of(daemon, node).at(-1);
      if (last === undefined) this.#of(daemon, node).push({ from: -Infinity, to: now });
      else last.to = now;
    }
    this.#members.set(daemon, members);
  }

  /** Whether the node was missing from the daemon's view at any time between `from` and `to`. */
  has(daemon: number, node: number, from: number, to: number): boolean {
    return this.#of(daemon, node).some((absence) => absence.from <= to && absence.to >= from);
  }

  #of(daemon: number, node: number): { readonly from: number; to: number }[] {
    const key = `${daemon}/${node}`;
    const known = this.#absences.get(key) ?? [];
    this.#absences.set(key, known);
    return known;
  }
}

export function alertsSentOnce(): Law {
  const sent = new Map<string, SentAlert>();
  const absences = new Absences();
  const ended = new Set<number>();
  /**
   * The hash of each daemon's views, by view number. Event ids start with the view number, and two partitions can use
   * the same number.
   */
  const hashes = new Map<string, number>();
  /** The same by event, for a sender that joined after it. */
  const eventHashes = new Map<string, number | undefined>();
  const hashOf = (daemon: number, id: string): number | undefined =>
    hashes.get(`${daemon}/${Number.parseInt(id, 10)}`) ?? eventHashes.get(id);
  return {
    id: 'S17',
    statement: 'each event is alerted once, unless the sender was lost before it could inform the others',
    see: (event, world) => {
      const { now } = world;
      if (event.type === 'daemonEnded') ended.add(event.daemon);
      if (event.type === 'seen' && event.seen.part === 'messaging' && event.seen.effect.type === 'view') {
        const members = event.seen.effect.view.members.map(({ node }) => node);
        absences.view(event.daemon, members, now);
        const { number, hash } = event.seen.effect.view.tag;
        hashes.set(`${event.daemon}/${number}`, hash);
      }
      if (event.type === 'seen' && event.seen.part === 'crm' && event.seen.effect.type === 'alert')
        eventHashes.set(event.seen.effect.event.id, hashOf(event.daemon, event.seen.effect.event.id));
      if (event.type !== 'alertSent') return undefined;
      for (const id of event.events) {
        const key = `${id}/${hashOf(event.daemon, id)}`;
        const first = sent.get(key);
        if (first === undefined) {
          sent.set(key, { machine: event.machine, daemon: event.daemon, at: now });
          continue;
        }
        const nodeOf = ({ machine }: { readonly machine: number }): number => nodeIdOf(world.nameOf(machine));
        // When two nodes lose contact, one of them may not have noticed yet.
        const wereParted = (from: number, to: number): boolean =>
          absences.has(event.daemon, nodeOf(first), from, to) || absences.has(first.daemon, nodeOf(event), from, to);
        const couldAnnounce = !wereParted(first.at - wayMs, first.at + wayMs);
        const hasMet = !ended.has(first.daemon) && !wereParted(now - wayMs, now);
        if (first.daemon === event.daemon || couldAnnounce || hasMet)
          return `${world.nameOf(event.machine)} sends a second alert for ${id}, which ${world.nameOf(first.machine)} has already sent`;
      }
      return undefined;
    },
  };
}

/** Tracks the node losses and returns that a running daemon has seen but for which no alert has been sent. */
export class UnsentAlerts {
  readonly #known = new Map<number, Set<string>>();
  readonly #sent = new Set<string>();
  /** Daemons whose configuration has alerts. */
  readonly #alert = new Set<number>();

  see(event: WorldEvent): void {
    if (event.type === 'alertSent') for (const id of event.events) this.#sent.add(id);
    if (event.type === 'daemonEnded') this.#known.delete(event.daemon);
    if (event.type === 'cib' && event.cib.configuration.alerts.length > 0) this.#alert.add(event.daemon);
    if (event.type !== 'seen' || event.seen.part !== 'crm' || !this.#alert.has(event.daemon)) return;
    const { effect } = event.seen;
    if (effect.type !== 'alert' || effect.event.kind !== 'node') return;
    const known = this.#known.get(event.daemon) ?? new Set();
    this.#known.set(event.daemon, known.add(effect.event.id));
  }

  get first(): string | undefined {
    for (const known of this.#known.values()) for (const id of known) if (!this.#sent.has(id)) return id;
    return undefined;
  }
}

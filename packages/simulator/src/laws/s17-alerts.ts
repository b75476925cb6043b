/**
 * S17: people are told of an event once. A second time is right only where who told it first was lost to who tells it again,
 * who cannot know then. `untold` is its other half: what no member has told yet, though it knows.
 */
import { nodeIdOf } from '@systole/kernel';
import type { Law } from './law.ts';
import type { WorldEvent } from '../reporting/world-event.ts';

/** So long a message is on its way, and the word of it to the others. */
const wayMs = 4000;

interface Telling {
  readonly machine: number;
  readonly daemon: number;
  readonly at: number;
}

/** When a daemon had a node in its view, and when not. */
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

  /** Whether the node was out of its view at some time between these. */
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

export function toldOnce(): Law {
  const told = new Map<string, Telling>();
  const absences = new Absences();
  const ended = new Set<number>();
  /** Of each daemon's views, by their numbers. Ids begin with these, and two partitions may count alike. */
  const hashes = new Map<string, number>();
  return {
    id: 'S17',
    statement: 'people are told of an event once, unless who told them was lost before it could say so',
    see: (event, world) => {
      const { now } = world;
      if (event.type === 'daemonEnded') ended.add(event.daemon);
      if (event.type === 'seen' && event.seen.part === 'messaging' && event.seen.effect.type === 'view') {
        const members = event.seen.effect.view.members.map(({ node }) => node);
        absences.view(event.daemon, members, now);
        const { number, hash } = event.seen.effect.view.tag;
        hashes.set(`${event.daemon}/${number}`, hash);
      }
      if (event.type !== 'told') return undefined;
      for (const id of event.events) {
        const key = `${id}/${hashes.get(`${event.daemon}/${Number.parseInt(id, 10)}`)}`;
        const first = told.get(key);
        if (first === undefined) {
          told.set(key, { machine: event.machine, daemon: event.daemon, at: now });
          continue;
        }
        const nodeOf = ({ machine }: { readonly machine: number }): number => nodeIdOf(world.nameOf(machine));
        // Of two that lose each other, one may not have noticed yet.
        const wereParted = (from: number, to: number): boolean =>
          absences.has(event.daemon, nodeOf(first), from, to) || absences.has(first.daemon, nodeOf(event), from, to);
        const couldSay = !wereParted(first.at - wayMs, first.at + wayMs);
        const hasMet = !ended.has(first.daemon) && !wereParted(now - wayMs, now);
        if (first.daemon === event.daemon || couldSay || hasMet)
          return `${world.nameOf(event.machine)} tells again of ${id}, which ${world.nameOf(first.machine)} has told`;
      }
      return undefined;
    },
  };
}

/** Losses and returns of nodes that a daemon which still runs has seen, and nobody has been told of. */
export class Untold {
  readonly #known = new Map<number, Set<string>>();
  readonly #told = new Set<string>();
  /** Daemons whose configuration has alerts. */
  readonly #alert = new Set<number>();

  see(event: WorldEvent): void {
    if (event.type === 'told') for (const id of event.events) this.#told.add(id);
    if (event.type === 'daemonEnded') this.#known.delete(event.daemon);
    if (event.type === 'cib' && event.cib.configuration.alerts.length > 0) this.#alert.add(event.daemon);
    if (event.type !== 'seen' || event.seen.part !== 'crm' || !this.#alert.has(event.daemon)) return;
    const { effect } = event.seen;
    if (effect.type !== 'alert' || effect.event.kind !== 'node') return;
    const known = this.#known.get(event.daemon) ?? new Set();
    this.#known.set(event.daemon, known.add(effect.event.id));
  }

  get first(): string | undefined {
    for (const known of this.#known.values()) for (const id of known) if (!this.#told.has(id)) return id;
    return undefined;
  }
}

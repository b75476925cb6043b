/**
 * The departures that end the check of S41, because their harm was announced or is exempt. A departure can come long after
 * its command, because of slow stops or a fencing delay. A command that does not go ahead excuses nothing.
 */
import type { WorldEvent } from '../../reporting/world-event.ts';
import type { LastReports } from '../shared/last-reports.ts';
import type { TrueWorld } from '../shared/law.ts';

/** How long the other nodes may not know of a command that takes no turn. */
const UNSEEN_MS = 10;
/** If a shutdown costs quorum, the other nodes stop their services before the node leaves. */
const departureEvents: ReadonlySet<string> = new Set(['quorum.ending', 'leaving']);
const quorumChanges: ReadonlySet<string> = new Set(['votes', 'tieRule', 'quorumDevice']);

/** A command that affects quorum and takes no turn. A change of the quorum settings has no target. */
interface Unguarded {
  readonly target?: number;
  readonly runId?: string;
}

export class ExpectedDepartures {
  /** Each daemon, with the commands that must all go ahead for its departure to be expected. */
  #expected: readonly { readonly daemon: number; readonly runIds: readonly (string | undefined)[] }[] = [];
  #last: Unguarded & { readonly at: number } = { at: -Infinity };

  /** Returns whether the event is an expected departure. */
  see(event: WorldEvent, world: TrueWorld, lastReports: LastReports): boolean {
    const expect = (isTarget: (machine: number) => boolean, ...runIds: readonly (string | undefined)[]): void => {
      const targets = lastReports.all.filter(({ machine }) => isTarget(machine));
      this.#expected = [...this.#expected, ...targets.map(({ daemon }) => ({ daemon, runIds }))];
    };
    const unguarded = unguardedIn(event);
    if (unguarded !== undefined) {
      const { target, runId, at } = this.#last;
      if (world.now - at <= UNSEEN_MS)
        expect((machine) => machine === target || machine === unguarded.target, runId, unguarded.runId);
      this.#last = { ...unguarded, at: world.now };
    }
    if (event.type === 'takingDown' && event.target === 'all') expect(() => true, event.runId);
    if (event.type === 'remarked') expect((machine) => world.nameOf(machine) === event.outageWithout, event.runId);
    if (event.type === 'withdrawn')
      this.#expected = this.#expected.filter(({ runIds }) => !runIds.includes(event.runId));
    const effect = event.type === 'seen' ? event.seen.effect : undefined;
    const isDeparture =
      event.type === 'daemonEnded' || (effect?.type === 'report' && departureEvents.has(effect.event));
    return isDeparture && 'daemon' in event && this.#expected.some(({ daemon }) => daemon === event.daemon);
  }
}

function unguardedIn(event: WorldEvent): Unguarded | undefined {
  if (event.type === 'takingDown' && event.target !== 'all') return { target: event.target, runId: event.runId };
  const isChange =
    event.type === 'fault' && event.fault.kind === 'operator' && quorumChanges.has(event.fault.command.type);
  return isChange ? {} : undefined;
}

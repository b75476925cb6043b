/** Tracks the view, quorum state and DC that each daemon last reported. Shared by several laws. */
import type { ViewTag } from '@systole/messaging';
import { isRemoteMachine } from '../../world/machines/machine-names.ts';
import type { WorldEvent } from '../../reporting/world-event.ts';

export interface LastReport {
  readonly machine: number;
  readonly daemon: number;
  quorum: 'held' | 'uncertain' | 'lost';
  /**
   * The true time from which no other partition may believe that it has quorum; undefined if that was never promised.
   */
  exclusiveAt: number | undefined;
  view: ViewTag | undefined;
  /** The members' wire ids, in rank order. */
  members: readonly number[];
  isActive: boolean;
  activeAt: number;
  /** Set once the view's CIB has been agreed, with the DC. */
  integrated: { readonly number: number; readonly dc: string } | undefined;
}

export class LastReports {
  readonly #byDaemon = new Map<number, LastReport>();
  readonly #hasDevice: boolean;

  /** With `hasDevice`, the quorum device's vote can arrive long after the view is activated. */
  constructor(hasDevice = false) {
    this.#hasDevice = hasDevice;
  }

  /** Records an event and returns the latest report of its daemon. */
  see(event: WorldEvent, now: number): LastReport | undefined {
    switch (event.type) {
      case 'daemonStarted': {
        const { machine, daemon } = event;
        if (isRemoteMachine(machine)) return undefined; // a remote node is in no view
        const lastReport: LastReport = {
          machine,
          daemon,
          quorum: 'lost',
          exclusiveAt: undefined,
          view: undefined,
          members: [],
          isActive: false,
          activeAt: 0,
          integrated: undefined,
        };
        this.#byDaemon.set(daemon, lastReport);
        return lastReport;
      }
      case 'daemonEnded':
        this.#byDaemon.delete(event.daemon);
        return undefined;
      case 'seen': {
        const lastReport = this.#byDaemon.get(event.daemon);
        if (lastReport !== undefined) update(lastReport, event, now, this.#hasDevice);
        return lastReport;
      }
      default:
        return 'daemon' in event ? this.#byDaemon.get(event.daemon) : undefined;
    }
  }

  get all(): readonly LastReport[] {
    return [...this.#byDaemon.values()];
  }
}

function update(
  lastReport: LastReport,
  { seen }: Extract<WorldEvent, { type: 'seen' }>,
  now: number,
  hasDevice: boolean,
): void {
  if (seen.part === 'crm' && seen.effect.type === 'integrated') {
    // The end of an old view can be processed after the new one is installed.
    if (seen.effect.number === lastReport.view?.number)
      lastReport.integrated = { number: seen.effect.number, dc: seen.effect.dc };
    return;
  }
  if (seen.part !== 'messaging') return;
  const { effect } = seen;
  switch (effect.type) {
    case 'view':
      lastReport.view = effect.view.tag;
      lastReport.members = effect.view.members.map(({ node }) => node);
      lastReport.isActive = false;
      lastReport.integrated = undefined;
      break;
    case 'viewActive':
      lastReport.isActive = true;
      lastReport.activeAt = now;
      break;
    case 'quorum': {
      const { state, exclusiveAfterMs } = effect.state;
      const since = hasDevice ? now : lastReport.activeAt;
      lastReport.quorum = state;
      lastReport.exclusiveAt =
        state === 'held' && exclusiveAfterMs !== undefined ? since + exclusiveAfterMs : undefined;
      break;
    }
    default:
      break;
  }
}

export const tagText = ({ number, hash }: ViewTag): string => `${number}/${hash}`;

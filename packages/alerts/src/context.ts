/** What the parts of the alerts share: the options, the present instant, where their effects go, and how each recipient was told last. */
import type { Cib } from '@systole/cib';
import type { CrmEffect, CrmInput, Report } from '@systole/crm';
import type { Epoch, Instant, StartProcess, StartTimer } from '@systole/kernel';
import type { AgentPlaces } from '@systole/ra';
import { keyOf, nameOf, type Recipient, shownAddress } from './recipients.ts';

export type AlertsEffect =
  | StartProcess
  | StartTimer
  | Report
  | Extract<CrmInput, { type: 'alerted' }>
  | Extract<CrmEffect, { type: 'answer' }>;

export interface AlertsOptions {
  readonly self: string;
  /** Tells this run of the daemon from others. */
  readonly incarnation: number;
  readonly clusterName: string;
  /** Dates in rules and timestamps are in this zone. */
  readonly timeZone: string;
  readonly places: Pick<AgentPlaces, 'socket' | 'node' | 'alertSender' | 'inherited'>;
  readonly wallClock: () => Epoch;
  readonly cib: () => Cib;
  readonly isDc: () => boolean;
  readonly hasQuorum: () => boolean;
  /** This node is on its way out of the cluster. */
  readonly isLeaving: () => boolean;
  /** All members say whom they have alerted. */
  readonly isShared: () => boolean;
}

/** How a recipient was told last from this node. */
export interface AlertResult {
  readonly alert: string;
  /** Without what in it may be secret. */
  readonly to: string;
  readonly at: Epoch;
  /** Why it failed; undefined: it was told. */
  readonly problem?: string;
  readonly failedInRow: number;
}

export class AlertsContext {
  readonly options: AlertsOptions;
  readonly #results = new Map<string, AlertResult>();
  #effects: AlertsEffect[] = [];
  now: Instant = 0 as Instant;

  constructor(options: AlertsOptions) {
    this.options = options;
  }

  emit(effect: AlertsEffect): void {
    this.#effects.push(effect);
  }

  takeEffects(): readonly AlertsEffect[] {
    return this.#effects.splice(0);
  }

  report(event: string, { alert, to }: Recipient, text: string): void {
    const fields = { alert, recipient: shownAddress(to) };
    this.emit({ type: 'report', level: 'warn', event, text: `${nameOf({ alert, to })} ${text}`, fields });
  }

  /** `problem`: why the recipient was not told. */
  ended(recipient: Recipient, at: Epoch, problem: string | undefined): void {
    const { alert, to } = recipient;
    const key = keyOf(recipient);
    const failedInRow = problem === undefined ? 0 : (this.#results.get(key)?.failedInRow ?? 0) + 1;
    const result = { alert, to: shownAddress(to), at, failedInRow, ...(problem === undefined ? {} : { problem }) };
    this.#results.set(key, result);
  }

  /** One for each recipient that is still configured. */
  get results(): readonly AlertResult[] {
    const configured = new Set(
      this.options
        .cib()
        .configuration.alerts.flatMap(({ id: alert, recipients }) =>
          recipients.length === 0
            ? [keyOf({ alert, to: '' })]
            : recipients.map(({ value }) => keyOf({ alert, to: value })),
        ),
    );
    return [...this.#results].filter(([key]) => configured.has(key)).map(([, result]) => result);
  }
}

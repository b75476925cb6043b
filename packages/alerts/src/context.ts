/**
 * State shared by the parts of the alert subsystem: options, the current time, pending effects, and the last delivery
 * result for each recipient.
 */
import type { Incident } from '@systole/api';
import type { ResourceNames } from '@systole/api/resource-names';
import type { Cib } from '@systole/cib';
import type { CrmEffect, CrmInput } from '@systole/crm';
import type { Epoch, Instant, Report, StartProcess, StartTimer } from '@systole/kernel';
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
  /** Distinguishes this run of the daemon from earlier and later ones. */
  readonly incarnation: number;
  readonly clusterName: string;
  /** Time zone for dates in rules and for timestamps. */
  readonly timeZone: string;
  readonly places: Pick<AgentPlaces, 'socket' | 'node' | 'alertSender' | 'inherited'>;
  readonly wallClock: () => Epoch;
  readonly cib: () => Cib;
  /** The incident that explains why a resource is down, as the status shows it. */
  readonly incidentOf?: (resource: string) => Incident | undefined;
  /** The names that the status uses for the parts of services. Without them, notifications use resource IDs. */
  readonly resourceNames?: () => ResourceNames | undefined;
  readonly isDc: () => boolean;
  readonly hasQuorum: () => boolean;
  /** Whether this node is leaving the cluster. */
  readonly isLeaving: () => boolean;
}

/** The result of this node's last delivery to a recipient. */
export interface AlertResult {
  readonly alert: string;
  /** The recipient's address, with any secret part removed. */
  readonly to: string;
  readonly at: Epoch;
  /** Why delivery failed; undefined on success. */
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

  /** Records the result of a delivery. `problem` is undefined on success. */
  ended(recipient: Recipient, at: Epoch, problem: string | undefined): void {
    const { alert, to } = recipient;
    const key = keyOf(recipient);
    const failedInRow = problem === undefined ? 0 : (this.#results.get(key)?.failedInRow ?? 0) + 1;
    const result = { alert, to: shownAddress(to), at, failedInRow, ...(problem === undefined ? {} : { problem }) };
    this.#results.set(key, result);
  }

  /** The last result for each recipient that is still configured. */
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

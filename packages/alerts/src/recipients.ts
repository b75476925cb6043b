/** Whom alerts tell, and how: each recipient of each alert with the settings that hold for it now. */
import { diskHealthAttribute } from '@systole/crm';
import {
  type Alert,
  alertMeta,
  type AttributeSet,
  type Configuration,
  optionValue,
  references,
  type RuleContext,
  valuesOf,
} from '@systole/cib';
import type { Epoch } from '@systole/kernel';
import type { TellableEvent } from './tellable-event.ts';

export interface Recipient {
  readonly alert: string;
  /** The program to run, or `systole:webhook` or `systole:mail`. */
  readonly path: string;
  /** Who is to be told, as the program understands it; empty: the alert names nobody, and its program runs once. */
  readonly to: string;
  readonly timeoutMs: number;
  readonly timestampFormat: string;
  /** Events of so long go into one message; for what is built in. */
  readonly digestMs: number;
  readonly parameters: Readonly<Record<string, string>>;
}

/** Present for what sends messages itself. */
export const isBuiltIn = ({ path }: Pick<Recipient, 'path'>): boolean => path.startsWith('systole:');

type Named = Pick<Recipient, 'alert' | 'to'>;

export const keyOf = ({ alert, to }: Named): string => `${alert} ${to}`;

export const nameOf = ({ alert, to }: Named): string =>
  to === '' ? `alert ${alert}` : `alert ${alert} to ${shownAddress(to)}`;

/** Whoever knows the path of a webhook may write there: it is not for logs. */
export const shownAddress = (to: string): string => to.replace(/^(https?:\/\/)(?:[^/@]*@)?([^/?#]*).+$/i, '$1$2/…');

/** Those who want to hear of the event, in the order of the configuration. */
export function recipientsOf(
  configuration: Configuration,
  event: TellableEvent,
  { at, timeZone }: { readonly at: Epoch; readonly timeZone: string },
): readonly Recipient[] {
  if (configuration.alerts.length === 0) return [];
  const alerts = configuration.alerts.filter((alert) => isSelected(alert, event));
  return allRecipients({ ...configuration, alerts }, { at, timeZone });
}

/** Whatever they want to hear of; without those that are switched off. */
export function allRecipients(
  configuration: Configuration,
  { at, timeZone }: { readonly at: Epoch; readonly timeZone: string },
): readonly Recipient[] {
  const context: RuleContext = { now: Math.floor(at / 1000), timeZone, references: references(configuration) };
  return configuration.alerts.flatMap((alert) => readRecipients(alert, context));
}

/** Without a selection all but attributes are told; one that selects nothing counts as none. */
function isSelected({ select }: Alert, event: TellableEvent): boolean {
  const { nodes = false, fencing = false, resources = false, attributes } = select ?? {};
  const isAny = nodes || fencing || resources || attributes !== undefined;
  switch (event.kind) {
    case 'node':
      return nodes || !isAny;
    case 'fencing':
      return fencing || !isAny;
    case 'resource':
    case 'outage':
      return resources || !isAny;
    case 'attribute':
      if (event.name === diskHealthAttribute) return nodes || !isAny;
      return attributes?.length === 0 || attributes?.some(({ name }) => name === event.name) === true;
  }
}

function readRecipients(alert: Alert, context: RuleContext): readonly Recipient[] {
  const own = valuesOf(alert.meta, context);
  if (!isEnabled(own)) return [];
  const read = (to: string, inner: readonly AttributeSet[], parameters: readonly AttributeSet[]): Recipient[] => {
    const meta = new Map([...own, ...valuesOf(inner, context)]);
    if (!isEnabled(meta)) return [];
    return [
      {
        alert: alert.id,
        path: alert.path,
        to,
        timeoutMs: optionValue(alertMeta.timeout, meta.get('timeout')) || optionValue(alertMeta.timeout, undefined),
        digestMs: optionValue(alertMeta.digest, meta.get('digest')),
        timestampFormat: optionValue(alertMeta['timestamp-format'], meta.get('timestamp-format')),
        parameters: Object.fromEntries([...valuesOf(alert.parameters, context), ...valuesOf(parameters, context)]),
      },
    ];
  };
  if (alert.recipients.length === 0) return read('', [], []);
  return alert.recipients.flatMap(({ value, meta, parameters }) => read(value, meta, parameters));
}

/** What is neither yes nor no switches it off, as in Pacemaker. */
const isEnabled = (meta: ReadonlyMap<string, string>): boolean => optionValue(alertMeta.enabled, meta.get('enabled'));

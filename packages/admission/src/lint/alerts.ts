/**
 * Finds alerts that cannot be delivered: the alert agent is not executable, or a built-in sender has no valid
 * recipient.
 */
import { isWebhookFormat, webhookFormats } from '@systole/api/webhook-formats';
import type { Alert, Configuration } from '@systole/cib';
import { didYouMean } from '@systole/language/text/suggest';
import { type Finding, values } from './finding.ts';
import { error, type Reason, warning } from './violation.ts';

/** @param problemOf Returns why a program cannot be run on this machine, or undefined if it can. */
export const lintAlerts = (
  { alerts }: Configuration,
  problemOf: (path: string) => string | undefined,
): readonly Finding[] =>
  alerts.flatMap((alert): readonly Finding[] => {
    const { id, path } = alert;
    if (path.startsWith('systole:')) return [...builtIn(alert), ...formatFindings(alert)];
    if (!path.includes('/')) return []; // resolved through the daemon's PATH
    if (!path.startsWith('/'))
      return [
        cannotSend(
          ['alert.relativePath', id],
          `${path} is not an absolute path`,
          'use an absolute path, and install the program on every node',
        ),
      ];
    const problem = problemOf(path);
    return problem === undefined
      ? []
      : [
          warning(
            ['alert.program', id],
            `alert ${id}: ${path} ${problem} on this machine, so this node cannot send the alert`,
            'install it on every node with mode 755',
          ),
        ];
  });

const cannotSend = (reason: Reason, text: string, advice: string): Finding =>
  error(reason, `alert ${reason[1]} cannot send notifications: ${text}`, advice);

/** Stands for a value that is kept in a file on each node. */
const secret = 'lrm://';

/** The recipient check and an example recipient for each built-in sender. */
const recipients: Readonly<Record<string, { readonly isOne: (to: string) => boolean; readonly example: string }>> = {
  'systole:webhook': {
    isOne: (to) => /^https?:\/\/./i.test(to) && URL.canParse(to),
    example: 'https://chat.example.com/hooks/abc',
  },
  'systole:mail': { isOne: (to) => /^[^@\s]+@[^@\s]+$/.test(to), example: 'ops@example.com' },
};

function builtIn({ id, path, recipients: named, parameters }: Alert): readonly Finding[] {
  const kind = recipients[path];
  if (kind === undefined) {
    const known = Object.keys(recipients);
    return [
      cannotSend(
        ['alert.unknownSender', id],
        `${path} is not a built-in sender${didYouMean(path, known)}`,
        `use ${known.join(' or ')}`,
      ),
    ];
  }
  const url = path === 'systole:webhook' ? values(parameters, 'url') : undefined;
  const all = [...named.map(({ value }) => value), ...(url === undefined ? [] : [url])];
  if (all.length === 0)
    return [
      cannotSend(['alert.noRecipient', id], 'no recipient is configured', `add one, for example: to ${kind.example}`),
    ];
  return all
    .filter((to) => to !== secret && !kind.isOne(to))
    .map((to) =>
      cannotSend(
        ['alert.invalidRecipient', id],
        `"${to}" is not a valid recipient for ${path}`,
        `use the form ${kind.example}`,
      ),
    );
}

/** A recipient's attributes override those of its alert. */
function formatFindings({ id, path, recipients: named, parameters }: Alert): readonly Finding[] {
  if (path !== 'systole:webhook') return [];
  const attributeSets = named.length === 0 ? [[]] : named.map((recipient) => recipient.parameters);
  return attributeSets.flatMap((own): readonly Finding[] => {
    const valueOf = (name: string): string | undefined => values(own, name) ?? values(parameters, name);
    const format = valueOf('format') ?? 'json';
    if (format === 'pagerduty' && valueOf('routing_key') === undefined)
      return [
        cannotSend(
          ['alert.noRoutingKey', id],
          'format=pagerduty has no routing_key',
          "add routing_key with the service's integration key",
        ),
      ];
    if (isWebhookFormat(format)) return [];
    const text = `alert ${id}: "${format}" is not a webhook format, so JSON is sent${didYouMean(format, webhookFormats)}`;
    return [
      {
        code: 'alert.unknownFormat',
        fields: [format],
        level: 'warning',
        id,
        text,
        advice: `use one of ${webhookFormats.join(', ')}`,
      },
    ];
  });
}

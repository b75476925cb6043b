/** Alerts that would tell nobody: their program cannot be run, or what is built in does not know whom to tell. */
import { isWebhookFormat, webhookFormats } from '@systole/api/webhook-formats';
import type { Alert, Configuration } from '@systole/cib';
import { didYouMean } from '@systole/language/suggest';
import { type Finding, values } from './finding.ts';

/** `problemOf`: why a program cannot be run on this machine; undefined if it can. */
export const lintAlerts = (
  { alerts }: Configuration,
  problemOf: (path: string) => string | undefined,
): readonly Finding[] =>
  alerts.flatMap((alert): readonly Finding[] => {
    const { id, path } = alert;
    if (path.startsWith('systole:')) return [...builtIn(alert), ...formatFindings(alert)];
    if (!path.includes('/')) return []; // found by the daemon's PATH
    if (!path.startsWith('/'))
      return [error(id, `${path} is not a whole path`, 'begin it with /; the program is needed on every node')];
    const problem = problemOf(path);
    return problem === undefined
      ? []
      : [
          {
            level: 'warning',
            id,
            text: `alert ${id}: ${path} ${problem} on this machine, so that this node tells nobody`,
            advice: 'install it on every node, executable for all (chmod 755)',
          },
        ];
  });

const error = (id: string, text: string, advice: string): Finding => ({
  level: 'error',
  id,
  text: `alert ${id}: ${text}, so that nobody is told of anything`,
  advice,
});

const secret = 'lrm://';

/** What is wrong with a recipient, and how it is written. */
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
    return [error(id, `${path} is not built in${didYouMean(path, known)}`, `there are ${known.join(' and ')}`)];
  }
  const url = path === 'systole:webhook' ? values(parameters, 'url') : undefined;
  const all = [...named.map(({ value }) => value), ...(url === undefined ? [] : [url])];
  if (all.length === 0) return [error(id, 'it names no recipient', `add for example: to ${kind.example}`)];
  return all
    .filter((to) => to !== secret && !kind.isOne(to))
    .map((to) => error(id, `"${to}" is no address for ${path}`, `write it like ${kind.example}`));
}

/** A recipient's attributes override those of its alert. */
function formatFindings({ id, path, recipients: named, parameters }: Alert): readonly Finding[] {
  if (path !== 'systole:webhook') return [];
  const attributeSets = named.length === 0 ? [[]] : named.map((recipient) => recipient.parameters);
  return attributeSets.flatMap((own): readonly Finding[] => {
    const valueOf = (name: string): string | undefined => values(own, name) ?? values(parameters, name);
    const format = valueOf('format') ?? 'json';
    if (format === 'pagerduty' && valueOf('routing_key') === undefined)
      return [error(id, 'format=pagerduty has no routing_key', "add routing_key with the service's integration key")];
    if (isWebhookFormat(format)) return [];
    const text = `alert ${id}: "${format}" is not a webhook format, so JSON is sent${didYouMean(format, webhookFormats)}`;
    return [{ level: 'warning', id, text, advice: `use one of ${webhookFormats.join(', ')}` }];
  });
}

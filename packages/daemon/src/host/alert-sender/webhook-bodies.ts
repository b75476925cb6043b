/** The JSON body of a webhook, in the format that each kind of receiver expects. */
import type { WebhookFormat } from '@systole/api/webhook-formats';
import type { AlertJob } from './job.ts';

const discordContentMax = 2000;
const pagerDutySummaryMax = 1024;

/** Never cuts a surrogate pair in half. */
const truncated = (text: string, max: number): string =>
  text.length <= max ? text : `${text.slice(0, max - 1).replace(/[\uD800-\uDBFF]$/, '')}…`;

const namedText = ({ message }: AlertJob): string => `[${message.cluster}] ${message.text}`;

/** Agents' output must not turn into links, mentions or formatting in a chat. */
const escapeSlack = (text: string): string =>
  text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
const escapeDiscord = (text: string): string => text.replaceAll(/[\\*_~`|>#[\]]/g, String.raw`\$&`);

/** Teams workflows take an Adaptive Card. Unlike a text block, a text run is not parsed as Markdown. */
function teams(job: AlertJob): object {
  const body = namedText(job)
    .split('\n')
    .map((text) => ({ type: 'RichTextBlock', spacing: 'None', inlines: [{ type: 'TextRun', text }] }));
  const content = { type: 'AdaptiveCard', version: '1.4', body };
  return { type: 'message', attachments: [{ contentType: 'application/vnd.microsoft.card.adaptive', content }] };
}

/** Events API v2. A message that is sent again has the same deduplication key, so it opens no second incident. */
function pagerDuty({ message, settings }: AlertJob): object {
  const routingKey = settings.get('routing_key');
  if (routingKey === undefined) throw new Error('format=pagerduty requires the attribute routing_key');
  const [first] = message.events;
  const levels = new Set(message.events.map(({ level }) => level));
  return {
    routing_key: routingKey,
    event_action: 'trigger',
    ...(first === undefined ? {} : { dedup_key: `systole/${message.cluster}/${first.id}` }),
    payload: {
      summary: truncated(message.subject, pagerDutySummaryMax),
      source: message.node,
      group: message.cluster,
      severity: (['error', 'warning'] as const).find((level) => levels.has(level)) ?? 'info',
      custom_details: { text: message.text },
    },
  };
}

export const webhookBodies: Readonly<Record<WebhookFormat, (job: AlertJob) => object>> = {
  json: ({ message }) => message,
  text: (job) => ({ text: namedText(job) }),
  slack: (job) => ({ text: escapeSlack(namedText(job)), mrkdwn: false }),
  teams,
  discord: (job) => ({
    content: truncated(escapeDiscord(namedText(job)), discordContentMax),
    allowed_mentions: { parse: [] },
  }),
  pagerduty: pagerDuty,
};

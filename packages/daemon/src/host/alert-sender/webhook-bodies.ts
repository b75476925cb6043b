/** The JSON bodies of a webhook, in the format that each kind of receiver expects. */
import type { WebhookFormat } from '@systole/api/webhook-formats';
import type { AlertJob } from './job.ts';
import { pagerDutyEvents } from './pagerduty.ts';
import { truncated } from './truncated.ts';

const discordContentMax = 2000;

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

/** Each body is sent in its own request. */
export const webhookBodies: Readonly<Record<WebhookFormat, (job: AlertJob) => readonly object[]>> = {
  json: ({ message }) => [message],
  text: (job) => [{ text: namedText(job) }],
  slack: (job) => [{ text: escapeSlack(namedText(job)), mrkdwn: false }],
  teams: (job) => [teams(job)],
  discord: (job) => [
    { content: truncated(escapeDiscord(namedText(job)), discordContentMax), allowed_mentions: { parse: [] } },
  ],
  pagerduty: pagerDutyEvents,
};

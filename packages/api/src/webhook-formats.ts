/** The values of a webhook's `format` attribute. */
export const webhookFormats = ['json', 'text', 'slack', 'teams', 'discord', 'pagerduty'] as const;

export type WebhookFormat = (typeof webhookFormats)[number];

export const isWebhookFormat = (text: string): text is WebhookFormat => webhookFormats.some((name) => name === text);

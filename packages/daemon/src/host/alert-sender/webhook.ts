/**
 * Posts a notification as JSON to a URL. Redirects are not followed, so that it reaches only the configured recipient.
 */
import { readFileSync } from 'node:fs';
import { Agent as PlainAgent, type IncomingMessage, request as requestPlain } from 'node:http';
import { Agent as SecureAgent, request as requestSecure } from 'node:https';
import process from 'node:process';
import { isWebhookFormat } from '@systole/api/webhook-formats';
import { proxyOptions } from '../../configuration/proxy.ts';
import type { AlertJob } from './job.ts';
import { webhookBodies } from './webhook-bodies.ts';

/** The receiver responded with an error status. */
export class WebhookRefusal extends Error {
  /** The delay requested in `Retry-After`, if any. */
  readonly retryAfterMs: number | undefined;

  constructor(message: string, retryAfter = '') {
    super(message);
    const ms = /^\d+$/.test(retryAfter) ? Number(retryAfter) * 1000 : Date.parse(retryAfter) - Date.now();
    this.retryAfterMs = ms > 0 ? ms : undefined;
  }
}

/** Maximum length of the response body quoted in an error. */
const answerCharactersMax = 200;

/** @throws Error unless the response has a 2xx status. */
export async function sendWebhook(job: AlertJob): Promise<void> {
  const { settings } = job;
  const to = settings.get('to') || (settings.get('url') ?? '');
  const url = URL.parse(to);
  if (url?.protocol !== 'http:' && url?.protocol !== 'https:')
    throw new Error(`"${to}" is not a URL that begins with http:// or https://`);
  const format = settings.get('format') ?? 'json';
  // `verify` reports an unknown format. An alert in the default format is better than none.
  const bodies = webhookBodies[isWebhookFormat(format) ? format : 'json'](job);
  const agent = new (url.protocol === 'https:' ? SecureAgent : PlainAgent)(proxyOptions(url, process.env));
  for (const body of bodies) await post(url, JSON.stringify(body), agent, settings);
}

async function post(url: URL, body: string, agent: PlainAgent, settings: AlertJob['settings']): Promise<void> {
  const [authorization, ca] = [settings.get('authorization'), settings.get('ca')];
  const options = {
    method: 'POST',
    agent,
    headers: {
      'content-type': 'application/json',
      'content-length': Buffer.byteLength(body),
      'user-agent': 'systole',
      ...(authorization === undefined ? {} : { authorization }),
    },
    ...(ca === undefined ? {} : { ca: readFileSync(ca) }),
  };
  const answer = await new Promise<IncomingMessage>((resolve, reject) => {
    const request = (url.protocol === 'https:' ? requestSecure : requestPlain)(url, options, resolve);
    request.once('error', reject);
    request.end(body);
  });
  const { statusCode = 0 } = answer;
  let responseText = '';
  answer.setEncoding('utf8');
  for await (const part of answer) if (responseText.length < answerCharactersMax) responseText += String(part);
  if (statusCode >= 200 && statusCode < 300) return;
  const why = responseText.slice(0, answerCharactersMax).replaceAll(/\s+/g, ' ').trim();
  throw new WebhookRefusal(`HTTP ${statusCode}${why === '' ? '' : `: ${why}`}`, answer.headers['retry-after']);
}

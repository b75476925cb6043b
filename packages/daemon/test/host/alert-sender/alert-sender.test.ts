/** Runs `alert-sender` as the daemon does, against receivers on this machine. */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { needs, skipIf } from '../../../../../test/support/needs.ts';
import type { AlertMessage } from '../../../../alerts/src/message-text.ts';
import { postReceiver, webhookReceiver } from '../../../../../test/lab/message-receivers.ts';
import { freePort } from '../../../../../test/support/free-port.ts';

const program = join(import.meta.dirname, '../../../src/alert-sender.ts');

const message: AlertMessage = {
  format: 'systole-alert/1',
  cluster: 'web',
  node: 'n2',
  subject: 'web: n1 is lost – ungehört',
  text: 'n1 is lost: heartbeat timeout\n.\n  → for details: systole history node n1',
  events: [],
  omitted: 0,
};

/** Returns the program's output if it failed, otherwise an empty string. */
function send(settings: Readonly<Record<string, string>>, env: NodeJS.ProcessEnv = {}): Promise<string> {
  const child = spawn(process.execPath, [program], {
    env: { NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'], ...env },
  });
  const lines = Object.entries(settings).map(([name, value]) => `${name}=${value}`);
  child.stdin.end(`${lines.join('\n')}\n\n${JSON.stringify(message)}`);
  let said = '';
  child.stdout.on('data', (part: Buffer) => (said += part.toString()));
  child.stderr.on('data', (part: Buffer) => (said += part.toString()));
  return new Promise((resolve) => child.once('close', (code) => resolve(code === 0 ? '' : `${code}: ${said.trim()}`)));
}

test("a webhook receives the message or only its text, with the sender's identification", async () => {
  await using receiver = await webhookReceiver();
  const hook = { by: 'systole:webhook', to: `http://127.0.0.1:${receiver.port}/hook?a=b=c` };
  expect(await send({ ...hook, authorization: 'Bearer x=y' })).toBe('');
  expect(await send({ ...hook, format: 'text' })).toBe('');
  expect(receiver.received.map(({ body }) => JSON.parse(body) as unknown)).toEqual([
    message,
    { text: `[web] ${message.text}` },
  ]);
  expect(receiver.received[0]?.headers).toMatchObject({
    'content-type': 'application/json',
    authorization: 'Bearer x=y',
  });
}, 30_000);

test('any unsuccessful response is a failure, including a redirect', async () => {
  let status = 503;
  await using receiver = await webhookReceiver(() => status);
  const hook = { by: 'systole:webhook', to: `http://127.0.0.1:${receiver.port}/` };
  expect(await send(hook)).toBe('1: HTTP 503: answer 503');
  status = 302;
  expect(await send(hook)).toBe('1: HTTP 302: answer 302');
  expect(await send({ ...hook, to: 'chat' })).toMatch(/^1: .*chat.* is not a URL/);
  expect(await send({ by: 'systole:pigeon', to: 'x' })).toBe(
    '1: unknown sender systole:pigeon; the built-in senders are systole:webhook and systole:mail',
  );
}, 30_000);

test('chat and paging services get the body that they expect', async () => {
  await using receiver = await webhookReceiver();
  const hook = { by: 'systole:webhook', to: `http://127.0.0.1:${receiver.port}/`, routing_key: 'R1' };
  for (const format of ['slack', 'discord', 'teams', 'pagerduty']) expect(await send({ ...hook, format })).toBe('');
  const firstLine = { inlines: [{ type: 'TextRun', text: '[web] n1 is lost: heartbeat timeout' }] };
  expect(receiver.received.map(({ body }) => JSON.parse(body) as unknown)).toMatchObject([
    { text: `[web] ${message.text}`, mrkdwn: false },
    { content: `\\[web\\] ${message.text}`, allowed_mentions: { parse: [] } },
    { type: 'message', attachments: [{ content: { type: 'AdaptiveCard', body: [firstLine, {}, {}] } }] },
    {
      routing_key: 'R1',
      event_action: 'trigger',
      payload: { summary: message.subject, source: 'n2', severity: 'info' },
    },
  ]);
}, 30_000);

test("a receiver's Retry-After is passed on to the daemon", async () => {
  await using receiver = await webhookReceiver(() => 429);
  const printed = await send({ by: 'systole:webhook', to: `http://127.0.0.1:${receiver.port}/` });
  expect(printed).toContain('HTTP 429');
  expect(printed).toContain('retry-after-ms=60000');
}, 30_000);

test("a webhook goes through the site's proxy", async () => {
  await using proxy = await webhookReceiver();
  const target = `127.0.0.1:${await freePort()}`;
  const env = { http_proxy: `me:a#b@127.0.0.1:${proxy.port}` };
  expect(await send({ by: 'systole:webhook', to: `http://${target}/` }, env)).toBe('');
  const login = `Basic ${Buffer.from('me:a#b').toString('base64')}`;
  expect(proxy.received.map(({ headers }) => headers)).toMatchObject([{ host: target, 'proxy-authorization': login }]);
}, 30_000);

test('an invalid proxy stops only the webhooks that need it', async () => {
  await using receiver = await webhookReceiver();
  const hook = { by: 'systole:webhook', to: `http://127.0.0.1:${receiver.port}/` };
  expect(await send(hook, { https_proxy: 'a b' })).toBe('');
  expect(await send(hook, { http_proxy: 'a b', no_proxy: '127.0.0.0/8' })).toBe('');
  expect(await send(hook, { http_proxy: 'a b' })).toContain('http_proxy is not an HTTP proxy');
}, 30_000);

test('an email has a subject, a sender and the full text', async () => {
  await using receiver = await postReceiver();
  const server = `127.0.0.1:${receiver.port}`;
  expect(await send({ by: 'systole:mail', to: 'ops@example.com', from: 'cluster@example.com', server })).toBe('');
  const [text = ''] = receiver.received;
  expect(text).toMatch(/^MAIL FROM:<cluster@example.com>/m);
  expect(text).toMatch(/^RCPT TO:<ops@example.com>/m);
  expect(text).toMatch(/^Subject: =\?UTF-8\?/m);
  expect(text).toMatch(/Auto-Submitted: auto-generated/);
  expect(text).toContain('n1 is lost: heartbeat timeout');
  expect(text).toContain('Sent by n2 of cluster web.');
}, 30_000);

const { unmet } = needs('aiosmtpd');

test(
  "Debian's SMTP server accepts the whole message, including a line with a single dot",
  { ...skipIf(unmet), timeout: 90_000 },
  async () => {
    const server = `127.0.0.1:${await freePort()}`;
    const child = spawn('aiosmtpd', ['--nosetuid', '--listen', server], {
      env: { ...process.env, PYTHONUNBUFFERED: '1' },
    });
    onTestFinished(() => void child.kill());
    let printed = '';
    child.stdout.on('data', (part: Buffer) => (printed += part.toString()));
    const settings = { by: 'systole:mail', to: 'ops@example.com', from: 'cluster@example.com', server };
    await expect.poll(() => send(settings), { timeout: 30_000 }).toBe('');
    await expect.poll(() => printed, { timeout: 30_000 }).toContain('END MESSAGE');
    expect(printed).toMatch(/^To: ops@example.com$.*heartbeat timeout\n\.\n.*Sent by n2 of cluster web/ms);
  },
);

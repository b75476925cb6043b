import { createHash } from 'node:crypto';
import type { ConsoleSettings, OpenToAll } from '@systole/api';
import { describe, expect, test } from 'vitest';
import type { DaemonAnswer } from '../src/daemon.ts';
import { monitoringApp } from '../src/monitoring.ts';

const digest = (token: string): string => createHash('sha256').update(token).digest('hex');

function monitored(open: readonly OpenToAll[] = []) {
  const settings: ConsoleSettings = {
    format: 'systole-console/1',
    cluster: 'shop',
    node: 'n1',
    metrics: { listen: { port: 5418 }, tokens: [digest('new'), digest('old')], open },
  };
  const state: { now: number; answer: DaemonAnswer | undefined; asked: string[] } = {
    now: 0,
    answer: { status: 200, type: 'text/plain', body: 'fine\n' },
    asked: [],
  };
  const app = monitoringApp({
    settings: () => settings,
    ask: (path) => {
      state.asked.push(path);
      return state.answer === undefined ? Promise.reject(new Error('gone')) : Promise.resolve(state.answer);
    },
    own: () => 'systole_certificate_seconds_left 1\n',
    now: () => state.now,
  });
  const get = async (path: string, authorization?: string) => {
    const response = await app.request(path, authorization === undefined ? {} : { headers: { authorization } });
    return { status: response.status, text: await response.text() };
  };
  return { state, get };
}

const basic = (token: string): string => `Basic ${Buffer.from(`anybody:${token}`).toString('base64')}`;

describe('a monitoring client', () => {
  test.for([
    ['no token', undefined, 401],
    ['the token', 'Bearer new', 200],
    ['the token before, while it is changed', 'Bearer old', 200],
    ['the token as a password', basic('new'), 200],
    ['another one', 'Bearer newer', 401],
    ['a scheme without a value', 'Digest', 401],
    ['an empty one', 'Bearer ', 401],
  ] as const)('with %s', async ([, authorization, status]) => {
    const { get, state } = monitored();
    for (const path of ['/metrics', '/health', '/here/www'])
      expect((await get(path, authorization)).status, path).toBe(status);
    expect(state.asked.length).toBe(status === 200 ? 3 : 0);
  });

  test('needs no token for the open endpoints, and only for those', async () => {
    const { get } = monitored(['here']);
    expect((await get('/here/www')).status).toBe(200);
    for (const path of ['/health', '/metrics', '/', '/hereafter']) expect((await get(path)).status, path).toBe(401);
  });

  test('gets a list of the endpoints', async () => {
    const { get } = monitored();
    expect(await get('/', 'Bearer new')).toEqual({
      status: 200,
      text: 'n1 of cluster shop: /metrics, /health, /here/RESOURCE\n',
    });
    expect((await get('/v1/status', 'Bearer new')).status).toBe(404);
  });
});

describe('the daemon', () => {
  test('has its responses forwarded with their status, followed by the metrics of this process', async () => {
    const { get, state } = monitored();
    expect((await get('/metrics', 'Bearer new')).text).toBe('fine\n\nsystole_certificate_seconds_left 1\n');
    state.answer = { status: 503, type: 'text/plain', body: 'CRITICAL: no quorum\n' };
    expect(await get('/health', 'Bearer new')).toEqual({ status: 503, text: 'CRITICAL: no quorum\n' });
    await get('/here/www?role=promoted', 'Bearer new');
    expect(state.asked.at(-1)).toBe('/here/www?role=promoted');
  });

  test('is reported as down, with the command that starts it', async () => {
    const { get, state } = monitored();
    state.answer = undefined;
    const { status, text } = await get('/health', 'Bearer new');
    expect([status, text]).toEqual([503, expect.stringMatching(/^CRITICAL: the daemon on n1 .*systole cluster start/)]);
    expect((await get('/metrics', 'Bearer new')).status).toBe(503);
  });

  test('can restart without load balancers marking its services as down', async () => {
    const { get, state } = monitored();
    await get('/here/www', 'Bearer new');
    state.answer = undefined;
    state.now = 59_000;
    expect((await get('/here/www', 'Bearer new')).status).toBe(200);
    expect((await get('/here/db', 'Bearer new')).status).toBe(503);
    state.now = 61_000;
    expect((await get('/here/www', 'Bearer new')).status).toBe(503);
  });
});

import { expect, test } from 'vitest';
import { Links } from '../../../src/http/sessions/links.ts';
import {
  doUntil,
  openToken,
  pageToken,
  type SessionToken,
  sealToken,
} from '../../../src/http/sessions/session-token.ts';

const key = (id: number, primary = true) => ({ id, key: new Uint8Array(32).fill(id + 1), primary });
const hour = 3_600_000;
const token: SessionToken = {
  id: 'a',
  user: 'bob',
  isPrivileged: false,
  mayDo: true,
  provedAt: 0,
  doneAt: 0,
  until: 100 * hour,
};

test('a token issued by one node is valid on all nodes until it expires', () => {
  const sealed = sealToken(token, [key(0)]);
  expect(openToken(sealed, [key(0)], hour)).toEqual({ ok: true, value: token });
  expect(openToken(sealed, [key(1), key(0, false)], hour)).toMatchObject({ ok: true });
  expect(openToken(sealed, [key(0)], 100 * hour)).toMatchObject({ ok: false });
  expect(openToken(sealed, [key(1)], hour)).toEqual({
    ok: false,
    error: expect.stringContaining('key has been rotated') as string,
  });
});

test('a token with any alteration is rejected', () => {
  const sealed = sealToken(token, [key(0), key(1, false)]);
  const [format, id, payload = '', mac = ''] = sealed.split('.');
  const forged = Buffer.from(JSON.stringify({ ...token, isPrivileged: true })).toString('base64url');
  const others = [
    '',
    'x',
    [format, id, forged, mac],
    [format, '1', payload, mac],
    [format, id, payload, mac.slice(1)],
    [format, id, payload, `${mac.slice(0, -2)}AA`],
    [format, id, payload],
    ['p2', id, payload, mac],
  ].map((parts) => (typeof parts === 'string' ? parts : parts.join('.')));
  for (const other of others)
    expect(openToken(other, [key(0), key(1, false)], hour), other).toMatchObject({ ok: false });
});

test('a page token is specific to one session and one cluster', () => {
  const marks = [pageToken(token, [key(0)]), pageToken({ ...token, id: 'b' }, [key(0)]), pageToken(token, [key(1)])];
  expect(new Set(marks).size).toBe(3);
  expect(sealToken(token, [key(0)])).not.toContain(marks[0]);
});

test('changes are allowed for an hour after the last one, and eight hours after the sign-in', () => {
  expect(doUntil(token, 0)).toBe(hour);
  expect(doUntil(token, hour)).toBeUndefined();
  expect(doUntil({ ...token, doneAt: 7.5 * hour }, 7.6 * hour)).toBe(8 * hour);
  expect(doUntil({ ...token, mayDo: false }, 0)).toBeUndefined();
});

test('a link is single-use, expires after ten minutes, and reports why it is invalid', () => {
  const links = new Links<string>();
  expect(links.open('one', 'bob', 0)).toEqual({ ok: true, value: { until: 600_000 } });
  expect(links.use('one', '10.0.0.9', 60_000)).toEqual({ ok: true, value: 'bob' });
  const again = links.use('one', '10.0.0.8', 240_000);
  expect(!again.ok && again.error).toContain('used 3 min ago from 10.0.0.9');
  links.open('late', 'bob', 0);
  expect(links.use('late', '10.0.0.9', 600_000)).toMatchObject({ ok: false });
  expect(links.use('other', '10.0.0.9', 0)).toMatchObject({ ok: false });
});

test('at most 32 links can be unused', () => {
  const links = new Links<string>();
  for (let n = 0; n < 32; n += 1) expect(links.open(String(n), 'bob', 0).ok).toBe(true);
  expect(links.open('more', 'bob', 0)).toMatchObject({ ok: false });
  expect(links.open('more', 'bob', 600_000)).toMatchObject({ ok: true });
});

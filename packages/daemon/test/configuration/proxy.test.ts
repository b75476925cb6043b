import { expect, test } from 'vitest';
import { bypassesProxy, readProxy } from '../../src/configuration/proxy.ts';

test.for([
  ['proxy.example:3128', 'http://proxy.example:3128/'],
  ['proxy.example', 'http://proxy.example:1080/'],
  ['[fd00::1]:3128', 'http://[fd00::1]:3128/'],
  ['https://proxy.example/', 'https://proxy.example/'],
  ['http://proxy.example:3128 # the office', 'http://proxy.example:3128/'],
  ['me:a#b/c@d%@proxy.example:3128', 'http://me:a%23b%2Fc%40d%25@proxy.example:3128/'],
  ['http://me:a%23b@proxy.example:3128', 'http://me:a%23b@proxy.example:3128/'],
  ['', undefined],
])('https_proxy=%s means %s', ([value, url]) => {
  const read = readProxy('https', { HTTPS_PROXY: value });
  expect(read.ok && read.value?.href).toBe(url);
});

test.for(['socks5://me:secret@proxy.example', 'me:secret@proxy.example:port', 'two words'])(
  'the error for https_proxy=%s names the variable and not its value',
  (value) => {
    const error = 'https_proxy is not an HTTP proxy; write https_proxy=http://HOST:PORT';
    expect(readProxy('https', { https_proxy: value })).toEqual({ ok: false, error });
  },
);

test.for([
  ['*', 'https://chat.example', true],
  ['other, .Example', 'https://chat.example', true],
  ['example', 'https://chat.example', true],
  ['*.example', 'https://chat.example', true],
  ['ample', 'https://chat.example', false],
  ['chat.example:443', 'https://chat.example', true],
  ['chat.example:80', 'https://chat.example', false],
  ['localhost,127.0.0.0/8', 'http://127.1.2.3:8080', true],
  ['10.0.0.0/8,10.0.0.0/99,::1', 'http://127.1.2.3', false],
  ['10.0.0.1-10.0.0.9', 'http://10.0.0.5', true],
  ['10.0.0.5', 'http://10.0.0.5', true],
  ['fd00::/8', 'http://[fd00::5]', true],
  ['', 'https://chat.example.', false],
] as const)('no_proxy=%s and %s: %s', ([value, url, bypasses]) => {
  expect(bypassesProxy(new URL(url), { no_proxy: value })).toBe(bypasses);
});

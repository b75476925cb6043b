import { expect, test } from 'vitest';
import { readConfiguration } from '../../src/configuration/configuration.ts';
import { listenAddressText, readListenAddress } from '../../src/configuration/listen-address.ts';

test.for([
  ['5418', { port: 5418 }],
  ['10.0.0.1:5418', { host: '10.0.0.1', port: 5418 }],
  ['[fd00::1]:5418', { host: 'fd00::1', port: 5418 }],
] as const)('%s is a valid listen address', ([text, address]) => {
  const read = readListenAddress(text);
  expect(read).toEqual({ ok: true, value: address });
  expect(read.ok && listenAddressText(read.value)).toBe(text);
});

test.for(['', '0', '65536', ':5418', 'n1:5418', '10.0.0.1', 'fd00::1:5418', '[10.0.0.1]:5418'])(
  '%o is rejected with the expected format',
  (text) => {
    expect(readListenAddress(text)).toEqual({ ok: false, error: expect.stringContaining('10.0.0.1:5418') as string });
  },
);

const file = (more: object) =>
  readConfiguration(
    JSON.stringify({ cluster: 'shop', node: 'n1', links: [{ address: '10.0.0.1', peers: ['10.0.0.2'] }], ...more }),
    '/etc/systole/systole.yaml',
  );

test('no port is opened unless the configuration file enables it', () => {
  const read = file({});
  expect(read.ok && read.value.console).toEqual({ names: [], may: 'operate' });
  const open = file({ metrics: { listen: 5418 }, console: { certificate: 'c.pem', key: 'k.pem' } });
  expect(open.ok && open.value.console).toEqual({
    names: [],
    may: 'operate',
    certificate: { certificate: '/etc/systole/c.pem', key: '/etc/systole/k.pem' },
    metrics: { listen: { port: 5418 }, open: [], tokens: [] },
  });
});

test('an invalid port and a certificate without a key are reported with the field name', () => {
  const read = file({ metrics: { listen: 'n1:5418' }, console: { certificate: 'c.pem' } });
  expect(read.ok ? [] : read.error).toEqual([
    expect.stringContaining('console.certificate and console.key'),
    expect.stringContaining('metrics.listen is "n1:5418"'),
  ]);
});

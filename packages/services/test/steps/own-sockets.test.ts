import type { NodeSurvey } from '@systole/procedures/driven-requests';
import { expect, test } from 'vitest';
import { missingAfterRestart, missingAtFirstStart, servedBefore } from '../../src/steps/own-sockets.ts';

const addresses = ['10.0.0.100'];

/** `sockets` is a list such as `*:80 127.0.0.1:53/udp`, or `?` if the node does not report them. */
const surveyOf = (node: string, sockets: string): NodeSurvey => ({
  node,
  isBusy: false,
  listeners: [],
  ...(sockets !== '?' && {
    sockets: [...sockets.matchAll(/(\S+):(\d+)(\/udp)?/g)].map(([, address = '', port, udp]) => ({
      protocol: udp === undefined ? ('tcp' as const) : ('udp' as const),
      address,
      port: Number(port),
    })),
  }),
});

test.for([
  ['*:80', '*:80', '127.0.0.1:80 10.0.0.2:80', true],
  ['*:80 *:9100', '*:80 *:9100', '10.0.0.2:80 *:9100', true],
  ['0.0.0.0:53/udp', '0.0.0.0:53/udp', '127.0.0.1:53/udp', true],
  ['0.0.0.0:80', '0.0.0.0:80', '[::]:80 10.0.0.2:80', true],
  ['*:80', '*:80', '', true],
  ['10.0.0.100:80', '10.0.0.100:80', '10.0.0.2:80', true],
  ['10.0.0.1:80', '*:80', '10.0.0.2:80', true],
  ['*:80 *:9100', '*:80 *:9100', '*:8080', false],
  ['10.0.0.1:53 10.0.0.100:53', '10.0.0.2:53', '10.0.0.2:53', false],
  ['127.0.0.1:80', '127.0.0.1:80', '127.0.0.1:80', false],
  ['*:80', '*:80', '?', false],
  ['?', '?', '10.0.0.2:80', false],
] as const)(
  'with %s on the holder, a standby that goes from %s to %s stops a deploy: %s',
  ([held, before, after, stops]) => {
    const holder = surveyOf('n1', held);
    const served = servedBefore(holder, [holder, surveyOf('n2', before)], addresses);
    expect(missingAfterRestart(served, surveyOf('n2', after), addresses, false) !== undefined).toBe(stops);
  },
);

test('a server that binds the address on its arrival must do so once it has it', () => {
  const holder = surveyOf('n1', '10.0.0.1:53 10.0.0.100:53');
  const served = servedBefore(holder, [holder], addresses);
  expect(missingAfterRestart(served, surveyOf('n1', '10.0.0.1:53'), addresses, true)?.node).toBe('n1');
});

test.for([
  ['127.0.0.1:11211 10.0.0.1:11211', '10.0.0.2:11211', 'n1'],
  ['*:80', '10.0.0.2:80', 'n2'],
  ['10.0.0.100:53', '127.0.0.1:53', 'n2'],
  ['10.0.0.100:53', '10.0.0.2:53', undefined],
  ['127.0.0.1:953 0.0.0.0:53/udp', '?', undefined],
  ['', '', undefined],
] as const)('a new service with %s on the holder and %s on a standby fails on %s', ([held, standby, node]) => {
  const holder = surveyOf('n1', held);
  expect(missingAtFirstStart(holder, [holder, surveyOf('n2', standby)], addresses)?.node).toBe(node);
});

test.for([
  [22, 'n1'],
  [80, undefined],
] as const)('a new service behind another program on port %i fails on %s', ([port, node]) => {
  const holder = { ...surveyOf('n1', '10.0.0.1:8080'), listeners: [{ address: '*', port }] };
  expect(missingAtFirstStart(holder, [holder], addresses)?.node).toBe(node);
});

test('a restarted instance may leave its port to another program', () => {
  const holder = surveyOf('n1', '*:80');
  const proxied = { ...surveyOf('n1', '127.0.0.1:8080'), listeners: [{ address: '*', port: 80 }] };
  expect(missingAfterRestart(servedBefore(holder, [holder], addresses), proxied, addresses, true)).toBeUndefined();
});

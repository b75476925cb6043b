/** The services of a release for which its test must pass. */
import { expect, test } from 'vitest';
import { cluster, fence } from '../../../status/test/resilience-support.ts';
import { serviceNamed } from '../../src/parts.ts';
import { testedServices } from '../../src/versions/tested-services.ts';

const { configuration } = cluster([
  fence,
  'primitive web systemd:web meta health-check=http://localhost:8080/',
  'primitive canary systemd:canary meta health-check=tcp://localhost:8080',
  'primitive api systemd:api meta health-check=http://localhost:9000/',
  'primitive proxy-server systemd:proxy',
  'primitive proxy-ip ocf:systole:vip params ip=10.0.0.100',
  'group proxy proxy-ip proxy-server',
  'primitive worker systemd:worker',
  'primitive mailer systemd:mailer',
]);

test.for([
  ['worker web api canary', 'http://localhost:8080/cart', 'web canary'],
  ['worker api proxy', 'https://localhost/cart', 'api proxy'],
  ['worker mailer', 'http://localhost/', 'worker mailer'],
  ['web worker', 'curl localhost:8080', 'web worker'],
] as const)('of %s, the test %s applies to %s', ([names, check, expected]) => {
  const services = names.split(' ').map((name) => serviceNamed(configuration, name));
  expect(testedServices(configuration, services, check).join(' ')).toBe(expected);
});

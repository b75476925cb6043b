import { emptyConfiguration } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { configured } from '../../../diagnostics/test/support.ts';
import { describeSteps } from '../../src/definition/announcement.ts';
import { nodesToFence, objectionsTo, stopLimitRemark } from '../../src/definition/objections.ts';
import { added, node, service, surveyed } from './support.ts';

const nodes = [node('n1'), node('n2')];

describe('a service that runs on one node at a time', () => {
  const request = service('wiki --unit wiki');
  const surveys = { programs: surveyed(request, nodes), addresses: [], unchecked: [] };
  const judged = (before = emptyConfiguration, fencing?: Parameters<typeof objectionsTo>[3]) =>
    objectionsTo(request, surveys, [before, added(request, before).configuration], fencing);

  test('needs every node to be fenced, but only when it is added', () => {
    expect(nodesToFence(request, surveys, emptyConfiguration)).toEqual(['n1', 'n2']);
    expect(nodesToFence(request, surveys, emptyConfiguration, { activeNodes: ['n1'] })).toEqual([]);
    expect(nodesToFence(service('web --unit web --stateless'), surveys, emptyConfiguration)).toEqual([]);
    const problem = { code: 'fencing.none', text: 'n2 has no fence device', fix: 'Add one.' };
    expect(judged(emptyConfiguration, problem).problems).toEqual([expect.stringContaining('n2 has no fence device')]);
    expect(judged().problems).toEqual([]);
  });

  test('gets a warning if fencing is disabled', () => {
    expect(judged(configured('property stonith-enabled=false')).warnings).toEqual([
      expect.stringContaining('can run twice'),
    ]);
  });

  test('is refused in maintenance mode', () => {
    expect(() => judged(configured('property maintenance-mode=true'))).toThrow('maintenance mode');
  });
});

test("the note about the watchdog's limit for stops appears only for the first service", () => {
  const status = { selfFencing: { watchdog: { countdownS: 10 } }, quorum: {} } as Parameters<typeof stopLimitRemark>[2];
  const [wiki, shop] = [service('wiki --unit wiki'), service('shop --unit shop')];
  const one = added(wiki, configured('node n1\nnode n2\nnode n3')).configuration;
  const both = added(shop, one).configuration;
  expect(stopLimitRemark(wiki, one, status)).toMatch(/^note: a node that is cut off/);
  expect(stopLimitRemark(shop, both, status)).toBeUndefined();
  expect(stopLimitRemark(service('shop --unit shop --stop-timeout 60s'), both, status)).toMatch(/shop may take 60 s/);
});

test.for([
  [
    'web --unit nginx --ip 10.0.0.100 --stateless --check http://admin:hunter2@localhost/',
    [
      'run nginx.service on n1, n2',
      'put 10.0.0.100 on one node where it works, and move it if that node or its instance fails',
      expect.stringMatching(/^check its health with http:(?!.*hunter2)/),
    ],
  ],
  [
    'site --unit php-fpm --unit apache2 --ip 10.0.0.100 --needs db',
    [
      'start the service only after db',
      'run php-fpm.service, then apache2.service on one of n1, n2 at 10.0.0.100, and restart it or move it to another node if it fails',
    ],
  ],
] as const)('"service add %s" announces its steps in plain words', ([line, steps]) => {
  const { definition } = service(line);
  expect(describeSteps({ definition, nodes: ['n1', 'n2'], outside: [] })).toEqual(steps);
});

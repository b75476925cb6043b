import { expect, test } from 'vitest';
import { Pool } from '../../agents/ipvs/checker/pool.ts';
import { report } from '../../agents/ipvs/checker/report.ts';
import { parseRules } from '../../agents/ipvs/checker/rules.ts';

const rules = parseRules(`
-A -t 10.0.0.100:80 -s wlc; check tcp; maintenance /run/maintenance
-a -t 10.0.0.100:80 -r 10.0.0.11:80 -g -w 3
-a -t 10.0.0.100:80 -r 10.0.0.12:80 -g -w 1
-a -t 10.0.0.100:80 -r 10.0.0.13:80 -g -w 1
-A -f 7 -6 -s rr
-a -f 7 -6 -r [fd00::11] -g -w 2
drain 10.0.0.12 fd00::12`);

const table = `IP Virtual Server version 1.2.1 (size=4096)
Prot LocalAddress:Port Scheduler Flags
  -> RemoteAddress:Port           Forward Weight ActiveConn InActConn
TCP  10.0.0.100:80 wlc persistent 300
  -> 10.0.0.11:80                 Route   3      41         7
  -> 10.0.0.12:80                 Route   0      2          0
FWM  7 IPv6 rr
  -> [fd00::11]:0                 Route   2      5          1
`;

test('the report combines the ruleset, the kernel table and the health of each real server', () => {
  const health = '10.0.0.13:80 of -t 10.0.0.100:80 is down: connection refused\n';
  expect(report(rules, table, health, () => ['10.0.0.13'])).toMatchObject([
    {
      name: '-t 10.0.0.100:80',
      scheduler: 'wlc',
      servers: [
        { health: 'up', weight: 3, activeConnections: 41, inactiveConnections: 7 },
        { health: 'up', weight: 0, configuredWeight: 1, activeConnections: 2, drainedBy: 'parameter' },
        { health: 'down', reason: 'connection refused', weight: 0, drainedBy: 'file' },
      ],
    },
    { scheduler: 'rr', servers: [{ health: 'unchecked', weight: 2, activeConnections: 5 }] },
  ]);
});

test('a drained server stays in the kernel with weight 0', () => {
  const weights = rules.services.map((service) => new Pool(service).wanted(0).map(({ weight }) => weight));
  expect(weights).toEqual([[3, 0, 1], [2]]);
});

import { clusterRecoveryClass, fastFailoversOf, formatLeases, parseLeases, recoveryClass } from '@systole/cib';
import { expect, test } from 'vitest';
import { fastWiki, wikiLease } from '../../../test/support/fast-failover.ts';
import { configured } from '../../diagnostics/test/support.ts';

const other = 'primitive db ocf:heartbeat:Dummy';
const fastDb = fastWiki.replaceAll('wiki', 'db').replaceAll(/node n\d/g, '');
const needsDb = 'order o Mandatory: db wiki symmetrical=false';

test.for([
  '',
  `${other}\norder o Optional: db wiki`,
  `${other}\norder o Mandatory: wiki db`,
  `${other}\ncolocation c inf: db wiki`,
  `${other} meta allow-duplicates=true\n${needsDb}`,
  `${fastDb}\n${needsDb}`,
  'property no-quorum-policy=demote',
])('the whole service is leased beside "%s"', (more) => {
  const configuration = configured(fastWiki + more);
  for (const id of ['wiki', 'wiki-ip', 'wiki-server', 'wiki-data', 'wiki-volume:1'])
    expect(recoveryClass(configuration, id)).toBe('leased');
  expect(clusterRecoveryClass(configuration)).toBe('exclusive');
});

test.for([
  ['fencing is disabled', `${fastWiki}property stonith-enabled=false`],
  ['no-quorum-policy is ignore', `${fastWiki}property no-quorum-policy=ignore`],
  ['no-quorum-policy is freeze', `${fastWiki}property no-quorum-policy=freeze`],
  ['the order o requires db', `${fastWiki}${other}\n${needsDb}`],
  ['the colocation c requires db', `${fastWiki}${other}\ncolocation c inf: wiki-server db`],
  ['the order o requires db', `${fastWiki}${fastDb.replace('systemd:db', 'lsb:db')}\n${needsDb}`],
  ['requires a ticket', `${fastWiki}rsc_ticket t site: wiki`],
  ['wiki-server is not a unit', fastWiki.replace('systemd:wiki', 'ocf:systole:redis')],
  ['wiki-server is not a unit', fastWiki.replace('systemd:wiki', 'ocf:other:command')],
  ['not a service on a replicated volume', 'primitive wiki systemd:wiki meta fast-failover=1s'],
] as const)('it stays exclusive if %s', ([obstacle, text]) => {
  const configuration = configured(text);
  expect(fastFailoversOf(configuration)[0]?.obstacle).toContain(obstacle);
  expect(recoveryClass(configuration, 'wiki')).toBe('exclusive');
});

test.for([
  ['fast-failover=100ms', 500],
  ['fast-failover=3s', 3000],
  ['fast-failover=0', undefined],
  ['priority=1\nrsc_defaults fast-failover=1s', undefined],
] as const)('%s gives a delay of %s', ([setting, delayMs]) => {
  expect(fastFailoversOf(configured(fastWiki.replace('fast-failover=1s', setting)))[0]?.delayMs).toBe(delayMs);
});

test('malformed leases are ignored', () => {
  expect(formatLeases(parseLeases(`x,soon,a ${wikiLease} y`))).toBe(wikiLease);
});

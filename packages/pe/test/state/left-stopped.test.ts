import { expect, test } from 'vitest';
import { servicesIn } from '../../src/report/observed-rows.ts';
import { basics, running } from '../support/running.ts';

const shop = 'primitive shop ocf:test:shop op monitor interval=2s';

test('an unmanaged service that dies is down, not stopped on purpose', () => {
  const cluster = running(shop).replace(`${basics}${shop} meta is-managed=false`);
  cluster.settle().inject({ results: ['shop_monitor_2000@n1=7'] });
  expect(servicesIn(cluster.decide().clusterState).get('shop')?.state).toBe('down');
});

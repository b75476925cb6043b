import { expect, test } from 'vitest';
import { cluster, volume } from '../../../../status/test/resilience-support.ts';
import { stepsForAddressUsers } from '../../../src/commands/cluster/address-users.ts';

test('the next steps name the parameters and access rules that may depend on the old address', () => {
  const { configuration } = cluster([
    'primitive wiki ocf:heartbeat:Dummy params upstream=http://10.0.0.2:80/ other=10.0.0.20',
    'primitive db ocf:systole:pgsql params node_list="n1 n2"',
    ...volume,
  ]);
  expect(stepsForAddressUsers(configuration, 'n2', '10.0.0.2')).toEqual([
    expect.stringContaining('the parameter upstream of wiki'),
    expect.stringContaining('pg_hba.conf of db'),
  ]);
  expect(stepsForAddressUsers(configuration, 'n3', '10.0.0.3')).toEqual([]);
});

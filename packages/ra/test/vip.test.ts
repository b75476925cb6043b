/** Tests the parameter validation of the vip agent. The other tests need root, and are in `test/netns`. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const agent = join(import.meta.dirname, '../agents/vip/vip');

/** Uses an invalid prefix length, so that validation stops before it inspects the machine. */
function refusal(ip: string): string {
  const env = { PATH: '/usr/bin:/bin', OCF_RESOURCE_INSTANCE: 'ip', OCF_RESKEY_ip: ip, OCF_RESKEY_cidr_netmask: '99' };
  const { status, stderr } = spawnSync(agent, ['validate-all'], { env, encoding: 'utf8' });
  expect(status).toBe(6);
  return stderr;
}

test.for([
  '192.0.2.256',
  '192.0.260.1',
  '999.0.2.1',
  '192.0.2.1000',
  '192..2.1',
  '192.0.2.',
  '192.0.2.1.1',
  '192.0.2.x',
])('%s is not an IP address', (ip) => expect(refusal(ip)).toContain(`"${ip}" is not an IP address`));

test.for(['192.0.2.255', '10.0.0.1', '249.199.25.6'])('%s is an address', (ip) =>
  expect(refusal(ip)).toContain('is not a prefix length'),
);

/** Operator messages about the wait that replaces fencing. */
import { checkCib } from '@systole/takeover/check-cib';
import { expect, test } from 'vitest';
import { OperatedCluster } from './operated-cluster.ts';

const script = `property fencing-enabled=false
primitive address ocf:systole:dummy op stop timeout=20s
primitive server ocf:systole:dummy op stop timeout=100s
group service address server
location on-n3 service 50: n3`;

test('the wait is announced, is known on every node while it lasts, and ends when it is limited', async () => {
  const cluster = new OperatedCluster();
  const { nodes, output, running } = cluster;
  const printed = async (line: string): Promise<string> => {
    [output.out, output.error] = ['', ''];
    await cluster.shell(line);
    return (output.out + output.error).replaceAll(/\s+/gu, ' ');
  };
  expect(await cluster.shell('--force configure load update -', script)).toBeUndefined();
  const announcement = 'a failover waits up to 121 s';
  expect(await printed('configure verify')).toContain(announcement);
  expect(JSON.stringify(checkCib(nodes.node('n1').cib, 0))).toContain(announcement);

  nodes.crash('n3');
  nodes.run(20_000);
  for (const name of ['n1', 'n2'])
    expect(nodes.node(name).controller.planningWait?.reason).toContain('n3 may still be stopping service');
  expect([...running]).toEqual(['address on n3', 'server on n3']);

  expect(await cluster.shell('--force configure property unfenced-wait-max=10s')).toBeUndefined();
  expect([...running].join()).toMatch(/server on n[12]/u);
  for (const name of ['n1', 'n2']) expect(nodes.node(name).controller.planningWait).toBeUndefined();
  expect(await printed('configure verify')).not.toContain('a failover waits');
});

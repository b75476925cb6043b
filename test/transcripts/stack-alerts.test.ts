/** The alerts of a stack file follow the rules of its services: no removal without `--prune`, and no secret in any output. */
import { expect, test } from 'vitest';
import { OperatedCluster } from './operated-cluster.ts';

const hook = 'https://chat.example.com/hooks/made-up-token';
const ops = `  ops:
    agent: systole:mail
    to: [ops@example.com, boss@example.com]
    select: [resources, nodes]
    attributes: { server: 'smtp.example.com:587', user: cluster, password: made-up-password }
    meta: { digest: 10s }
`;
const chat = `  chat: { agent: systole:webhook, to: '${hook}', attributes: { format: slack } }\n`;
const file = (...alerts: readonly string[]): string => `services: {}\nalerts:\n${alerts.join('')}`;

const alertsOf = ({ nodes }: OperatedCluster) => nodes.node('n1').cib.configuration.alerts;

async function withAlerts(): Promise<OperatedCluster> {
  const cluster = new OperatedCluster();
  expect(await cluster.shell('diff -', file(ops, chat))).toBe('exit status 8');
  expect(cluster.output.out).toMatch(/^\+ alert ops\n {4}agent: systole:mail\n/);
  expect(cluster.output.out).not.toContain('made-up');
  expect(await cluster.shell('apply -', file(ops, chat))).toBeUndefined();
  expect(cluster.output.out).toBe('Applied: ops (added), chat (added)\n');
  return cluster;
}

test('a file has the same result as the statements, and its export matches without showing a secret', async () => {
  const cluster = await withAlerts();
  const byHand = new OperatedCluster();
  await byHand.shell(
    'configure alert ops systole:mail attributes server=smtp.example.com:587 user=cluster password=made-up-password meta digest=10s select nodes resources to ops@example.com to boss@example.com',
  );
  await byHand.shell(`configure alert chat systole:webhook attributes format=slack to ${hook}`);
  expect(alertsOf(cluster)).toEqual(alertsOf(byHand));
  await cluster.shell('export');
  const exported = cluster.output.out;
  expect(exported).not.toContain('made-up');
  expect(await cluster.shell('diff -', exported)).toBeUndefined();
  expect(await cluster.shell('apply -', exported.replace('slack', 'teams').replace('10s', '20s'))).toBeUndefined();
  expect(JSON.stringify(alertsOf(cluster))).toMatch(/20s.*made-up-password.*teams.*made-up-token/);
  expect(await new OperatedCluster().shell('apply -', exported)).toContain('write the real value');
});

test('an omitted alert needs --prune, unless the file has no alerts or cannot express it', async () => {
  const cluster = await withAlerts();
  await cluster.shell('configure alert own systole:mail select attributes { pingd } to own@example.com');
  expect(await cluster.shell('apply - --prune', 'services: {}')).toBeUndefined();
  expect(await cluster.shell('apply -', file(ops))).toContain('the file omits chat; nothing was changed');
  expect(alertsOf(cluster)).toHaveLength(3);
  expect(await cluster.shell('apply - --prune', file(ops))).toBeUndefined();
  expect(alertsOf(cluster).map(({ id }) => id)).toEqual(['ops', 'own']);
  expect(await cluster.shell('diff -', file(ops.replace('ops:', 'own:')))).toContain('cannot express');
});

test('a secret that is stored on the nodes stays, and a changed one is shown as new', async () => {
  const cluster = new OperatedCluster();
  await cluster.shell(`configure alert chat systole:webhook attributes format=slack authorization=lrm:// to ${hook}`);
  expect(await cluster.shell('diff -', file(chat))).toBeUndefined();
  expect(await cluster.shell('diff -', file(chat.replace('token', 'other')))).toBe('exit status 8');
  expect(cluster.output.out).toBe('~ alert chat\n    to: ****** → ******NEW\n');
});

test('the preview refuses an alert that could not be sent', async () => {
  expect(await new OperatedCluster().shell('diff -', file('  ops: { agent: systole:mail, to: nobody }'))).toContain(
    '"nobody" is not a valid recipient',
  );
});

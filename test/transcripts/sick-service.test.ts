/** A service that keeps the cluster busy with retries does not hold up commands for other services. */
import type { Resilience } from '@systole/api';
import { describe, expect, test } from 'vitest';
import { OperatedCluster } from './operated-cluster.ts';

const primitive = (id: string): string =>
  `primitive ${id} ocf:systole:dummy op monitor interval=1s op start timeout=3600s`;
const basics = `property fencing-enabled=false
rsc_defaults resource-stickiness=100 self-healing=true
${primitive('web')}
location web-first web 10: n1
location web-second web 5: n2`;

/** `startOf` decides how each start of `shop` ends: after how many milliseconds it fails, or undefined for success. */
async function cluster(startOf: (attempt: number) => number | undefined): Promise<OperatedCluster> {
  const made = new OperatedCluster();
  const { nodes } = made;
  const { runAgent, agentMs } = nodes;
  let attempts = 0;
  nodes.runAgent = (node, action, resource) => {
    const failsAfterMs =
      /^shop(?:-server)?$/.test(resource) && action === 'start' ? startOf((attempts += 1)) : undefined;
    nodes.agentMs = failsAfterMs ?? agentMs;
    return failsAfterMs === undefined ? runAgent(node, action, resource) : 1;
  };
  expect(await made.shell('configure load update -', basics)).toBeUndefined();
  return made;
}

/** The first start of `shop` has failed, and the second never ends. `cart` waits for it. */
async function withSickService(): Promise<OperatedCluster> {
  const made = await cluster((attempt) => (attempt === 1 ? 10 : 3_000_000));
  const script = `${primitive('shop')}\n${primitive('cart')}\norder shop-first shop cart\nlocation away shop -inf: n1`;
  expect(await made.shell('configure load update -', script)).toBeUndefined();
  made.nodes.run(5000);
  expect(made.nodes.node('n1').isClusterIdle).toBe(false);
  return made;
}

describe('beside a service that is being retried', () => {
  test.for([
    ['resource move web n3', ['web on n3']],
    ['resource restart web', ['web on n1']],
    ['--wait resource stop web', []],
    ['--wait node standby n1', ['web on n2']],
    ['--wait configure location elsewhere web inf: n3', ['web on n3']],
  ] as const)('%s returns when its own work is done', async ([line, running]) => {
    const made = await withSickService();
    expect(await made.shell(line)).toBeUndefined();
    expect([...made.running]).toEqual(running);
    expect(made.configuration).not.toContain('cli-');
    expect(made.nodes.node('n1').isClusterIdle).toBe(false);
  });

  test('crm_resource --restart returns too', async () => {
    const made = await withSickService();
    expect(await made.tool('crm_resource --restart -r web')).toBeUndefined();
    expect(made.actions.slice(-2)).toEqual(['stop web on n1', 'start web on n1']);
  });

  test.for([
    ['--wait=3 resource start cart', /waiting for the start of cart on n\d, which follows the start of shop on n\d/],
    ['--wait=3 resource meta shop set note x', /waiting for the start of shop on n\d/],
    ['status wait 3', /waiting for the start of shop on n\d/],
  ] as const)('%s waits for it, and says so', async ([line, text]) => {
    expect(await (await withSickService()).shell(line)).toMatch(text);
  });

  test('the resilience analysis covers the other services', async () => {
    const made = await withSickService();
    await made.shell('--json resilience');
    expect(JSON.parse(made.output.out)).toMatchObject({
      state: 'degraded',
      summary: expect.stringContaining('shop is being restarted after a failure'),
      losses: expect.arrayContaining([expect.objectContaining({ name: 'n1', isSurvived: true })]),
    });
  });

  test('a reboot can begin', async () => {
    const made = await withSickService();
    expect(await made.shell('--dry-run node reboot')).toBeUndefined();
    expect(made.output.out + made.output.error).not.toContain('busy');
  });
});

test('--wait fails for a new service that starts nowhere, although its retries never pause', async () => {
  const made = await cluster(() => 4000);
  expect(await made.shell(`--wait configure ${primitive('shop')}`)).toContain('shop was created, but is not running');
});

test('--wait script run fails if the service starts nowhere', async () => {
  const made = await cluster(() => 10);
  const line =
    '--wait --force script run application id=shop ip=10.0.0.100 url=http://localhost:8080/ command=/bin/false';
  expect(await made.shell(line)).toContain('shop-server was created, but is not running');
});

describe('the prediction for a node loss includes retries', () => {
  async function afterFailedStarts(count: number) {
    const made = await cluster((attempt) => (attempt <= count ? 10 : undefined));
    await made.shell('configure load update -', `${primitive('shop')}\nlocation away shop -inf: n1`);
    made.nodes.run(10_000);
    const [host] = [...made.running].flatMap((one) => /^shop on (.*)/.exec(one)?.[1] ?? []);
    await made.shell('--json resilience');
    const { state, summary, losses } = JSON.parse(made.output.out) as Resilience;
    return { state, summary, loss: losses.find(({ name }) => name === host) };
  }

  test('a failure on all nodes that has ended is no weak point', async () => {
    expect(await afterFailedStarts(2)).toMatchObject({ state: 'resilient', loss: { isSurvived: true, problems: [] } });
  });

  test('a failure on the only other node is a risk, and an obstacle to a drain', async () => {
    expect(await afterFailedStarts(1)).toMatchObject({
      state: 'resilient',
      summary: expect.stringContaining('shop would depend on a retry on'),
      loss: { isSurvived: true, problems: [{ isDrainOnly: true, needsRetry: true }] },
    });
  });
});

test('a failed start is no longer critical once the service runs on that node again', async () => {
  const made = await cluster((attempt) => (attempt === 1 ? 10 : undefined));
  const script = `${primitive('shop')}\nlocation only shop rule -inf: #uname ne n2`;
  expect(await made.shell('configure load update -', script)).toBeUndefined();
  made.nodes.run(10_000);
  expect([...made.running]).toContain('shop on n2');
  await made.shell('status simple');
  expect(made.output.out).toMatch(/^WARNING: start of shop failed on n2 .*it is running there again/mu);
});

test('with self-healing, a failed start is not critical once the service runs on another node', async () => {
  const made = await cluster((attempt) => (attempt === 1 ? 10 : undefined));
  expect(await made.shell('configure load update -', `${primitive('shop')}\nlocation l shop 1: n2`)).toBeUndefined();
  made.nodes.run(10_000);
  await made.shell('status simple');
  expect(made.output.out).toMatch(/^WARNING: start of shop failed on n2 .*it is now running on n[13]/mu);
});

test.for([
  ['WARNING', 'one instance', (attempt: number) => (attempt === 1 ? 10 : undefined)],
  ['CRITICAL', 'every instance', () => 10],
] as const)('with self-healing, the status is %s if %s of a clone fails to start', async ([word, , startOf]) => {
  const made = await cluster(startOf);
  expect(await made.shell('configure load update -', `${primitive('shop')}\nclone shops shop`)).toBeUndefined();
  await made.shell('status simple');
  expect(made.output.out).toMatch(new RegExp(`^${word}: .*start of shop failed`, 'mu'));
});

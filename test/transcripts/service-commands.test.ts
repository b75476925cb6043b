/** The shell, the API and the console really add, change and remove services, with one planner and one procedure. */
import { consoleRoutes, type Plan, routes, type ServiceMatch } from '@systole/api';
import { SystoleError } from '@systole/kernel';
import { definitionOf } from '@systole/services/definition/stored';
import { expect, test } from 'vitest';
import { node } from '../../packages/services/test/definition/support.ts';
import { OperatedCluster } from './operated-cluster.ts';

async function unfenced(): Promise<OperatedCluster> {
  const cluster = new OperatedCluster();
  cluster.surveys = ['n1', 'n2', 'n3'].map((name) => node(name));
  expect(await cluster.shell('--force configure property fencing-enabled=false')).toBeUndefined();
  return cluster;
}

const stack = (services: Readonly<Record<string, string>>): string =>
  JSON.stringify({
    services: Object.fromEntries(
      Object.entries(services).map(([name, value]) => [
        name,
        { commands: name, 'no-data': true, check: 'true', env: { A: value } },
      ]),
    ),
  });

const valueOf = ({ nodes }: OperatedCluster, name: string): string | undefined =>
  definitionOf(nodes.node('n1').cib.configuration, name).env?.['A'];

test('a stack file adds, changes and removes services, and then matches', async () => {
  const cluster = await unfenced();
  expect(await cluster.shell('apply -', stack({ shop: '1', blog: '1' }))).toBeUndefined();
  expect(cluster.output.out).toBe('Applied: shop (added), blog (added)\n');
  expect(cluster.running.size).toBe(2);
  expect(await cluster.shell('diff -', stack({ shop: '2' }))).toBe('exit status 8');
  expect(await cluster.shell('apply -', stack({ shop: '2' }))).toContain('the file omits blog; nothing was changed');
  expect(await cluster.shell('apply - --prune', stack({ shop: '2' }))).toBeUndefined();
  expect([valueOf(cluster, 'shop'), ...cluster.running]).toEqual(['2', expect.stringMatching(/^shop-server on/)]);
  expect(await cluster.shell('apply -', stack({ shop: '2' }))).toBeUndefined();
  expect(cluster.output.out).toBe('the cluster matches the file\n');
});

test('a change whose start fails is rolled back', async () => {
  const cluster = await unfenced();
  expect(await cluster.shell('service add shop --command run --no-data --check true --env A=1')).toBeUndefined();
  expect(cluster.output.out).toMatch(/^shop is running on n\d\.\n$/);
  cluster.failsToStart = () => valueOf(cluster, 'shop') === '2';
  expect(await cluster.shell('service set shop --env A=2')).toMatch(
    /shop was not changed; it has its previous settings\.$/,
  );
  expect(cluster.output.error).toMatch(/^Checking n1, n2, n3 …\n.*The command will change shop:.*Rolling back …\n$/s);
  expect([valueOf(cluster, 'shop'), cluster.running.size]).toEqual(['1', 1]);
});

test('the API answers when its procedure has begun, and the console previews and removes the service', async () => {
  const cluster = await unfenced();
  const request = { name: 'shop', definition: { commands: 'run', 'no-data': true, check: 'true' } };
  expect(await cluster.post<ServiceMatch>(routes.matchService.path, request)).toMatchObject({
    action: 'added',
    differences: expect.arrayContaining([{ option: 'command', before: [], after: ['run'] }]),
    remarks: expect.arrayContaining([expect.stringContaining('fencing is disabled')]),
    runId: expect.any(String),
  });
  const draft = { act: 'remove', service: 'shop' } as const;
  // The same command waits for that procedure, and then has nothing to do.
  expect(await cluster.shell('service add shop --command run --no-data --check true')).toBeUndefined();
  expect(cluster.output.out).toBe('shop already exists with these settings; nothing to change\n');
  expect((await cluster.post<Plan>(consoleRoutes.plan, draft)).dryRun).toContain('stop shop');
  expect(await cluster.consoleOutcome(draft)).toMatchObject({
    isFulfilled: true,
    answer: 'shop was stopped and removed.',
  });
  expect(cluster.running.size).toBe(0);
});

test('on a terminal, the questions of a plan are asked before anything changes', async () => {
  const cluster = await unfenced();
  const add = 'service add shop --command run --check true';
  cluster.answers.push('cancel');
  expect(await cluster.shell(add)).toContain('shop was not added');
  cluster.answers.push('shared-data');
  expect(await cluster.shell(add)).toBeUndefined();
  expect(definitionOf(cluster.nodes.node('n1').cib.configuration, 'shop')['shared-data']).toBe(true);
  cluster.answers.push('no');
  expect(await cluster.shell('service remove shop')).toBeUndefined();
  expect([cluster.output.out, cluster.running.size]).toEqual(['', 1]);
});

test('a change fails without a rollback if its option has another value at the end', async () => {
  const cluster = await unfenced();
  expect(await cluster.shell('service add shop --command run --no-data --check true --user first')).toBeUndefined();
  const userOf = () => definitionOf(cluster.nodes.node('n1').cib.configuration, 'shop').user;
  cluster.beforeRequest = () =>
    userOf() === 'second' ? cluster.edit('resource param shop-server set user third') : undefined;
  expect(await cluster.shell('service set shop --user second --env A=1')).toMatch(
    /^shop differs from its new definition.*\n {2}--user: second → third\nNothing was rolled back/,
  );
  expect([userOf(), valueOf(cluster, 'shop'), cluster.running.size]).toEqual(['third', '1', 1]);
  expect(cluster.nodes.node('n1').cib.status.procedure).toBeUndefined();
  expect(cluster.nodes.node('n1').cib.status.outcomes).toMatchObject([
    { result: 'failed', reasonCode: 'definition-differs' },
  ]);
});

test('"apply" fails if a difference remains, and prunes no service that has changed since its preview', async () => {
  const cluster = await unfenced();
  expect(await cluster.shell('apply -', stack({ shop: '1', blog: '1' }))).toBeUndefined();
  const whenShopHas = (value: string, edit: () => void) => () => {
    if (valueOf(cluster, 'shop') !== value) return;
    cluster.beforeRequest = () => undefined;
    edit();
  };
  cluster.beforeRequest = whenShopHas('2', () => cluster.edit('resource param blog-server set user other'));
  expect(await cluster.shell('apply - --prune', stack({ shop: '2' }))).toContain('has changed user of blog');
  cluster.beforeRequest = whenShopHas('3', () => cluster.edit('configure delete blog blog-server'));
  expect(await cluster.shell('apply -', stack({ shop: '3', blog: '1' }))).toMatch(
    /still differs from it.*\n {2}\+ blog/,
  );
});

test('a daemon that has not been restarted since its upgrade still serves the new shell', async () => {
  const cluster = await unfenced();
  cluster.beforeRequest = (path) => {
    if (path === routes.planServices.path) throw new SystoleError('notFound', `unknown path ${path}`);
  };
  expect(await cluster.shell('apply -', stack({ shop: '1' }))).toBeUndefined();
  expect([valueOf(cluster, 'shop'), cluster.running.size]).toEqual(['1', 1]);
});

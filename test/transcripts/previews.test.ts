/** The shell and the console predict the same effects, and report no success for an undo that changes nothing. */
import { type Changes, consoleRoutes, type Plan, type Why } from '@systole/api';
import { diff, versionMetaNames, withQuorum } from '@systole/cib';
import { Draft } from '@systole/language/draft/draft';
import { withValue } from '@systole/language/model/values';
import { serviceNamed } from '@systole/services/parts';
import { effectOfLoading } from '@systole/services/planning/interruptions';
import { expect, test } from 'vitest';
import { node } from '../../packages/services/test/definition/support.ts';
import { OperatedCluster } from './operated-cluster.ts';

const shop = 'primitive shop ocf:systole:command params command=run environment="A=1" meta data-storage=none';

async function running(script: string): Promise<OperatedCluster> {
  const cluster = new OperatedCluster();
  expect(
    await cluster.shell('--wait configure load update -', `property fencing-enabled=false\n${script}`),
  ).toBeUndefined();
  return cluster;
}

const epochOf = (cluster: OperatedCluster): number => cluster.nodes.node('n1').cib.version.epoch;

/** Commits the last step of a publish or a deploy. */
function makeCurrent(cluster: OperatedCluster, verb: 'publish' | 'deploy'): void {
  const { cib } = cluster.nodes.node('n1');
  const draft = new Draft(cib.configuration);
  const name = versionMetaNames[verb === 'publish' ? 'files' : 'release'];
  draft.update(withValue(draft.need('shop'), 'meta', name, 'aaaaaaaaaaaa'));
  const change = diff(cib, { ...cib, configuration: draft.finish() });
  const [command, origin] = [`service ${verb} shop`, { type: 'service', verb, service: 'shop' } as const];
  expect(cluster.nodes.ask('n1', { type: 'change', change, user: 'root', command, origin }).ok).toBe(true);
}

test.for(['publish', 'deploy'] as const)('every undo of a %s is refused, and says how to go back', async (verb) => {
  const cluster = await running(`${shop} systole-files=/etc/shop target-role=Stopped`);
  makeCurrent(cluster, verb);
  const epoch = epochOf(cluster);
  const wayBack = new RegExp(
    `To go back, .*: systole service ${verb === 'publish' ? 'rollback' : verb} shop${verb === 'deploy' ? ' --run ' : ''}`,
  );
  expect(await cluster.shell(`history revert ${epoch}`)).toMatch(wayBack);
  expect(await cluster.shell('configure undo')).toMatch(wayBack);
  expect(await cluster.console({ revert: epoch })).toMatch(wayBack);
  expect(await cluster.console({ undo: epoch - 1 })).toMatch(wayBack);
  expect(epochOf(cluster)).toBe(epoch);
  expect((await cluster.get<Changes>(consoleRoutes.changes)).changes.at(-1)?.whyNoUndo).toMatch(wayBack);

  await cluster.shell('resource meta shop set priority 5');
  const { findings } = await cluster.post<Plan>(consoleRoutes.plan, { undo: epoch - 1 });
  expect(findings.map(({ text }) => text).join()).toMatch(wayBack);
  expect(await cluster.shell(`history restore ${epoch - 1}`)).toBeUndefined();
  expect(cluster.output.error).toMatch(wayBack);
});

test('a revert that would change nothing is refused', async () => {
  const cluster = await running(shop);
  const revert = epochOf(cluster) + 1;
  expect(await cluster.shell('resource restart shop')).toBeUndefined();
  expect(await cluster.shell(`history revert ${revert}`)).toContain('has left nothing to undo');
  expect(await cluster.console({ revert })).toContain('has left nothing to undo');
});

test('the dry run of "service set" has the restart and its downtime, if there is one', async () => {
  const cluster = await running(shop);
  cluster.surveys = ['n1', 'n2', 'n3'].map((name) => node(name));
  expect(await cluster.shell('--dry-run service set shop --env A=2')).toBeUndefined();
  expect(cluster.output.out).toMatch(/restart shop on n1.*expected downtime/);
  expect(await cluster.shell('--dry-run service set shop --start-timeout 3min')).toBeUndefined();
  expect(cluster.output.out).not.toContain('restart');
});

test('a rolling restart has no expected downtime', async () => {
  const cluster = await running(`${shop}\nclone shops shop meta hot-standby=true`);
  const { steps } = await cluster.post<Plan>(consoleRoutes.plan, { lines: ['resource restart shops'] });
  expect(steps.map(({ resource, outageMs }) => [resource, outageMs])).toEqual([1, 2, 3].map(() => ['shop', undefined]));
});

test('a service that is added with a release starts, although no node has reported that yet', async () => {
  const cluster = await running(shop);
  const lines = [`configure primitive web ocf:systole:dummy meta ${versionMetaNames.release}=aaaaaaaaaaaa`];
  const { steps } = await cluster.post<Plan>(consoleRoutes.plan, { lines });
  expect(steps).toMatchObject([{ text: expect.stringMatching(/^start web on n\d$/) }]);
});

test("a node's explanation has the IDs of the resources that it names", async () => {
  const cluster = await running(`${shop}\nprimitive ip ocf:systole:vip params ip=10.0.0.100\ngroup store ip shop`);
  const { node: answer } = await cluster.get<Why>(`${consoleRoutes.why}?about=n2`);
  expect(answer?.resourceIds).toEqual(['ip', 'shop']);
  expect(answer?.resources).toHaveLength(2);
});

test('new files restart a command, and reload a unit if they can', async () => {
  const cluster = await running(`${shop}\nprimitive web systemd:web`);
  await cluster.shell('--json status');
  const { cib } = cluster.nodes.node('n1');
  const view = {
    cib: withQuorum(cib, true),
    status: JSON.parse(cluster.output.out),
    present: { now: Date.now(), timeZone: 'UTC' },
  };
  const loading = (name: string) => effectOfLoading(view, serviceNamed(cib.configuration, name));
  expect(loading('web').text).toMatch(/It reloads web.*restart web on n/s);
  expect(loading('web').steps).toEqual([]);
  expect(loading('shop').text).toMatch(/restart shop on n.*expected downtime/);
  expect(loading('shop').steps).toMatchObject([{ resource: 'shop', disturbs: true }]);
});

test('a move that cannot reach its node has the cause in its preview and in its outcome', async () => {
  const cluster = await running(`
primitive server ocf:heartbeat:Stateful
clone db server meta promotable=true
location first db rule role=Promoted 100: #uname eq n1
location none db -inf: n3
primitive address ocf:heartbeat:Dummy
colocation follows inf: address db:Promoted`);
  const draft = { lines: ['resource move address n3'] };
  const cause = /address cannot move to n3 \(.*follows/;
  const { findings } = await cluster.post<Plan>(consoleRoutes.plan, draft);
  expect(findings.map(({ text }) => text).join()).toMatch(cause);
  await cluster.shell('--dry-run resource move address n3');
  expect(cluster.output.error).toMatch(cause);
  for (const text of [(await cluster.consoleOutcome(draft)).text, await cluster.shell('resource move address n3')]) {
    expect(text).toMatch(cause);
    expect(text).toContain('The move has left no constraint');
  }
});

test('a possible move has no such warning', async () => {
  const cluster = await running(shop);
  const { findings } = await cluster.post<Plan>(consoleRoutes.plan, { lines: ['resource move shop n3'] });
  expect(JSON.stringify(findings)).not.toContain('cannot move');
});

test('the preview of fencing does not claim that the node was lost', async () => {
  const cluster = await running(`${shop}\nprimitive power stonith:fence_dummy`);
  await cluster.shell('--force configure property fencing-enabled=true');
  for (const action of ['reboot', 'off']) {
    const { steps } = await cluster.post<Plan>(consoleRoutes.plan, { act: 'fence', node: 'n2', action });
    expect(steps.map(({ text }) => text)).toContain(`fence n2 (${action})`);
  }
});

test('a change of only a secret can be reverted', async () => {
  const cluster = await running('primitive db ocf:heartbeat:Dummy params passwd=first');
  expect(await cluster.shell('resource param db set passwd second')).toBeUndefined();
  expect(await cluster.shell(`history revert ${epochOf(cluster)}`)).toBeUndefined();
  expect(JSON.stringify(cluster.nodes.node('n1').cib.configuration)).toContain('"first"');
});

test('a move that fails reports the failed start, and a second try names that failure', async () => {
  const cluster = await running(
    `${shop}\nprimitive ip ocf:heartbeat:Dummy\ngroup store ip shop\nlocation home store 9: n1`,
  );
  cluster.failsToStart = (resource, name) => resource === 'shop' && name === 'n2';
  const draft = { lines: ['resource move store n2'] };
  expect((await cluster.consoleOutcome(draft)).text).toMatch(/start.* on n2 failed/);
  const { findings } = await cluster.post<Plan>(consoleRoutes.plan, draft);
  expect(findings.map(({ text }) => text).join()).toMatch(/cannot move to n2 \((?!.*colocation).*fail/);
});

test('the undo of a move is a conflict once someone has moved the service again', async () => {
  const cluster = await running(`${shop}\nrsc_defaults resource-stickiness=100`);
  const draft = { lines: ['resource move shop n2'] };
  const { back = expect.unreachable() } = await cluster.post<Plan>(consoleRoutes.plan, draft);
  await cluster.consoleOutcome(draft);
  expect((await cluster.post<Plan>(consoleRoutes.plan, back)).steps).toMatchObject([{ from: 'n2', to: 'n1' }]);
  await cluster.shell('--wait resource move shop n3');
  expect(await cluster.console(back)).toContain('shop has left n2 since');
});

test('an overwrite replaces only the values that its user has changed', async () => {
  const statement = (values: string): string => `configure primitive db ocf:heartbeat:Dummy params ${values}`;
  const cluster = await running('primitive db ocf:heartbeat:Dummy params state=old fake=old');
  const draft = { lines: [statement('state=mine fake=old')], base: epochOf(cluster) };
  cluster.edit(statement('state=theirs fake=theirs'));
  expect(await cluster.console(draft)).toContain('someone else has changed');
  expect(await cluster.console({ ...draft, overwrites: true })).toBeUndefined();
  expect(cluster.configuration).toContain('state=mine fake=theirs');
});

test.for(['false', 'true'])('the cleanup of a service that is down starts it, with self-healing=%s', async (heals) => {
  const cluster = await running(`${shop} self-healing=${heals}`);
  cluster.failsToStart = () => true;
  await cluster.shell('resource restart shop');
  const { steps } = await cluster.post<Plan>(consoleRoutes.plan, { act: 'cleanUp', resource: 'shop' });
  expect(steps).toMatchObject([{ text: expect.stringMatching(/^(?:start|recover) shop/), isAnyway: false }]);
});

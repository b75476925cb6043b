/** The shell and the console let the target of a switchover catch up while the primary still serves. */
import { type ActionProgress, consoleRoutes, type Plan, type RequestOutcome } from '@systole/api';
import { expect, test } from 'vitest';
import { OperatedCluster } from './operated-cluster.ts';

const states = {
  ready: ['in-sync', '100'],
  backlog: ['in-sync lag=4s', '100'],
  waiting: ['in-sync: a failover would wait for n3', '-INFINITY'],
  behind: ['catching-up lag=30s: applying its backlog [code=intact]', '-INFINITY'],
} as const;

function report({ nodes }: OperatedCluster, state: keyof typeof states): void {
  const [text, score] = states[state];
  const values = { 'replication-server': text, 'master-server': score };
  expect(nodes.ask('n1', { type: 'setAttributes', node: 'n2', values }).ok).toBe(true);
}

async function database(state: keyof typeof states): Promise<OperatedCluster> {
  const cluster = new OperatedCluster();
  cluster.nodes.ask('n1', { type: 'setAttributes', node: 'n1', values: { 'master-server': '1000' } });
  const script = `property fencing-enabled=false
    primitive server ocf:systole:mariadb op monitor interval=3s op monitor interval=2s role=Promoted
    clone db server meta promotable=true clone-max=2
    location db-nodes db -inf: n3`;
  expect(await cluster.shell('--wait configure load update -', script.replaceAll(/^ +/gmu, ''))).toBeUndefined();
  report(cluster, state);
  cluster.actions.length = 0;
  return cluster;
}

const switchover = ['demote server on n1', 'promote server on n2'];
const rolesChanged = ({ actions }: OperatedCluster): readonly string[] =>
  actions.filter((one) => /^(?:de|pro)mote/u.test(one));

test.for([
  ['service move db n2', 'backlog', 'is at least 4 s behind'],
  ['service move db n2', 'waiting', 'cannot be promoted (a failover would wait for n3)'],
  ['--wait node standby n1', 'backlog', 'is at least 4 s behind'],
  ['--wait node standby n1', 'behind', 'is catching up (at least 30 s behind)'],
] as const)('%s waits for a standby in the state "%s"', async ([command, state, reason]) => {
  const cluster = await database(state);
  let requests = 0;
  cluster.beforeRequest = () => {
    if (!cluster.output.error.includes('waiting up to') || (requests += 1) !== 4) return;
    expect(rolesChanged(cluster)).toEqual([]);
    report(cluster, 'ready');
  };
  expect(await cluster.shell(command)).toBeUndefined();
  expect(cluster.output.error).toContain(
    `waiting up to ${state === 'behind' ? 3600 : 60} s, because the replica of server on n2 ${reason}`,
  );
  expect(rolesChanged(cluster)).toEqual(switchover);
});

const outcomeOf = async (cluster: OperatedCluster, shown: string): Promise<RequestOutcome> => {
  for (;;) {
    const outcome = await cluster.post<RequestOutcome>(consoleRoutes.outcome, { shown });
    if (Object.hasOwn(outcome, 'isFulfilled')) return outcome;
  }
};

async function begin(cluster: OperatedCluster, line: string): Promise<string> {
  const draft = { lines: [line] };
  const { shown, refusal, findings, steps } = await cluster.post<Plan>(consoleRoutes.plan, draft);
  expect(refusal).toBeUndefined();
  const warnings = findings.map(({ text }) => text).join('\n');
  expect(warnings).toMatch(/^this first waits up to 60 s, because the replica of server on n2/mu);
  expect(warnings).not.toContain('no up-to-date primary');
  expect(steps.map(({ text }) => text).join()).toMatch(/promote [^,]* n2/u);
  const { waitsFor } = await cluster.post<ActionProgress>(consoleRoutes.do, { draft, shown });
  expect(waitsFor).toMatch(/^Waiting up to 60 s/u);
  expect(rolesChanged(cluster)).toEqual([]);
  return shown;
}

test.for([
  ['resource move db n2', 'backlog'],
  ['resource move db n2', 'waiting'],
  ['node standby n1', 'behind'],
] as const)('in the console, %s waits for a standby in the state "%s"', async ([line, state]) => {
  const cluster = await database(state);
  const shown = await begin(cluster, line);
  report(cluster, 'ready');
  expect(await outcomeOf(cluster, shown)).toMatchObject({ isFulfilled: true });
  expect(rolesChanged(cluster)).toEqual(switchover);
});

test('after the time limit, the console switches over only to a standby that can be promoted', async () => {
  const outcomeWith = async (state: keyof typeof states) => {
    const cluster = await database(state);
    const shown = await begin(cluster, 'node standby n1');
    cluster.nodes.run(60_000);
    return { ...(await outcomeOf(cluster, shown)), changed: rolesChanged(cluster) };
  };
  expect(await outcomeWith('backlog')).toMatchObject({ isFulfilled: true, changed: switchover });
  expect(await outcomeWith('behind')).toMatchObject({
    isFulfilled: false,
    text: expect.stringContaining('(applying its backlog)') as string,
    changed: [],
  });
});

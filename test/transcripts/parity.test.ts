/** An operation has the same effect, and is refused in the same cases, through the shell, the console and Pacemaker's tools. */
import { ticketAttributesMax, ticketsMax } from '@systole/admission/tickets';
import type { Draft } from '@systole/api';
import { diff, pendingOperations } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { OperatedCluster } from './operated-cluster.ts';

const configuration = [
  'property fencing-enabled=false',
  'rsc_defaults resource-stickiness=100',
  'primitive web ocf:test:any',
  'primitive pinned ocf:test:any',
  'primitive off ocf:test:any meta target-role=Stopped',
  'primitive first ocf:test:any meta target-role=Started resource-stickiness=500',
  'primitive second ocf:test:any',
  'group both first second',
  'primitive copy ocf:test:any',
  'clone copies copy',
  'tag front web both',
  'location web-home web 50: n1',
  'location both-home both 50: n1',
  'location pinned-home pinned 1000: n1',
  'location cli-ban-web-on-n3 web -inf: n3',
  'rsc_ticket off-needs-gold gold: off',
].map((statement) => `configure ${statement}`);

type Prepare = (cluster: OperatedCluster) => Promise<unknown>;

async function started(prepare?: Prepare): Promise<OperatedCluster> {
  const cluster = new OperatedCluster();
  expect(await cluster.console({ lines: configuration })).toBeUndefined();
  expect(await prepare?.(cluster)).toBeUndefined();
  cluster.actions.length = 0;
  return cluster;
}

function stateOf(cluster: OperatedCluster) {
  const { status, configuration: stored } = cluster.nodes.node('n1').cib;
  expect(pendingOperations(stored)).toEqual([]);
  return {
    // Pacemaker's tools spell out the default role and leave empty sets; expiry times depend on the moment.
    configuration: cluster.configuration
      .replaceAll(/ role=Started|(?: \\\n)?\s+attributes$/gm, '')
      .replaceAll(/\d{4}-\d\d-\d\dT[\d:]+Z/g, 'TIME'),
    attributes: status.nodes.flatMap(({ name, transientAttributes }) =>
      transientAttributes.flatMap(({ pairs }) => pairs.map((pair) => `${name} ${pair.name}=${pair.value}`)),
    ),
    tickets: status.tickets.map(({ lastGranted: _time, ...ticket }) => ticket),
    running: [...cluster.running].toSorted(),
    actions: cluster.actions.toSorted(),
  };
}

interface Case {
  readonly shell: string;
  /** Defaults to the shell's command line. `null`: the console does not have the operation. */
  readonly console?: Draft | null;
  readonly tool?: string;
  readonly prepare?: Prepare;
  /** A pattern for the resulting state, as JSON. */
  readonly shows?: RegExp;
  readonly lacks?: RegExp;
  readonly refusal?: RegExp;
}

const by =
  (...lines: readonly string[]): Prepare =>
  (cluster) =>
    cluster.console({ lines });

const withTickets: Prepare = (cluster) => {
  const { cib } = cluster.nodes.node('n1');
  const tickets = Array.from({ length: ticketsMax }, (_, index) => ({ id: `t${index}` }));
  const change = diff(cib, { ...cib, status: { ...cib.status, tickets } });
  return Promise.resolve(cluster.nodes.ask('n1', { type: 'change', change, user: 'root' }).ok ? undefined : 'refused');
};

const failed: Prepare = async (cluster) => await cluster.tool('crm_resource --fail -r second -N n1');
const granted: Prepare = (cluster) => cluster.tool('crm_ticket -t gold --grant --force');

const cases: readonly Case[] = [
  { shell: 'resource stop both', shows: /stop first on n1/ },
  { shell: 'resource stop web', tool: 'crm_resource -r web -m -p target-role -v Stopped', shows: /stop web on n1/ },
  { shell: 'resource start off', prepare: granted, shows: /start off/ },
  { shell: 'resource restart web', tool: 'crm_resource --restart -r web', shows: /start web on n1.*stop web on n1/ },
  { shell: 'resource restart both', tool: 'crm_resource --restart -r both', shows: /start first.*stop first/ },
  { shell: 'resource restart copies', tool: 'crm_resource --restart -r copies', shows: /start copy on n3/ },
  { shell: 'resource restart front', shows: /stop first.*stop second.*stop web/ },
  { shell: 'resource restart off', tool: 'crm_resource --restart -r off', refusal: /off is (?:stopped|not running)/ },
  { shell: 'resource restart wob', tool: 'crm_resource --restart -r wob', refusal: /wob/ },
  { shell: 'resource move web n2', shows: /cli-ban-web-on-n3.*start web on n2/, lacks: /cli-prefer/ },
  { shell: 'resource move web', shows: /cli-ban-web-on-n3.*start web on n2/, lacks: /cli-ban-web-on-n1/ },
  { shell: 'resource move web n3', shows: /start web on n3/, lacks: /cli-/ },
  { shell: 'resource move web n1', shows: /"actions":\[\]/, lacks: /cli-prefer/ },
  { shell: 'resource move pinned n2', shows: /cli-prefer-pinned.*start pinned on n2/, lacks: /temporary/ },
  { shell: 'resource move web n2 keep', tool: 'crm_resource --move -r web -N n2', shows: /cli-prefer-web/ },
  { shell: 'resource move web n2 PT1H', tool: 'crm_resource --move -r web -N n2 -u PT1H', shows: /lt TIME/ },
  { shell: 'resource move web n9', tool: 'crm_resource --move -r web -N n9', refusal: /n9/ },
  { shell: 'resource move off', refusal: /off is not running/ },
  { shell: 'resource move second n2', refusal: /member of both/ },
  { shell: 'resource ban web', tool: 'crm_resource --ban -r web', shows: /cli-ban-web-on-n1/ },
  { shell: 'resource ban copies', tool: 'crm_resource --ban -r copies', refusal: /specify (?:a|the) node/ },
  { shell: 'resource clear web', tool: 'crm_resource --clear -r web', lacks: /cli-/ },
  { shell: 'resource clear web n2', tool: 'crm_resource --clear -r web -N n2', shows: /cli-ban-web-on-n3/ },
  {
    shell: 'resource relocate run',
    prepare: async (cluster) => (await by('node standby n1')(cluster)) ?? (await by('node online n1')(cluster)),
    shows: /resource-stickiness=500.*start first on n1.*start web on n1/,
  },
  { shell: 'resource unmanage web', tool: 'crm_resource -r web -m -p is-managed -v false', shows: /is-managed=false/ },
  { shell: 'resource maintenance web yes', shows: /maintenance=true/ },
  { shell: 'resource maintenance web perhaps', refusal: /expected on or off/ },
  { shell: 'resource param web set delay 5', tool: 'crm_resource -r web -p delay -v 5', shows: /delay=5/ },
  { shell: 'resource param web delete delay', refusal: /web has no delay/ },
  {
    shell: 'resource cleanup both',
    console: { act: 'cleanUp', resource: 'both' },
    tool: 'crm_resource --cleanup -r both',
    prepare: failed,
    lacks: /fail-count/,
  },
  { shell: 'node standby n2', tool: 'crm_standby -N n2 -v on', shows: /standby=on.*stop copy on n2/ },
  { shell: 'node standby', tool: 'crm_standby -v on', shows: /stop web on n1/ },
  { shell: 'node standby n2 reboot', tool: 'crm_standby -N n2 -v on -l reboot', shows: /n2 standby=on/ },
  { shell: 'node standby n9', tool: 'crm_standby -N n9 -v on', refusal: /n9/ },
  { shell: 'node online n2', tool: 'crm_standby -N n2 -D', prepare: by('node standby n2'), lacks: /standby/ },
  { shell: 'node online n2', prepare: by('node standby n2', 'node standby n2 reboot'), lacks: /standby/ },
  { shell: 'node maintenance n2', tool: 'crm_attribute -N n2 -n maintenance -v true', shows: /maintenance=true/ },
  { shell: 'node ready n2', prepare: by('node maintenance n2'), lacks: /maintenance/ },
  { shell: 'maintenance on', tool: 'crm_attribute -n maintenance-mode -v true', shows: /maintenance-mode=true/ },
  { shell: 'site ticket grant gold', console: null, tool: 'crm_ticket -t gold -g -f', shows: /"isGranted":true/ },
  {
    shell: 'site ticket revoke gold',
    console: null,
    tool: 'crm_ticket -t gold -r -f',
    prepare: granted,
    shows: /"isGranted":false/,
  },
  { shell: 'site ticket standby gold', console: null, tool: 'crm_ticket -t gold -s', shows: /"isStandby":true/ },
  {
    shell: 'site ticket delete gold',
    console: null,
    tool: 'crm_ticket -t gold -C -f',
    prepare: granted,
    lacks: /isGranted/,
  },
  {
    shell: 'site ticket grant gold',
    console: null,
    tool: 'crm_ticket -t gold -g -f',
    prepare: withTickets,
    refusal: /limit of 64 tickets/,
  },
];

describe('the same state results from', () => {
  test.for(cases.map((one) => [one.shell, one] as const))('%s', async ([, one]) => {
    const { shell, console: draft = { lines: [shell] }, tool, prepare, shows = /./, lacks = /^$/, refusal } = one;
    const routes = {
      shell: (cluster: OperatedCluster) => cluster.shell(shell),
      ...(draft === null ? {} : { console: (cluster: OperatedCluster) => cluster.console(draft) }),
      ...(tool === undefined ? {} : { tool: (cluster: OperatedCluster) => cluster.tool(tool) }),
    };
    let expected: ReturnType<typeof stateOf> | undefined;
    for (const [route, run] of Object.entries(routes)) {
      const cluster = await started(prepare);
      const before = stateOf(cluster);
      expect(await run(cluster), route).toEqual(refusal && expect.stringMatching(refusal));
      // The console does not wait, and a clone restarts one node at a time.
      if (shell === 'resource restart copies') cluster.nodes.run(15_000);
      expected ??= refusal === undefined ? stateOf(cluster) : before;
      expect(stateOf(cluster), route).toEqual(expected);
    }
    expect(JSON.stringify(expected)).toMatch(shows);
    expect(JSON.stringify(expected)).not.toMatch(lacks);
  });
});

test('the restart of one instance leaves the others running, and an earlier ban as it was', async () => {
  const cluster = await started(by('resource ban copies n3'));
  const before = stateOf(cluster);
  expect(await cluster.tool('crm_resource --restart -r copies -N n2')).toBeUndefined();
  expect(stateOf(cluster)).toEqual({ ...before, actions: ['start copy on n2', 'stop copy on n2'] });
});

test('the restart of an unpromoted instance leaves the promoted one alone', async () => {
  const cluster = await started(
    by(
      'configure primitive db ocf:test:any',
      'configure clone dbs db meta promotable=true notify=true',
      'configure node n1 attributes master-db=10',
    ),
  );
  const before = stateOf(cluster);
  expect(await cluster.tool('crm_resource --restart -r dbs -N n2')).toBeUndefined();
  expect(cluster.actions.filter((action) => !action.startsWith('notify'))).toEqual(['stop db on n2', 'start db on n2']);
  expect(stateOf(cluster).configuration).toBe(before.configuration);
});

test('a restart continues after its client has stopped waiting', async () => {
  const cluster = await started();
  const before = stateOf(cluster);
  cluster.nodes.agentMs = 15_000;
  expect(await cluster.tool('crm_resource --restart -r web --timeout 100ms')).toContain('x 124');
  cluster.nodes.run(60_000);
  expect(stateOf(cluster)).toEqual({ ...before, actions: ['start web on n1', 'stop web on n1'] });
});

test('a dry run of a restart gives its reason, and changes nothing', async () => {
  const cluster = await started();
  const before = stateOf(cluster);
  expect(await cluster.shell('--dry-run resource restart web')).toBeUndefined();
  expect(cluster.output.out).toContain('restart web on n1, because a restart was requested');
  expect(stateOf(cluster)).toEqual(before);
});

test('a restart that cannot stop its resource fails, and leaves nothing behind', async () => {
  const cluster = await started(by('resource unmanage web'));
  const before = stateOf(cluster);
  expect(await cluster.shell('resource restart web')).toContain('web was not stopped on n1');
  expect(await cluster.tool('crm_resource --restart -r web')).toContain('web is still running on n1');
  expect(stateOf(cluster)).toEqual(before);
});

test('a restart starts its resource without waiting for an unrelated operation', async () => {
  const cluster = await started();
  const { runAgent } = cluster.nodes;
  cluster.nodes.runAgent = (node, action, resource) =>
    resource === 'pinned' && action === 'stop' ? undefined : runAgent(node, action, resource);
  await cluster.console({ lines: ['resource stop pinned'] });
  await cluster.console({ lines: ['resource restart web'] });
  cluster.nodes.run(2000);
  expect(cluster.actions).toEqual(['stop web on n1', 'start web on n1']);
});

test('a ticket cannot get more attributes than the limit allows', async () => {
  const cluster = await started();
  const many = Array.from({ length: ticketAttributesMax + 1 }, (_, index) => `-S a${index} -v 1`).join(' ');
  expect(await cluster.tool(`crm_ticket -t gold ${many}`)).toContain('at most 32 attributes');
});

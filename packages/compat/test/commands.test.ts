import { describe, expect, test } from 'vitest';
import type { CommandOutput } from '../src/call/command-context.ts';
import { runAgentCommand } from '../src/run.ts';
import { VirtualContext } from './virtual-context.ts';

const words = (line: string): readonly string[] => line.split(' ').filter((word) => word !== '');

/** Runs a command line as the agent of `instance` would. */
const run = (context: VirtualContext, line: string, instance = ''): Promise<CommandOutput> => {
  const [program = '', ...argv] = words(line);
  return runAgentCommand({ program, instance, argv }, context);
};

const out = async (context: VirtualContext, line: string, instance = ''): Promise<readonly string[]> =>
  (await run(context, line, instance)).out;

describe('promotion scores', () => {
  test('are stored as master-RESOURCE on the local node, without the instance number', async () => {
    const context = new VirtualContext();
    await run(context, 'crm_attribute --promotion -v 10', 'db:1');
    expect(context.requests).toEqual([{ type: 'setAttributes', node: 'alpha', values: { 'master-db': '10' } }]);
    expect(await out(context, 'crm_attribute -p db -G -Q')).toEqual(['10']);
    expect(await out(context, 'crm_master -l reboot -G --quiet', 'db:0')).toEqual(['10']);
  });

  test('are the same through crm_master, for any node', async () => {
    const context = new VirtualContext();
    await run(context, 'crm_master -N beta -l reboot -v 7', 'db');
    expect(await out(context, 'crm_attribute -N beta --promotion=db -G')).toEqual([
      'scope=status  name=master-db value=7',
    ]);
    await run(context, 'crm_master -N beta -l reboot -D', 'db');
    expect((await run(context, 'crm_master -N beta -l reboot -G --quiet', 'db')).code).toBe(105);
  });

  test('are permanent by default with crm_master', async () => {
    const context = new VirtualContext();
    await run(context, 'crm_master -v 7', 'db');
    expect(await out(context, 'crm_attribute -N alpha -l forever -n master-db -G -q')).toEqual(['7']);
    expect((await run(context, 'crm_attribute -p -G', 'db')).code).toBe(105);
  });

  test('cause no request if they are unchanged', async () => {
    const context = new VirtualContext();
    await run(context, 'crm_attribute --promotion -v 10', 'db');
    await run(context, 'crm_attribute --promotion -v 10', 'db');
    expect(context.requests).toHaveLength(1);
  });
});

describe('node attributes', () => {
  test('are transient or permanent, depending on --lifetime', async () => {
    const context = new VirtualContext();
    await run(context, 'crm_attribute -N beta -l reboot --name state --update LATEST');
    await run(context, 'crm_attribute -N beta -l forever -n state -v STREAMING');
    expect(await out(context, 'crm_attribute -N beta -l reboot -n state -G')).toEqual([
      'scope=status  name=state value=LATEST',
    ]);
    expect(await out(context, 'crm_attribute -N beta -l forever -n state -q')).toEqual(['STREAMING']);
    expect(context.cib.configuration.nodes[1]?.attributes[0]?.pairs).toMatchObject([
      { name: 'state', value: 'STREAMING' },
    ]);
  });

  test('can be set without an error for a node that has just left, because agents retry indefinitely', async () => {
    const context = new VirtualContext();
    context.request = () => Promise.resolve({ ok: false, code: 'notFound', message: 'it is not a member now' });
    expect((await run(context, 'crm_attribute -N beta -l reboot -n pgsql-status -v DISCONNECT')).code).toBe(0);
    expect((await run(context, 'attrd_updater -p -N beta -n lsn -U 5')).code).toBe(0);
    expect((await run(context, 'crm_attribute -N nobody -l reboot -n pgsql-status -v DISCONNECT')).code).toBe(105);
  });

  test('can be empty, and exit with 105 if they are not set', async () => {
    const context = new VirtualContext();
    await run(context, 'crm_attribute -l reboot --name x --update=');
    expect(await run(context, 'crm_attribute -l reboot --name x -G -q')).toMatchObject({
      code: 0,
      out: [''],
      errors: [],
    });
    expect(await run(context, 'crm_attribute -l reboot --name y -G -q')).toEqual({ code: 105, out: [], errors: [] });
    expect(await out(context, 'crm_attribute -l reboot --name y -G -q -d none')).toEqual(['none']);
  });

  test('are cluster options if no node is given, in the named set', async () => {
    const context = new VirtualContext();
    await run(context, 'crm_attribute --type crm_config --name db_REPL_INFO -s redis_replication -v beta');
    expect(context.cib.configuration.options).toMatchObject([
      { id: 'redis_replication', pairs: [{ name: 'db_REPL_INFO', value: 'beta' }] },
    ]);
    expect(
      await out(context, 'crm_attribute --type crm_config --name db_REPL_INFO -s redis_replication --query -q'),
    ).toEqual(['beta']);
    expect((await run(context, 'crm_attribute -t crm_config -n db_REPL_INFO -s other -G -q')).code).toBe(105);
  });

  test('can be utilization attributes', async () => {
    const context = new VirtualContext();
    await run(context, 'crm_attribute -N alpha -n memory -v 512 -z');
    expect(context.cib.configuration.nodes[0]?.utilization[0]?.pairs).toMatchObject([{ name: 'memory', value: '512' }]);
  });
});

describe('cluster-wide options', () => {
  test('are written to and read from the named section', async () => {
    const context = new VirtualContext();
    expect(await run(context, 'crm_attribute -t rsc_defaults -n resource-stickiness -v 100')).toMatchObject({
      code: 0,
    });
    await run(context, 'crm_attribute --type op_defaults --name timeout --update 60s');
    await run(context, 'crm_attribute -n batch-limit -v 5');
    const { resourceDefaults, operationDefaults, options } = context.cib.configuration;
    expect(resourceDefaults).toMatchObject([
      { id: 'rsc_defaults-options', pairs: [{ name: 'resource-stickiness', value: '100' }] },
    ]);
    expect(operationDefaults).toMatchObject([
      { id: 'op_defaults-options', pairs: [{ name: 'timeout', value: '60s' }] },
    ]);
    expect(options).toMatchObject([{ pairs: [{ name: 'batch-limit', value: '5' }] }]);
    expect(await out(context, 'crm_attribute -t op_defaults -n timeout -G')).toEqual([
      'scope=op_defaults  name=timeout value=60s',
    ]);
    expect((await run(context, 'crm_attribute -t crm_config -n timeout -G')).code).toBe(105);
    await run(context, 'crm_attribute -t rsc_defaults -n resource-stickiness -D');
    expect((await run(context, 'crm_attribute -t rsc_defaults -n resource-stickiness -G -q')).code).toBe(105);
  });

  test('are changed in a set with a rule if they exist there, and are never added to one', async () => {
    const context = new VirtualContext();
    const night = { id: 'night', rule: { expressions: [] }, pairs: [{ name: 'resource-stickiness', value: '0' }] };
    context.cib = { ...context.cib, configuration: { ...context.cib.configuration, resourceDefaults: [night] } };
    await run(context, 'crm_attribute -t rsc_defaults -n priority -v 1');
    expect(context.cib.configuration.resourceDefaults).toMatchObject([night, { id: 'rsc_defaults-options' }]);
    const { errors } = await run(context, 'crm_attribute -t rsc_defaults -n resource-stickiness -v 100');
    expect(errors).toEqual([expect.stringContaining('in the set night, which applies only while its rule')]);
    expect(context.cib.configuration.resourceDefaults[0]?.pairs).toMatchObject([{ value: '100' }]);
  });

  test('are refused for an unknown section', async () => {
    const context = new VirtualContext();
    const answer = await run(context, 'crm_attribute -t rsc_default -n resource-stickiness -v 100');
    expect(answer).toMatchObject({ code: 64, errors: [expect.stringContaining('rsc_defaults, op_defaults')] });
    expect(context.requests).toEqual([]);
  });
});

describe('attrd_updater', () => {
  test('updates immediately, or after the delay', async () => {
    const context = new VirtualContext();
    await run(context, 'attrd_updater -n pingd -v 100 -d 5s');
    expect(context.requests).toEqual([
      { type: 'setAttributes', node: 'alpha', values: { pingd: '100' }, dampenMs: 5000 },
    ]);
    await run(context, 'attrd_updater -p -n db-gtid -U 0-1-5');
    expect(context.requests.at(-1)).toMatchObject({ isPrivate: true });
    expect(await out(context, 'attrd_updater -p -N alpha -n db-gtid -Q')).toEqual([
      'name="db-gtid" host="alpha" value="0-1-5"',
    ]);
  });

  test('sends the published value again only if another one is pending', async () => {
    const pending = new Map<string, string>();
    const context = Object.assign(new VirtualContext(), { pendingAttributes: () => pending });
    await run(context, 'attrd_updater -n pingd -v 1');
    await run(context, 'attrd_updater -n pingd -v 1 -d 5s');
    expect(context.requests).toHaveLength(1);
    pending.set('pingd', '0');
    await run(context, 'attrd_updater -n pingd -v 1 -d 5s');
    expect(context.requests[1]).toMatchObject({ values: { pingd: '1' }, dampenMs: 5000 });
  });

  test('runs the last command on the line, and queries by default', async () => {
    const context = new VirtualContext();
    // This is how fence_compute calls it.
    expect(await out(context, 'attrd_updater -p -n evacuate -Q -N beta -U yes')).toEqual([]);
    expect(await out(context, 'attrd_updater -p -n evacuate -N beta')).toEqual([
      'name="evacuate" host="beta" value="yes"',
    ]);
  });

  test('increments values, and queries all nodes', async () => {
    const context = new VirtualContext();
    await run(context, 'attrd_updater -n c -U value++');
    await run(context, 'attrd_updater -n c -U value+=5 -N alpha');
    await run(context, 'attrd_updater -n c -U 1 -N beta');
    expect(await out(context, 'attrd_updater -n c -Q -A')).toEqual([
      'name="c" host="alpha" value="6"',
      'name="c" host="beta" value="1"',
    ]);
    expect((await run(context, 'attrd_updater -n none -Q')).code).toBe(105);
    await run(context, 'attrd_updater -n c -D');
    expect((await run(context, 'attrd_updater -n c -Q')).code).toBe(105);
  });
});

test('a change that conflicts with that of another agent is retried', async () => {
  const context = new VirtualContext();
  const request = context.request;
  context.request = async (asked) => {
    context.request = request;
    // Both agents find no option set, and each creates one.
    await run(context, 'crm_attribute --type crm_config --name db_REPL_INFO -s replication -v beta');
    return request(asked);
  };
  expect(
    await run(context, 'crm_attribute --type crm_config --name kv_REPL_INFO -s replication -v alpha'),
  ).toMatchObject({
    code: 0,
  });
  expect(await out(context, 'crm_attribute -t crm_config -n db_REPL_INFO -s replication -G -q')).toEqual(['beta']);
  expect(await out(context, 'crm_attribute -t crm_config -n kv_REPL_INFO -s replication -G -q')).toEqual(['alpha']);
});

test('crm_simulate tells booth whether a site can run the resources that depend on a ticket', async () => {
  const context = new VirtualContext();
  const { configuration } = context.cib;
  const constraint = { kind: 'ticket', id: 'web-in-T', ticket: 'T', resource: 'web' } as const;
  const options = [{ id: 'o', pairs: [{ id: 'o-f', name: 'fencing-enabled', value: 'false' }] }];
  context.cib = { ...context.cib, configuration: { ...configuration, options, constraints: [constraint] } };
  const asked = 'crm_simulate -O booth-check.x --ticket-grant T --simulate --live-check';
  // The pattern of booth's service-runnable.
  const runs = /^\s+web\s+\(.*\):\s+Started ([^\s]+) *$/;
  const told = await out(context, asked);
  expect(told.slice(told.indexOf('Revised cluster status:')).some((line) => runs.test(line))).toBe(true);
  const without = await out(context, asked.replace('grant', 'revoke'));
  expect(without.some((line) => runs.test(line))).toBe(false);
  expect(context.requests).toEqual([]);
});

describe('crm_node', () => {
  test.for([
    ['-n', 'alpha'],
    ['-i', '1'],
    ['-p', 'alpha beta'],
    ['-q', '1'],
    ['-N 2', 'beta'],
    ['-l -p', 'alpha beta'],
    ['-p -q', '1'],
  ] as const)('%s is %s', async ([options, answer]) => {
    expect(await out(new VirtualContext(), `crm_node ${options}`)).toEqual([answer]);
  });

  test('has a numeric id for every node, even if the CIB has only names', async () => {
    const context = new VirtualContext();
    const nodes = context.cib.configuration.nodes.map((node) => ({ ...node, id: node.name }));
    context.cib = { ...context.cib, configuration: { ...context.cib.configuration, nodes } };
    const [id = ''] = await out(context, 'crm_node -i');
    expect(id).toMatch(/^\d+$/);
    expect(await out(context, `crm_node -N ${id}`)).toEqual(['alpha']);
    expect(await out(context, 'crm_node -l')).toContain(`${id} alpha member`);
  });

  test('lists ids, names and states', async () => {
    expect(await out(new VirtualContext(), 'crm_node -l')).toEqual(['1 alpha member', '2 beta member']);
  });
});

describe('cibadmin', () => {
  test('prints the whole CIB, or the elements that an XPath selects', async () => {
    const context = new VirtualContext();
    await run(context, 'crm_attribute -N beta -l reboot -n cookie -v rabbit@beta');
    expect((await out(context, 'cibadmin -Q'))[0]).toMatch(/^<cib /);
    const found = await runAgentCommand(
      {
        program: 'cibadmin',
        instance: '',
        argv: ['-Q', '--xpath', "//node_state[@crmd='online']//nvpair[@name='cookie']"],
      },
      context,
    );
    expect(found.out.join('')).toMatch(/<nvpair .*name="cookie" value="rabbit@beta"/);
    expect(await out(context, "cibadmin -Q --no-children -A //primitive[@id='web']")).toEqual([
      '<primitive id="web" class="ocf" provider="systole" type="dummy"/>',
    ]);
    expect((await run(context, "cibadmin -Q --xpath //nvpair[@name='nothing']")).code).toBe(105);
    expect((await run(context, 'cibadmin -Q --xpath //nvpair[position(]')).code).toBe(64);
  });

  test('refuses --replace without XML', async () => {
    expect((await run(new VirtualContext(), 'cibadmin --replace')).code).toBe(64);
  });
});

describe('crm_resource', () => {
  test('reads and sets parameters, meta attributes and utilization', async () => {
    const context = new VirtualContext();
    expect(await out(context, 'crm_resource -r web -g delay')).toEqual(['5']);
    await run(context, 'crm_resource -r web -z -p cpu -v 2');
    expect(await out(context, 'crm_resource -Q -r web -z -g cpu')).toEqual(['2']);
    await run(context, 'crm_resource -r web --utilization --delete-parameter=cpu');
    expect(await run(context, 'crm_resource -Q -r web -z -g cpu')).toMatchObject({ code: 0, out: [] });
    expect((await run(context, 'crm_resource -r nothing -g delay')).code).toBe(105);
  });

  test('reads meta attributes that are inherited from a clone or the defaults', async () => {
    const context = new VirtualContext();
    const { configuration } = context.cib;
    const [web] = configuration.resources;
    if (web?.kind !== 'primitive') throw new Error('web is a primitive');
    const meta = [{ id: 'm', pairs: [{ name: 'notify', value: 'true' }] }];
    const resourceDefaults = [{ id: 'd', pairs: [{ name: 'priority', value: '7' }] }];
    const resources = [{ kind: 'clone', id: 'webs', member: web, meta, parameters: [] }] as const;
    context.cib = { ...context.cib, configuration: { ...configuration, resources, resourceDefaults } };
    expect(await out(context, 'crm_resource --resource web:5 --meta --get-parameter notify', 'web:5')).toEqual([
      'true',
    ]);
    expect(await out(context, 'crm_resource -r web -m -g priority')).toEqual(['7']);
    expect(await out(context, 'crm_resource -r webs -m -g notify')).toEqual(['true']);
  });

  test('lists operations with `pending` or `complete` as the last word', async () => {
    const context = new VirtualContext();
    const agent = { class: 'ocf', provider: 'heartbeat', type: 'redis' };
    const record = { operation: 'start', intervalMs: 0, transitionKey: '', transitionMagic: '', parameterDigest: '' };
    const operations = [
      { ...record, id: 'db_last_0', key: 'db_start_0', callId: -1, exitCode: 193, status: -1 },
      { ...record, id: 'db_monitor_10000', callId: 5, exitCode: 0, status: 0 },
    ];
    const nodes = context.cib.status.nodes.map((node) => ({ ...node, history: [{ id: 'db', agent, operations }] }));
    context.cib = { ...context.cib, status: { ...context.cib.status, nodes } };
    expect(await out(context, 'crm_resource --list-all-operations -N beta')).toEqual([
      'db\t(ocf:heartbeat:redis):\t Starting: db_monitor_10000 (node=beta, call=5, rc=0): complete',
      'db\t(ocf:heartbeat:redis):\t Starting: db_start_0 (node=beta, call=-1, rc=193): pending',
    ]);
  });

  test('bans a resource from a node, and clears the ban', async () => {
    const context = new VirtualContext();
    await run(context, 'crm_resource --ban -r web -N beta -Q');
    expect(context.cib.configuration.constraints).toMatchObject([
      { id: 'cli-ban-web-on-beta', node: 'beta', resource: 'web' },
    ]);
    await run(context, 'crm_resource -U -r web');
    expect(context.cib.configuration.constraints).toEqual([]);
  });

  test('moves a resource to a node or away from its node, optionally only in the promoted role', async () => {
    const context = new VirtualContext();
    await run(context, 'crm_resource --ban -r web -N beta');
    await run(context, 'crm_resource --move -r web -N beta');
    await run(context, 'crm_resource -M --promoted -r db');
    await run(context, 'crm_resource -B --promoted -r db:0 -N alpha', 'db:0');
    expect(context.cib.configuration.constraints).toMatchObject([
      { id: 'cli-prefer-web', node: 'beta', resource: 'web', score: 1_000_000 },
      { id: 'cli-ban-db-on-beta', node: 'beta', resource: 'db', score: -1_000_000, role: 'Promoted' },
      { id: 'cli-ban-db-on-alpha', node: 'alpha', resource: 'db', role: 'Promoted' },
    ]);
    expect((await run(context, 'crm_resource -M -r web')).code).toBe(64);
  });

  test('locates a resource', async () => {
    const context = new VirtualContext();
    expect((await run(context, 'crm_resource -W -r nothing')).code).toBe(105);
    expect(await out(context, 'crm_resource -W -r db')).toEqual(['resource db is running on: beta Promoted']);
    expect(await run(context, 'crm_resource --locate --resource web')).toMatchObject({
      code: 0,
      out: [],
      errors: ['resource web is NOT running'],
    });
  });
});

describe('other tools', () => {
  test('crm_standby reports off by default', async () => {
    const context = new VirtualContext();
    expect(await out(context, 'crm_standby -G -Q')).toEqual(['off']);
    await run(context, 'crm_standby -v on -N beta');
    expect(await out(context, 'crm_standby -N beta -G -Q')).toEqual(['on']);
  });

  test('crm_failcount sums the counts of all operations', async () => {
    const context = new VirtualContext();
    await run(context, 'attrd_updater -n fail-count-web#monitor_10000 -U 2');
    await run(context, 'attrd_updater -n fail-count-web#start_0 -U INFINITY');
    expect(await out(context, 'crm_failcount -r web -G -Q')).toEqual(['INFINITY']);
    expect(await out(context, 'crm_failcount -r web -n monitor -I 10s -G')).toEqual([
      'scope=status  name=fail-count-web#monitor_10000 value=2',
    ]);
    for (const options of ['-D', '-v 0']) {
      await run(context, `crm_failcount -r web ${options}`);
      expect(context.requests.at(-1)).toEqual({ type: 'cleanUp', resource: 'web', node: 'alpha', isWhole: false });
    }
    expect((await run(context, 'crm_failcount -r web -v 5')).code).toBe(64);
  });

  test('crm_ticket, crm_error, stonith_admin and unknown programs', async () => {
    const context = new VirtualContext();
    expect(await out(context, 'crm_ticket -t gold -G granted')).toEqual(['true']);
    expect(await out(context, 'crm_error -X 105')).toEqual(['No such object']);
    await run(context, 'stonith_admin --reboot=beta --tag controld');
    expect(context.requests).toEqual([{ type: 'fence', target: 'beta', action: 'reboot', user: 'unknown' }]);
    expect((await run(context, 'crm_nothing')).code).toBe(3);
    expect((await run(context, 'crm_attribute --no-such-option')).code).toBe(64);
  });
});

test('a move or ban with a lifetime is cleared by --expired after it expires, or by its node', async () => {
  const context = new VirtualContext();
  const ids = (): readonly string[] => context.cib.configuration.constraints.map(({ id }) => id);
  expect((await run(context, 'crm_resource -r web --ban -N beta --lifetime soon')).code).toBe(64);
  await run(context, 'crm_resource -r web --ban -N beta --lifetime PT0S');
  await run(context, 'crm_resource -r web --move -N alpha --lifetime PT1H');
  expect(ids()).toEqual(['cli-ban-web-on-beta', 'cli-prefer-web']);
  await run(context, 'crm_resource --clear --expired');
  expect(ids()).toEqual(['cli-prefer-web']);
  await run(context, 'crm_resource -r web --clear -N beta');
  expect(ids()).toEqual(['cli-prefer-web']);
  await run(context, 'crm_resource -r web --clear -N alpha');
  expect(ids()).toEqual([]);
});

test('dlm_tool lists only local lockspaces, so that lvmlockd can stop while other nodes keep theirs', async () => {
  const context = new VirtualContext();
  const status = context.status();
  const lockspaces = [
    { name: 'data', members: ['alpha', 'beta'] },
    { name: 'lvm_global', members: ['beta'] },
  ];
  context.status = () => ({ ...status, lockspaces });
  expect((await out(context, 'dlm_tool ls')).filter((line) => line.startsWith('name'))).toEqual(['name          data']);
  expect(await out(context, 'dlm_tool ls lvm_global')).toEqual([]);
});

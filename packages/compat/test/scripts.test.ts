/** The commands that scripts, playbooks and monitoring use, in addition to those of agents. */
import { beforeEach, describe, expect, test } from 'vitest';
import type { CommandOutput } from '../src/call/command-context.ts';
import { runAgentCommand } from '../src/run.ts';
import { VirtualContext } from './virtual-context.ts';

let context: VirtualContext;
beforeEach(() => {
  context = new VirtualContext();
});

const run = (line: string): Promise<CommandOutput> => {
  const [program = '', ...argv] = line.split(' ');
  return runAgentCommand({ program, instance: '', argv }, context);
};
const out = async (line: string): Promise<string> => (await run(line)).out.join('\n');

test.for(['cibadmin', 'crm_resource', 'crm_attribute', 'crm_node', 'crmadmin', 'stonith_admin', 'attrd_updater'])(
  '%s prints a version, which scripts use to detect features',
  async (program) => {
    expect(await out(`${program} --version`)).toBe('Pacemaker 2.1.5');
  },
);

test('--help lists the options, which tools use to detect features', async () => {
  expect(await out('stonith_admin --help-all')).toContain('-H, --history VALUE');
  expect(await out('cibadmin -?')).not.toContain('--cib-text');
});

describe('crm_resource', () => {
  test('lists resources with their states, as text and as XML', async () => {
    expect(await out('crm_resource -L')).toContain('  * Clone Set: dbs [db] (promotable):\n    * Promoted: [ beta ]');
    expect(await out('crm_resource --list --output-as=xml')).toMatch(
      /<resources>[^]*<clone id="dbs" .*<\/resources>/su,
    );
    expect(await out('crm_resource -W -r db --output-as=xml')).toContain('<node state="promoted">beta</node>');
  });

  test('shows the definition and the constraints of a resource', async () => {
    expect(await out('crm_resource -q -r dbs')).toMatch(/Resource XML:\n<clone id="dbs">/u);
    await run('crm_resource --ban -r web -N beta');
    expect(await out('crm_resource -a -r web')).toBe(
      'Locations:\n  * Node beta (score=-INFINITY, id=cli-ban-web-on-beta, rsc=web)',
    );
    expect(await run('crm_resource -q -r nobody')).toMatchObject({ code: 105 });
  });

  test('explains why a resource is not running', async () => {
    await run('crm_resource -m -p target-role -v Stopped -r web');
    expect(await out('crm_resource -Y -r web')).toMatch(/^Resource web is not running\n.*stopped/iu);
    expect(await out('crm_resource --why -r db -N beta')).toBe('Resource db is running on host beta');
  });

  test('sets meta attributes of groups and clones', async () => {
    expect(await run('crm_resource -m -p target-role -v Stopped -r dbs')).toMatchObject({ code: 0 });
    expect(await out('crm_resource -m -g target-role -r dbs')).toBe('Stopped');
    expect(await run('crm_resource -z -p cpu -v 2 -r dbs')).toMatchObject({ code: 78 });
  });

  test('waits until the cluster is idle or the timeout expires', async () => {
    expect(await run('crm_resource --wait')).toMatchObject({ code: 0 });
    const asked: number[] = [];
    context.untilIdle = (timeoutMs) => {
      asked.push(timeoutMs);
      return Promise.resolve(false);
    };
    expect(await run('crm_resource --wait -T 5')).toMatchObject({ code: 124 });
    expect(asked).toEqual([5000]);
    expect(await run('crm_resource --wait -T soon')).toMatchObject({ code: 64 });
  });

  test('refuses to clean up an unknown resource', async () => {
    expect(await run('crm_resource -C -r nobody')).toMatchObject({ code: 105 });
    await run('crm_resource -C -r web -n monitor -I 10s');
    expect(context.requests.at(-1)).toEqual({
      type: 'cleanUp',
      isWhole: false,
      resource: 'web',
      operation: 'monitor',
      intervalMs: 10_000,
    });
  });
});

test('crmadmin --quiet prints only the state, which exporters compare with S_IDLE', async () => {
  expect(await out('crmadmin -qS beta')).toBe('S_IDLE');
  expect(await out('crmadmin -qS alpha')).toBe('S_NOT_DC');
  const status = context.status();
  context.status = () => ({ ...status, transition: { state: 'busy', controller: 'following' } });
  expect(await out('crmadmin -S beta')).toBe('Controller on beta in state S_TRANSITION_ENGINE: ok');
  expect(await out('crmadmin -qP')).toBe('running');
  expect(await out('crmadmin -BN')).toBe('export alpha=1\nexport beta=2');
});

test('stonith_admin --tolerance skips a node that was just fenced', async () => {
  const row = { id: '1', devices: [], originator: 'alpha', client: 'te', reason: '', startedAt: 0 };
  const status = context.status();
  const ended = (msAgo: number): void => {
    const fencing = [{ ...row, target: 'beta', action: 'reboot', state: 'ok', endedAt: context.wall - msAgo }];
    context.status = () => ({ ...status, fencing });
  };
  ended(2000);
  expect(await run('stonith_admin --tolerance 5s --reboot beta')).toMatchObject({ code: 0 });
  expect(context.requests).toEqual([]);
  ended(6000);
  await run('stonith_admin --tolerance 5s --reboot beta');
  expect(context.requests).toMatchObject([{ type: 'fence', target: 'beta' }]);
  ended(2000);
  await run('stonith_admin --reboot beta');
  expect(context.requests).toHaveLength(2);
});

test.for([
  ['--timeout 300', { timeoutMs: 300_000 }],
  ['-t 0', {}],
  ['-t soon', {}],
] as const)('stonith_admin fences with %s', async ([option, limit]) => {
  await run(`stonith_admin --fence beta ${option}`);
  expect(context.requests).toEqual([{ type: 'fence', target: 'beta', action: 'off', user: 'unknown', ...limit }]);
});

test('stonith_admin confirms, cleans its history and lists devices', async () => {
  await run('stonith_admin -C beta');
  await run('stonith_admin --cleanup --history *');
  expect(context.requests).toEqual([
    { type: 'confirmDown', target: 'beta', user: 'unknown' },
    { type: 'cleanFencingHistory' },
  ]);
  expect(await run('stonith_admin -L')).toMatchObject({ code: 0, out: ['0 fence devices found'] });
});

test('cibadmin computes digests, prints an empty CIB, and requires --force to upgrade', async () => {
  const digest = (xml: string): Promise<CommandOutput> =>
    runAgentCommand({ program: 'cibadmin', instance: '', argv: ['-5', '-X', xml] }, context);
  const [a, b] = [await digest('<a> <b/> </a>'), await digest('<a><b/></a>')];
  expect(a.out).toEqual(b.out);
  expect(a.out[0]).toMatch(/^[0-9a-f]{32}$/u);
  expect(await out('cibadmin -a')).toMatch(/^<cib /u);
  expect(await run('cibadmin -u')).toMatchObject({ code: 107 });
  expect(await run('cibadmin -u -f')).toMatchObject({ code: 0 });
});

test('cibadmin prints element paths, accepts --bump, and requires --force to erase', async () => {
  expect(await out('cibadmin -Q --node-path --xpath //primitive[@id="db"]')).toBe(
    "/cib/configuration/resources/clone[@id='dbs']/primitive[@id='db']",
  );
  expect(await run('cibadmin -Q -e --xpath //nothing')).toMatchObject({ code: 105 });
  expect(await run('cibadmin --bump')).toEqual({ code: 0, out: [], errors: [] });
  expect(await run('cibadmin --erase')).toMatchObject({ code: 107 });
  expect(context.cib.configuration.resources).not.toEqual([]);
  expect(await run('cibadmin --erase --force')).toMatchObject({ code: 0 });
  expect(context.cib.configuration.resources).toEqual([]);
});

test('crm_resource --digests shows the parameter digests', async () => {
  await run('crm_resource -r web -p password -v secret');
  await run('crm_resource -r web -p ip -v 10.0.0.9');
  const lines = (await out('crm_resource --digests -r web -N beta')).split('\n');
  expect(lines).toHaveLength(2);
  expect(lines[0]).toMatch(/^[0-9a-f]{32} \(all parameters\)$/u);
  expect(await out('crm_resource --digests -r web -N beta ip=10.0.0.9')).toBe(lines.join('\n'));
  expect(await out('crm_resource --digests -r web -N beta ip=10.0.0.8')).not.toContain(lines[0]?.slice(0, 32));
  expect(await out('crm_resource --digests -r web -N beta --output-as=xml')).toMatch(
    /<digests resource="web" node="beta" task="start" interval="0ms">\s+<digest type="all" hash="\w+">\s+<parameters .*ip="10.0.0.9"/u,
  );
  expect(await run('crm_resource --digests -r web')).toMatchObject({ code: 64 });
  expect(await run('crm_resource --digests -r web -N beta ip')).toMatchObject({ code: 64 });
  expect(await run('crm_resource --digests -r nobody -N beta')).toMatchObject({ code: 105 });
});

test('the daemon metadata lists the options and parameters for pcs', async () => {
  const options = await out('pacemaker-schedulerd metadata');
  expect(options).toContain('<parameter name="stonith-enabled">');
  expect(options).toMatch(
    /name="no-quorum-policy">[^]*?<content type="select" default="stop">\s+<option value="stop"\/>/u,
  );
  expect(await out('pacemaker-based metadata')).toContain('<parameter name="enable-acl">');
  expect(await out('pacemaker-fenced metadata')).toContain('<parameter name="pcmk_host_list">');
  expect(await run('pacemaker-controld')).toMatchObject({ code: 64 });
});

test("Pacemaker 3's --list-options has the attributes that its schema requires", async () => {
  expect(await out('crm_attribute --help-all')).toContain('--list-options');
  expect(await out('crm_attribute --list-options cluster --output-as xml')).toMatch(
    /<resource-agent name="cluster-options"[^]*<parameter name="maintenance-mode" advanced="0" generated="0">/u,
  );
  expect(await out('crm_resource --list-options primitive')).toContain('* target-role: ');
  expect(await out('crm_resource --list-options=fencing --output-as=xml')).toContain('name="pcmk_host_list"');
  expect(await run('crm_attribute --list-options primitive')).toMatchObject({ code: 64 });
});

test('crm_attribute reports the cluster name, and supports XML output', async () => {
  expect(await out('crm_attribute -G -n cluster-name -q')).toBe('test');
  expect(await out('crm_attribute -G -n cluster-name --output-as=xml')).toContain(
    '<attribute name="cluster-name" value="test" scope="crm_config"/>',
  );
});

test('crm_verify reports errors of the policy engine by its exit status', async () => {
  expect(await run('crm_verify -L')).toMatchObject({ code: 78 });
  expect((await run('crm_verify -LV')).errors[0]).toContain('no fence device is configured');
  await run('crm_attribute -n stonith-enabled -v false');
  expect(await run('crm_verify -L')).toEqual({ code: 0, out: [], errors: [] });
  expect(await run('crm_verify -X <cib>')).toMatchObject({ code: 78 });
  expect(await run('crm_verify')).toMatchObject({ code: 64 });
});

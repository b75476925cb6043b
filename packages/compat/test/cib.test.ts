import { importCib } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import type { CommandOutput } from '../src/call/command-context.ts';
import { runAgentCommand } from '../src/run.ts';
import { startingCib } from './differential/cluster.ts';
import { VirtualContext } from './virtual-context.ts';

const run = (context: VirtualContext, program: string, ...argv: readonly string[]): Promise<CommandOutput> =>
  runAgentCommand({ program, instance: '', argv }, context);
const text = ({ out }: CommandOutput): string => out.join('\n');

const constraint = '<rsc_location id="keep-off" rsc="web" node="beta" score="-INFINITY"/>';

describe('cibadmin', () => {
  test('creates and deletes a constraint', async () => {
    const context = new VirtualContext();
    expect(await run(context, 'cibadmin', '-M', '--allow-create', '-o', 'constraints', '-X', constraint)).toMatchObject(
      {
        code: 0,
      },
    );
    expect(context.cib.configuration.constraints).toMatchObject([{ id: 'keep-off', node: 'beta' }]);
    expect(text(await run(context, 'crm_mon', '--as-xml'))).toMatch(/<ban id="keep-off" resource="web" node="beta"/u);
    await run(context, 'cibadmin', '-D', '-X', '<rsc_location rsc="web" id="keep-off"/>');
    expect(context.cib.configuration.constraints).toEqual([]);
  });

  test.for([
    ['<rsc_order id="o" first="web" first-action="promte" then="web"/>', 'first-action="promte" is not one of'],
    ['<rsc_location id="l" rsc="web" node="beta" scor="1"/>', 'did you mean score?'],
  ])('refuses XML that would lose a value: %s', async ([xml = '', message = '']) => {
    const context = new VirtualContext();
    const { code, errors } = await run(context, 'cibadmin', '-C', '-X', xml);
    expect([code, errors.join()]).toEqual([78, expect.stringContaining(message)]);
    expect(context.cib.configuration.constraints).toEqual([]);
  });

  const timed = (expression: string): string =>
    `<rsc_location id="l" rsc="web"><rule id="r" score="5"><date_expression id="e" ${expression}/></rule></rsc_location>`;

  test.for([
    ['start="2020-01-01"', 'is missing the attribute "operation"'],
    ['operation="gt"', 'requires the attribute "start"'],
    ['operation="lt" start="2020-01-01"', 'requires the attribute "end"'],
    ['operation="in_range"', 'requires the attribute "start" or "end"'],
    ['operation="date_spec"', 'requires a <date_spec> element'],
  ])('refuses an incomplete date expression: %s', async ([expression = '', message = '']) => {
    const context = new VirtualContext();
    const { code, errors } = await run(context, 'cibadmin', '-C', '-X', timed(expression));
    expect([code, errors.join()]).toEqual([78, expect.stringContaining(message)]);
    expect(context.cib.configuration.constraints).toEqual([]);
  });

  test('edits a CIB that already has an incomplete date expression', async () => {
    const context = new VirtualContext();
    const imported = importCib(startingCib.replace('<constraints>', `<constraints>${timed('operation="gt"')}`));
    if (!imported.ok) throw new Error(imported.error.message);
    context.cib = imported.value.cib;
    expect(await run(context, 'cibadmin', '-C', '-X', constraint)).toMatchObject({ code: 0 });
  });

  test('exports an operation that has no interval with interval 0', async () => {
    const context = new VirtualContext();
    const xml =
      '<primitive id="n" class="ocf" provider="pacemaker" type="Dummy"><operations><op id="n-op" name="start"/></operations></primitive>';
    expect(await run(context, 'cibadmin', '-C', '-X', xml)).toMatchObject({ code: 0 });
    expect(text(await run(context, 'cibadmin', '-Q', '-A', "//op[@id='n-op']"))).toContain('interval="0"');
  });

  test('refuses an unknown attribute, unless --force drops it', async () => {
    const xml = constraint.replace('/>', ' colour="red"/>');
    const errors = [expect.stringContaining('colour="red"')];
    expect(await run(new VirtualContext(), 'cibadmin', '-C', '-X', xml)).toMatchObject({ code: 78, errors });
    expect(await run(new VirtualContext(), 'cibadmin', '-C', '-X', xml, '--force')).toMatchObject({ code: 0, errors });
  });

  test('refuses to edit the status of a running cluster', async () => {
    const context = new VirtualContext();
    const { status } = context.cib;
    expect(await run(context, 'cibadmin', '-D', '--xpath', '//lrm_resource')).toMatchObject({ code: 3 });
    expect(context.cib.status).toBe(status);
  });

  test('reports each kind of error by its exit status', async () => {
    const context = new VirtualContext();
    await run(context, 'cibadmin', '-C', '-X', constraint);
    expect((await run(context, 'cibadmin', '-C', '-o', 'constraints', '-X', constraint)).code).toBe(108);
    expect((await run(context, 'cibadmin', '-R', '-X', constraint.replace('keep', 'send'))).code).toBe(105);
    expect((await run(context, 'cibadmin', '-C', '-X', '<rsc_location')).code).toBe(78);
    expect((await run(context, 'cibadmin', '-C')).code).toBe(64);
    expect((await run(context, 'cibadmin', '--patch', '-X', '<diff format="1"/>')).code).toBe(65);
    expect((await run(context, 'cibadmin', '--patch', '-X', '<diff format="systole" change="%7B"/>')).code).toBe(65);
  });

  test('applies the patch of an edited copy, and exits with 103 after a concurrent change', async () => {
    const context = new VirtualContext();
    const before = text(await run(context, 'cibadmin', '-Q'));
    expect(before).toMatch(/^<cib [^>]*have-quorum="1"/u);
    const after = (await run(context, 'cibadmin', '--edit-cib-text', before, '-C', '-X', constraint)).files?.cib ?? '';
    expect(context.cib.configuration.constraints).toEqual([]);
    expect(text(await run(context, 'crm_mon', '--as-xml', '--cib-text', after))).toContain('<ban id="keep-off"');
    const difference = await run(context, 'crm_diff', '-u', '-O', before, '-N', after);
    expect(difference.code, 'tools send nothing where it is 0').toBe(1);
    expect(await run(context, 'crm_diff', '-O', before, '-N', before)).toMatchObject({ code: 0 });
    const patch = text(difference);
    expect(await run(context, 'cibadmin', '--patch', '-X', patch)).toMatchObject({ code: 0 });
    expect(context.cib.configuration.constraints).toMatchObject([{ id: 'keep-off' }]);
    expect((await run(context, 'cibadmin', '--patch', '-X', patch)).code).toBe(103);
  });
});

test('cibadmin selects parent elements, and deletes by XPath', async () => {
  const context = new VirtualContext();
  const bare = ['cibadmin', '-Q', '-n', '--xpath'] as const;
  expect(text(await run(context, ...bare, '//clone/primitive[@id="db"]/..'))).toBe('<clone id="dbs"/>');
  expect(text(await run(context, ...bare, '//resources/descendant::primitive[@id="db"]'))).toContain('id="db"');
  expect((await run(context, ...bare, '/[')).code).toBe(64);
  expect(await run(context, 'cibadmin', '-D', '--xpath', '//primitive[@id="web"]')).toMatchObject({ code: 0 });
  expect(context.cib.configuration.resources.map(({ id }) => id)).toEqual(['dbs']);
  expect((await run(context, 'cibadmin', '-D', '--xpath', '//primitive[@id="web"]')).code).toBe(0);
  expect((await run(context, 'cibadmin', '-d', '--xpath', '//clone')).code).toBe(107);
  expect(await run(context, 'cibadmin', '-d', '--force', '--xpath', '//clone')).toMatchObject({ code: 0 });
  expect(context.cib.configuration.resources).toEqual([]);
});

test('cibadmin replaces the whole CIB, unless the copy is outdated', async () => {
  const context = new VirtualContext();
  const before = text(await run(context, 'cibadmin', '-Q'));
  const after = (await run(context, 'cibadmin', '--edit-cib-text', before, '-C', '-X', constraint)).files?.cib ?? '';
  expect(await run(context, 'cibadmin', '--replace', '-X', after)).toMatchObject({ code: 0 });
  expect(context.cib.configuration.constraints).toMatchObject([{ id: 'keep-off' }]);
  expect(await run(context, 'cibadmin', '--replace', '-X', before)).toMatchObject({ code: 103 });
  expect(context.cib.configuration.constraints).toHaveLength(1);
});

test('crmadmin reports the DC and the state of a member', async () => {
  const context = new VirtualContext();
  expect(text(await run(context, 'crmadmin', '-D'))).toBe('Designated Controller is: beta');
  expect(text(await run(context, 'crmadmin', '-t', '200ms', '-S', 'alpha'))).toMatch(/: ok$/u);
  expect((await run(context, 'crmadmin', '-S', 'gamma')).code).toBe(102);
});

test('corosync-cmapctl has the keys that fence_scsi reads', async () => {
  const context = new VirtualContext();
  expect(text(await run(context, 'corosync-cmapctl', 'totem.cluster_name'))).toBe('totem.cluster_name (str) = test');
  expect(`${text(await run(context, 'corosync-cmapctl', 'nodelist'))}\n`).toMatch(/\.2\.name \(str\) = beta\n/u);
});

describe('cibadmin --xpath', () => {
  test('deletes the selected element, not an identical one elsewhere', async () => {
    const context = new VirtualContext();
    for (const id of ['web', 'db']) {
      const xml = `<operations><op id="${id}-op" name="monitor" interval="10s"/></operations>`;
      await run(context, 'cibadmin', '--create', '--xpath', `//primitive[@id='${id}']`, '-X', xml);
    }
    const remove = ['-d', '--force', '--xpath', "//primitive[@type='redis']//operations"];
    expect(await run(context, 'cibadmin', ...remove)).toMatchObject({ code: 0 });
    expect(text(await run(context, 'cibadmin', '-Q')).match(/\w+-op\b/gu)).toEqual(['web-op']);
  });

  test('replaces a clone that is selected by its member', async () => {
    const context = new VirtualContext();
    const around = (id: string): readonly string[] => ['--xpath', `//clone[descendant::primitive[@id='${id}']]`];
    const xml = text(await run(context, 'cibadmin', '-Q', ...around('db'))).replace('id="dbs"', 'id="pair"');
    expect(await run(context, 'cibadmin', '-R', '-X', xml, ...around('web'))).toMatchObject({ code: 105 });
    expect(await run(context, 'cibadmin', '-R', '-X', xml, ...around('db'))).toMatchObject({ code: 0 });
    expect(context.cib.configuration.resources.map(({ id }) => id)).toEqual(['web', 'pair']);
  });
});

test('Puppet sees the cluster as ready, and can increment admin_epoch', async () => {
  const context = new VirtualContext();
  expect(text(await run(context, 'crm_attribute', '-Gq', '-n', 'dc-version'))).toBe('2.1.5-systole');
  expect(await run(context, 'cibadmin', '-M', '-X', '<cib admin_epoch="admin_epoch++"/>')).toMatchObject({ code: 0 });
});

test('CIB_user applies the roles of a user to a file', async () => {
  const acls = `<acls><acl_role id="viewer"><acl_permission id="p" kind="read" reference="web"/></acl_role>
    <acl_target id="ann"><role id="viewer"/></acl_target></acls>`;
  const context = new VirtualContext();
  await run(context, 'cibadmin', '-M', '-o', 'acls', '-X', acls);
  await run(context, 'crm_attribute', '-n', 'enable-acl', '-v', 'true');
  const file = text(await run(context, 'cibadmin', '-Q'));
  const as = (aclUser: string, ...argv: readonly string[]): Promise<CommandOutput> =>
    run(Object.assign(new VirtualContext(), { aclUser }), 'crm_resource', '--edit-cib-text', file, ...argv);
  expect((await as('ann', '-l')).out).toEqual(['web']);
  expect(await as('ann', '-r', 'web', '-p', 'delay', '-v', '1')).toMatchObject({ code: 4 });
  expect(await as('bob', '-l')).toMatchObject({ code: 4 });
  expect((await as('root', '-r', 'web', '-p', 'delay', '-v', '1')).files?.cib).toContain('name="delay" value="1"');
});

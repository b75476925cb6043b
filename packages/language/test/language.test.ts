import { type Configuration, emptyConfiguration, importCib } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { fromConfiguration } from '../src/model/items.ts';
import { printItems } from '../src/print/print.ts';
import { printConfiguration, Session } from '../src/session.ts';
import { configured, filesOf, noFiles, problemsOf } from '../../diagnostics/test/support.ts';

const abc = configured('primitive a Dummy\nprimitive b Dummy\nprimitive c Dummy');

test('a copy of a session is edited independently', () => {
  const session = new Session(configured('primitive a Dummy'), noFiles);
  session.run('primitive b Dummy', '');
  const copy = session.copy();
  copy.run('delete a\nprimitive c Dummy', '');
  expect(session.draft.items.map(({ id }) => id)).toEqual(['a', 'b']);
  expect(copy.draft.items.map(({ id }) => id)).toEqual(['b', 'c']);
  expect(copy.baseItems).toEqual(session.baseItems);
});

describe('an error', () => {
  test.each([
    [
      'a word where another is expected',
      'primitive a Dummy\nlocation l a alpha',
      '2:14 expected a score and a node, as in 100: alpha, or rule, found "alpha"',
    ],
    [
      'the closest match',
      'primitiv a Dummy\nprimitve b Dummy',
      '2:1 unknown command "primitve"; did you mean "primitive"?',
    ],
    ['an ambiguous prefix', 'p a', '1:1 "p" is ambiguous: primitive, property'],
    [
      'the position of an unknown name',
      'primitive web Dummy\nlocation l wbe 10: n1',
      '2:12 l: there is no resource "wbe"; did you mean "web"?',
    ],
    [
      'the end of a statement',
      'primitive a Dummy\nlocation l a 100:',
      '2:18 expected a node, but the statement ends here',
    ],
    [
      'a member of a group that does not exist',
      'group g nosuch',
      '1:9 group g refers to "nosuch", which does not exist',
    ],
    [
      'a role',
      'primitive a Dummy op monitor role=Boss',
      '1:30 "Boss" is not a role; roles are Started, Stopped, Promoted and Unpromoted',
    ],
    [
      'an operation setting',
      'primitive a Dummy op monitor on-fail=explode',
      '1:30 on-fail must be one of ignore, block, stop, demote, restart, standby, fence, restart-container, not "explode"',
    ],
    ['an open bracket', 'primitive a Dummy\ncolocation c inf: a ( a', '2:21 "(" is never closed'],
    [
      'a misspelled section',
      'primitive a Dummy parms x=1',
      '1:19 "parms" is neither NAME=VALUE nor a section; did you mean "params"?',
    ],
    [
      'an invalid interval',
      'primitive a Dummy\nmonitor a ten',
      '2:11 "ten" is not a duration; use a value such as 30s, 5min or 1h',
    ],
    [
      'a fractional score',
      'primitive a Dummy\nlocation l a 1.5: n',
      '2:14 "1.5" is not a score; use an integer, inf or -inf',
    ],
    ['the missing group, not the command', 'primitive a Dummy\nmodgroup g add a', '2:10 there is no group "g"'],
    ['a template that does not exist', 'primitive a @vm', '1:13 a uses the template "vm", which does not exist'],
  ])('names %s', (_, script, message) => {
    expect(problemsOf(script)).toEqual([message]);
  });

  test('is reported together with all other errors in the file', () => {
    const session = new Session(abc, filesOf({ 'x.crm': 'group g\nlocation l a\nprimitive d Dummy' }));
    expect(() => session.run('load update x.crm', 'test.crm')).toThrow(
      expect.objectContaining({ problems: expect.objectContaining({ length: 2 }) as unknown }),
    );
  });

  test('leaves the draft unchanged', () => {
    const session = new Session(abc, noFiles);
    const before = printItems(session.draft.items);
    expect(() => session.run('group g a b nosuch', '')).toThrow();
    expect(() => session.run('modgroup a add b', '')).toThrow();
    expect(() => session.run('delete a nosuch', '')).toThrow();
    expect(printItems(session.draft.items)).toBe(before);
  });
});

describe('a typed statement', () => {
  test('is rejected if its ID exists, with a hint on how to change the item', () => {
    expect(problemsOf('primitive a Dummy', abc)).toEqual(['1:11 the primitive "a" already exists']);
  });

  test('clones of primitives are interleaved by default, and clones of groups are not', () => {
    const text = printConfiguration(
      configured('clone x a\nclone y b meta interleave=false\ngroup g c\nclone z g', abc),
    );
    expect(text).toContain('clone x a \\\n\tmeta interleave=true\n');
    expect(text).toContain('clone y b \\\n\tmeta interleave=false\n');
    expect(text).toContain('clone z g\n');
  });

  test('times without a unit are seconds', () => {
    expect(printConfiguration(configured('primitive x Dummy op monitor interval=10 timeout=20'))).toContain(
      'op monitor interval=10s timeout=20s',
    );
  });

  test('a second property statement adds to the set', () => {
    const text = printConfiguration(configured('property a=1 b=2\nproperty b=3 c=4'));
    expect(text).toBe('property cib-bootstrap-options: \\\n\ta=1 \\\n\tb=3 \\\n\tc=4\n');
  });

  test('the last value of a repeated option wins, in new and existing sets', () => {
    const text = 'property maintenance-mode=true batch-limit=3 maintenance-mode=false';
    const twice = (base?: Configuration) =>
      configured(text, base).options[0]?.pairs.map(({ name, value }) => `${name}=${value}`);
    expect(twice()).toEqual(['maintenance-mode=false', 'batch-limit=3']);
    expect(twice(configured('property maintenance-mode=true'))).toEqual(['maintenance-mode=false', 'batch-limit=3']);
  });

  test('unsupported spellings of options are replaced with the current names', () => {
    expect(configured('property no_quorum_policy=freeze').options[0]?.pairs).toMatchObject([
      { name: 'no-quorum-policy' },
    ]);
  });

  test('monitors without an interval default to 20 s, then 21 s', () => {
    const text = printConfiguration(configured('primitive a Dummy op monitor role=Promoted op monitor timeout=5'));
    expect(text).toContain('op monitor interval=20s role=Promoted');
    expect(text).toMatch(/op monitor .*interval=21s/);
  });

  test('a parameter may use its name as its ID, so that others can refer to it', () => {
    const { resources } = configured('primitive a Dummy params $state=1\nprimitive b Dummy params @state');
    expect(resources).toMatchObject([
      { parameters: [{ pairs: [{ id: 'state', name: 'state', value: '1' }] }] },
      { parameters: [{ pairs: [{ idRef: 'state' }] }] },
    ]);
  });

  test.each([
    ['date spec hours=25', '2:35 hours=25: hours are 0 to 23: the rule would never match'],
    [
      'date spec weekdays=mon',
      '2:35 weekdays=mon is neither a number nor a range, as in 2, 2-4 or 2,4: the rule would never match',
    ],
    [
      'date gt tomorrow',
      '2:33 "tomorrow" is not a valid date; use a value such as 2026-07-01 or 2026-07-01T18:00: the rule would never match',
    ],
  ])('a rule that can never match is rejected: %s', (expression, problem) => {
    expect(problemsOf(`primitive a Dummy\nlocation l a rule -inf: ${expression}`)).toEqual([problem]);
    expect(problemsOf('primitive a Dummy\nlocation l a rule -inf: date spec weekdays=1,3,5 hours=22-6')).toEqual([]);
  });

  test('a rule is not added to an unconditional set', () => {
    expect(problemsOf('property a=1\nproperty cib-bootstrap-options: rule date gt 2030-01-01 b=2')).toEqual([
      '2:10 cib-bootstrap-options already exists; adding a rule would make all of its values conditional',
    ]);
  });

  test('lines copied from a guide may begin with the program name', () => {
    expect(printConfiguration(configured('sudo crm configure primitive a Dummy'))).toBe('primitive a Dummy\n');
  });

  test("a group takes over its members' constraints, and reports that", () => {
    const session = new Session(abc, noFiles);
    session.run('location l a 100: n1\ncolocation c1 inf: a b\ngroup g a b', '');
    expect(printItems(session.draft.items)).toContain('location l g 100: n1');
    expect(session.draft.remarks).toEqual([
      'location l now refers to g instead of a',
      'colocation c1 now refers to g instead of a',
      'colocation c1 is deleted: it has nothing left to constrain',
    ]);
  });
});

describe('deleting', () => {
  const base = configured(
    'group g a b\nlocation l g 100: n1\norder o Mandatory: c g\ntag t g c\ncolocation s inf: a2 ( b2 c2 )',
    configured('primitive a2 Dummy\nprimitive b2 Dummy\nprimitive c2 Dummy', abc),
  );

  test('a group keeps its members; its constraints move to the first', () => {
    const text = printConfiguration(configured('delete g', base));
    expect(text).toContain('location l a 100: n1');
    expect(text).toContain('order o Mandatory: c a');
    expect(text).toContain('tag t c');
  });

  test("a group in a location's resource set replaces it with its members", () => {
    const placed = configured('location l { a b } inf: n1\ngroup g a b\ndelete g', abc);
    expect(printConfiguration(placed)).toContain('location l { a b } inf: n1');
  });

  test('the only member of a group deletes the group', () => {
    expect(printConfiguration(configured('delete b\ndelete a', base))).not.toContain('group');
  });

  test('from a resource set keeps the set unless exactly two sequential resources remain', () => {
    expect(printConfiguration(configured('delete a2', base))).toContain('colocation s inf: ( b2 c2 )');
    expect(printConfiguration(configured('delete b2', base))).toContain('colocation s inf: a2 c2');
  });

  test('a resource and its constraint removes both from a tag that lists them', () => {
    expect(printConfiguration(configured('order o a b\ntag t a o c\ndelete a', abc))).toContain('tag t c\n');
  });

  test('a template that is in use is refused', () => {
    expect(problemsOf('rsc_template t Dummy\nprimitive x @t\ndelete t')).toEqual([
      '3:1 the template t is used by x; delete x first, or delete both together',
    ]);
  });

  test('a role that is assigned to a user is refused, naming the user', () => {
    expect(problemsOf('role r read cib\nacl_target u r\ndelete r')).toEqual([
      '2:14 u has the role "r", which does not exist',
    ]);
  });
});

describe('renaming', () => {
  test('updates all references to the resource', () => {
    const base = configured(
      'primitive f stonith:fence_x\ngroup g a b\norder o Mandatory: c g\ntag t a g\nfencing_topology n1: f\nrole r write ref:a',
      abc,
    );
    const text = printConfiguration(configured('rename a z\nrename g h\nrename f fx', base));
    expect(text).toContain('group h z b');
    expect(text).toContain('order o Mandatory: c h');
    expect(text).toContain('tag t z h');
    expect(text).toContain('n1: fx');
    expect(text).toContain('write ref:z');
  });
});

describe('loading', () => {
  test('update replaces items with the same ID and keeps their nested IDs', () => {
    const base = configured('primitive a Dummy params x=1 y=2 op monitor interval=10s');
    const after = configured(
      'load update f',
      base,
      filesOf({ f: 'primitive a Dummy params x=9 op monitor interval=10s timeout=5s' }),
    );
    const ids = (configuration: typeof base): string =>
      JSON.stringify(configuration.resources).replace(/"value":"\d"/g, '');
    expect(ids(after)).toContain('"id":"a-instance_attributes-x"');
    expect(ids(after)).toContain('"id":"a-monitor-10s"');
    expect(printConfiguration(after)).toBe(
      'primitive a Dummy \\\n\tparams x=9 \\\n\top monitor interval=10s timeout=5s\n',
    );
  });

  test('replace keeps only the nodes', () => {
    const base = configured('node n1 attributes rack=1', abc);
    expect(printConfiguration(configured('load replace f --prune', base, filesOf({ f: 'primitive x Dummy' })))).toBe(
      'node n1 \\\n\tattributes rack=1\nprimitive x Dummy\n',
    );
  });

  test('push removes items that are not in the file', () => {
    const base = configured('property a=1 b=2\ngroup g a b', abc);
    expect(
      printConfiguration(configured('load push --prune f', base, filesOf({ f: 'primitive c Dummy\nproperty a=1' }))),
    ).toBe('primitive c Dummy\nproperty cib-bootstrap-options: \\\n\ta=1\n');
  });

  test('a file may use forward references, but not duplicate definitions', () => {
    const load = (f: string): unknown => configured('load update f', abc, filesOf({ f }));
    expect(() => load('location l g 5: n1\ngroup g a b')).not.toThrow();
    expect(() => load('primitive x Dummy\nprimitive x Dummy')).toThrow('"x" is already defined on line 1');
  });
});

describe('configuration that the language cannot express', () => {
  const xml = `xml '<rsc_location id="l" rsc="a"><rule id="r" score="5" boolean-op="or"><rule id="r1"><expression id="e1" attribute="x" operation="eq" value="1"/></rule><expression id="e2" attribute="y" operation="defined"/></rule></rsc_location>'`;

  test('is printed as an xml statement that round-trips', () => {
    const configuration = configured(xml, abc);
    const text = printConfiguration(configuration);
    expect(text).toContain('xml <rsc_location id="l" rsc="a"');
    expect(configured('load replace f', abc, filesOf({ f: text }))).toEqual(configuration);
  });

  test('includes a node that has the name of a member of such a resource', () => {
    const rule = `<rule id="r" boolean-op="or"><rule id="r1"><expression id="e1" attribute="x" operation="defined"/></rule><expression id="e2" attribute="y" operation="defined"/></rule>`;
    const group = `<group id="g"><meta_attributes id="m">${rule}<nvpair id="p" name="priority" value="1"/></meta_attributes><primitive id="db" class="lsb" type="db"/></group>`;
    const text = printConfiguration(configured(`xml '${group}'\nxml '<node id="1" uname="db" score="5"/>'`));
    expect(text).toContain('xml <group id="g"');
    expect(text).toContain('xml <node id="1" uname="db"');
  });

  test('is rejected if the XML has unknown content', () => {
    expect(problemsOf(`xml '<primitive id="x" class="ocf" type="y" colour="red"/>'`)).toEqual([
      '1:5 <primitive id="x">: attribute colour="red" is not known here',
    ]);
  });
});

describe('printed text round-trips', () => {
  const again = (configuration: Configuration): Configuration =>
    configured('load replace shown', emptyConfiguration, filesOf({ shown: printConfiguration(configuration) }));

  test('multi-line comments', () => {
    const read = importCib(
      '<configuration><!-- one\n  two --><resources><primitive id="a" class="ocf" provider="x" type="y"><!-- it\'s\n three --></primitive></resources></configuration>',
    );
    if (!read.ok) throw new Error(read.error.message);
    const { configuration } = read.value.cib;
    expect(printConfiguration(configuration)).toBe("# one\n# two\n# it's\n# three\nprimitive a ocf:x:y\n");
    expect(again(configuration).resources).toHaveLength(1);
  });

  test('property sets stay separate in any order', () => {
    const configuration = configured('property cib-bootstrap-options: a=1\nproperty other: b=2');
    const turned = { ...configuration, options: configuration.options.toReversed() };
    expect(again(turned).options).toEqual(turned.options);
  });

  test('fencing levels for all nodes, without XML', () => {
    const configuration = configured(
      'node n1\nnode n2\nprimitive s stonith:fence_x\nprimitive t stonith:fence_x\nfencing_topology s t',
    );
    expect(printConfiguration(configuration)).toContain('fencing_topology \\\n\tn1: s t \\\n\tn2: s t\n');
  });

  test('a tag may name a node by its id', () => {
    const configuration = configured(`node 1: n1\nxml '<tag id="t"><obj_ref id="1"/></tag>'`);
    expect(again(configuration).tags).toEqual(configuration.tags);
  });

  test('an agent may be named by its path', () => {
    const configuration = configured('primitive x ocf:heartbeat:/opt/agents/Own');
    expect(printConfiguration(configuration)).toBe('primitive x /opt/agents/Own\n');
    expect(again(configuration)).toEqual(configuration);
  });

  test('explicit IDs are saved, including those of bundle mappings', () => {
    const configuration = configured(
      'bundle b docker image=i network port-mapping id=web port=80\nprimitive p Dummy op monitor interval=5 $id=look op start timeout=9',
    );
    const saved = printItems(fromConfiguration(configuration), undefined, { showsChosenIds: true });
    expect(saved).toContain('port-mapping id=web port=80');
    expect(saved).toContain('op monitor $id=look interval=5s');
    expect(saved).toContain('op start interval=0s');
    expect(printConfiguration(configuration)).not.toContain('id=');
  });
});

describe('references', () => {
  test('$id-ref may name the resource that has the set', () => {
    const configuration = configured('primitive x Dummy meta priority=7\nprimitive y Dummy meta $id-ref=x');
    const [, second] = fromConfiguration(configuration);
    expect(second).toMatchObject({ value: { meta: [{ idRef: 'x-meta_attributes' }] } });
    expect(printConfiguration(configuration)).toContain('meta $id=x-meta_attributes priority=7');
  });
});

describe('a line copied from a guide', () => {
  test.each([
    'crm configure primitive x Dummy',
    'sudo crm configure primitive x Dummy',
    'crm(live)configure# primitive x Dummy',
    'crm(live/n1)configure# primitive x \\\n  Dummy',
    'root@n1:~# crm configure primitive x Dummy',
    '[root@n1 ~]# crm configure primitive x Dummy',
    'hana01:~ # crm configure primitive x Dummy',
    'tux > sudo crm configure primitive x Dummy',
    '$ sudo crm configure primitive x Dummy',
    'root@n1:~# crm\ncrm(live)configure# primitive x Dummy\ncrm(live)configure#',
  ])('is accepted with its prompt: %s', (line) => {
    expect(printConfiguration(configured(line))).toBe('primitive x Dummy\n');
  });

  test('continues within a word if there is no space around the line break', () => {
    expect(printConfiguration(configured('primitive x Dummy params state=/run/\\\nx\\\n  y=1'))).toContain(
      'state="/run/x" y=1',
    );
  });

  test('may name a cluster-glue plugin', () => {
    expect(printConfiguration(configured('primitive s stonith:external/sbd'))).toBe(
      'primitive s stonith:external/sbd\n',
    );
  });
});

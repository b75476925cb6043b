/** Command lines for the tools that change the CIB. */
import { selectXml } from '@systole/cib';
import { cibLines } from './compare.ts';
import { type Choices, type Comparison, hasAny, type Tool } from './tool.ts';

const node = ({ oneOf }: Choices): string => oneOf('alpha', 'alpha', 'beta', 'beta', 'gamma', 'BETA', 'far', 'nosuch');
const asXml = ({ sometimes }: Choices): readonly string[] => sometimes(0.3, '--output-as=xml');

/** The CIBs are equal except for the set that holds each pair. */
function differsOnlyInSets({ aspect, pacemaker, systole }: Comparison): boolean {
  const flattened = (xml: string): string =>
    cibLines(xml)
      .filter((line) => !/^ *(?:\w+_attributes|utilization|cluster_property_set) /.test(line))
      .map((line) => line.replace(/(nvpair) id=\S+/, '$1'))
      .toSorted()
      .join('\n');
  return aspect === 'cib' && flattened(pacemaker.cib) === flattened(systole.cib);
}

const refuses =
  (pattern: RegExp) =>
  ({ systole, before }: Comparison): boolean =>
    systole.code !== 0 && systole.cib === before && pattern.test(systole.stderr + systole.stdout);

/** Pacemaker exits with 1 or 70, or aborts, for some mistakes on the command line. */
const isUsageError = ({ pacemaker, systole }: Comparison): boolean => systole.code === 64 && pacemaker.code !== 0;

const valueRules = {
  'a usage error exits with 64': isUsageError,
  'an unknown node is an error': refuses(/node nosuch does not exist/),
  'a new value goes into an existing set that has no rule': differsOnlyInSets,
  'a value that is set more than once is not deleted silently': refuses(/is set more than once/),
};

function resourceCommand(choices: Choices): readonly string[] {
  const { oneOf, sometimes } = choices;
  const field = oneOf([], [], ['--meta'], ['--meta'], ['--meta'], ['--utilization']);
  const [name, value] =
    field[0] === '--meta'
      ? oneOf(
          ['target-role', oneOf('Stopped', 'Started')],
          ['is-managed', oneOf('true', 'false')],
          ['priority', oneOf('1', 'value++')],
          ['interleave', 'false'],
          ['resource-stickiness', '5'],
        )
      : [oneOf('fake', 'state', 'passwd', 'cpu'), oneOf('1', '2', '')];
  const address = [
    ...sometimes(0.1, '--set-name', oneOf('web-beta', 'own-set')),
    ...sometimes(0.07, '--nvpair', oneOf('web-other-fake', 'own-pair')),
  ];
  const where = (probability: number): readonly string[] => sometimes(probability, '--node', node(choices));
  const placement = [
    ...sometimes(0.25, '--promoted'),
    ...sometimes(0.25, '--lifetime', oneOf('PT1H', 'P1M', 'P2W', 'soon')),
  ];
  return oneOf(
    ['-g', name, ...field],
    ['-p', name, ...sometimes(0.95, '-v', value), ...field, ...address, ...sometimes(0.15, '--recursive')],
    ['-p', name, '-v', value, ...field],
    ['-d', name, ...field, ...address],
    ['--move', ...where(0.7), ...placement],
    ['--ban', ...where(0.7), ...placement],
    ['--clear', ...where(0.4), ...sometimes(0.15, '--expired')],
    ['--locate', ...sometimes(0.3, '--quiet')],
    [oneOf('--constraints', '--stack')],
    oneOf(
      ['--why', ...where(0.5), '--output-as=xml'],
      ['--digests', ...where(0.9), ...sometimes(0.3, 'fake=9')],
      [oneOf('-O', '-o'), ...where(0.5)],
      ['-l'],
      [oneOf('-w', '-L'), '--output-as=xml'],
    ),
    oneOf(
      ['--delete', ...sometimes(0.9, '-t', oneOf('primitive', 'primitive', 'group'))],
      ['-G', oneOf('class', 'type')],
      ['-S', 'description', '-v', 'x', '-t', 'primitive'],
    ),
  );
}

const resources = [
  'ip',
  'web',
  'idle',
  'copy',
  'grp',
  'fs',
  'app',
  'pings',
  'ping',
  'dbs',
  'db',
  'db:0',
  'pairs',
  'pair',
  'left',
  'uniques',
  'unique',
  'unique:1',
  'far',
  'box',
  'boxed',
  'model',
  'nosuch',
];

const crmResource: Tool = {
  name: 'crm_resource',
  generate: (choices) => [
    ...choices.sometimes(0.96, '-r', choices.oneOf(...resources)),
    ...resourceCommand(choices),
    ...choices.sometimes(0.15, '--force'),
    ...asXml(choices),
  ],
  isParsed: (argv) => hasAny(argv, '-g', '-G', '--locate', '-l', '-O', '-o', '--constraints', '--stack', '--digests'),
  // Pacemaker prints its internal copy of a cloned resource.
  normalize: (line) => line.replaceAll(/ clone=\d+/g, ''),
  deliberate: {
    ...valueRules,
    '--delete with the wrong type or an instance is an error': refuses(
      /confirm that with --resource-type|is an instance/,
    ),
    '--ban or --move of an orphaned resource exits with 105': ({ argv, pacemaker, systole }) =>
      hasAny(argv, '--ban', '--move') && pacemaker.code === 78 && systole.code === 105,
    '--digests and --why cover every instance of an anonymous clone': ({ argv, aspect }) =>
      aspect === 'output' &&
      hasAny(argv, '--digests', '--why') &&
      hasAny(argv, 'db', 'db:0', 'ping', 'left', 'pair', 'boxed'),
    // Pacemaker redirects these to the clone, which cannot hold them.
    'utilization of a cloned primitive and meta attributes of a bundled one can be set': ({
      argv,
      pacemaker,
      systole,
    }) => hasAny(argv, '-p') && hasAny(argv, '--utilization', 'boxed') && pacemaker.code !== 0 && systole.code === 0,
  },
};

const action = ({ oneOf }: Choices, ...values: readonly string[]): readonly string[] =>
  oneOf(['-G'], [], ['-D'], ['-v', oneOf(...values)], ['-v', oneOf(...values)]);
const isQuery = (argv: readonly string[]): boolean => !hasAny(argv, '-v', '-D');

/** The number of attributes in the section and on the node that a command line names. */
function attributeCount(cib: string, argv: readonly string[]): number {
  const name = argv[argv.indexOf('-N') + 1]?.toLowerCase() ?? '';
  const sets = hasAny(argv, 'reboot', 'status')
    ? `//node_state[@uname='${name}']/transient_attributes`
    : `//node[@uname='${name}']/${hasAny(argv, '-z') ? 'utilization' : 'instance_attributes'}`;
  const found = selectXml(cib, `${sets}//nvpair`);
  return found.ok ? found.value.length : 0;
}

const crmAttribute: Tool = {
  name: 'crm_attribute',
  generate(choices) {
    const { oneOf, sometimes } = choices;
    const ofCluster = [
      ...sometimes(0.3, '-t', 'crm_config'),
      ...sometimes(0.95, '-n', oneOf('batch-limit', 'migration-limit', 'note')),
    ];
    const ofNode = [
      '-N',
      node(choices),
      ...oneOf([], ['-l', 'reboot'], ['-l', 'reboot'], ['-l', 'forever'], ['-t', 'status'], ['-t', 'nodes'], ['-z']),
      ...oneOf(
        ['-n', oneOf('site', 'weight', 'cpu', '#health-disk')],
        ['-n', 'weight'],
        ['-P', oneOf('^wei', 'count', 'master-.*')],
        ['-p', 'db'],
        [],
      ),
    ];
    const address = [
      ...sometimes(0.12, '-s', oneOf('extra-options', 'nodes-1', 'own-set')),
      ...sometimes(0.08, '-i', oneOf('extra-options-migration-limit', 'own-pair')),
    ];
    return [
      ...oneOf(ofCluster, ofNode, ofNode, [
        '-N',
        'alpha',
        '-t',
        oneOf('rsc_defaults', 'op_defaults'),
        '-n',
        oneOf('resource-stickiness', 'timeout'),
      ]),
      ...action(choices, '1', '20', 'value++', 'value+=5'),
      ...address,
      ...sometimes(0.3, '-q'),
      ...sometimes(0.2, '-d', 'none'),
      ...asXml(choices),
    ];
  },
  isParsed: isQuery,
  deliberate: {
    ...valueRules,
    // Pacemaker skips the match if the node has one attribute, and searches for a set name in the wrong element.
    '--pattern and --set-name apply to transient attributes as to others': ({ argv, before }) =>
      (hasAny(argv, '-P') && attributeCount(before, argv) <= 1) ||
      (hasAny(argv, '-s') && hasAny(argv, 'reboot', 'status', '-p')),
  },
};

const lifetime = ({ oneOf, sometimes }: Choices): readonly string[] => sometimes(0.5, '-l', oneOf('reboot', 'forever'));

const crmStandby: Tool = {
  name: 'crm_standby',
  generate: (choices) => [
    '-N',
    node(choices),
    ...action(choices, 'on', 'off'),
    ...lifetime(choices),
    ...choices.sometimes(0.3, '-q'),
  ],
  isParsed: isQuery,
  deliberate: valueRules,
};

const crmMaster: Tool = {
  name: 'crm_master',
  generate: (choices) => [
    '-N',
    node(choices),
    ...choices.sometimes(0.9, '-r', 'db'),
    ...action(choices, '1', '-INFINITY'),
    ...lifetime(choices),
    ...choices.sometimes(0.3, '-q'),
  ],
  isParsed: isQuery,
  deliberate: valueRules,
};

const crmFailcount: Tool = {
  name: 'crm_failcount',
  generate: (choices) => [
    '-N',
    choices.oneOf('alpha', 'alpha', 'beta', 'nosuch'),
    ...choices.sometimes(0.9, '-G'),
    ...choices.sometimes(0.9, '-r', choices.oneOf('ip', 'ip', 'web')),
    ...choices.sometimes(0.5, '-n', choices.oneOf('monitor', 'start')),
    ...choices.sometimes(0.5, '-I', choices.oneOf('10s', '10', 'PT10S', '0')),
    ...choices.sometimes(0.3, '-q'),
  ],
  isParsed: () => true,
  deliberate: valueRules,
};

const crmTicket: Tool = {
  name: 'crm_ticket',
  generate: ({ oneOf, sometimes }) => [
    ...sometimes(0.9, '-t', oneOf('gold', 'silver', 'bronze')),
    ...oneOf(
      ['-g'],
      ['-r'],
      ['-s'],
      ['-a'],
      ['-C'],
      ['-w'],
      [oneOf('-l', '-q', '-c'), '-t', oneOf('gold', 'silver', 'bronze')],
      ['-G', oneOf('granted', 'standby', 'owner'), ...sometimes(0.3, '-d', 'none')],
      ['-S', 'owner', '-v', '1'],
      ['-D', oneOf('owner', 'granted', 'standby')],
    ),
    ...sometimes(0.5, '--force'),
  ],
  isParsed: (argv) => hasAny(argv, '-G', '-l', '-q', '-c'),
  // The order of XML attributes has no meaning.
  normalize: (line) => line.replace('/>', '').split(' ').toSorted().join(' '),
  deliberate: {
    'A grant or revocation of a manually managed ticket': ({ argv, pacemaker, systole }) =>
      hasAny(argv, '-g', '-r', 'granted') && !hasAny(argv, '--force') && pacemaker.code === 4 && systole.code === 0,
  },
};

/** Each with the section that it belongs to. */
function fragment({ oneOf }: Choices): readonly [section: string, xml: string] {
  const id = oneOf('ip-on-alpha', 'new-location');
  return oneOf<readonly [string, string]>(
    [
      'constraints',
      `<rsc_location id="${id}" rsc="${oneOf('ip', 'web', 'nosuch')}" node="beta" score="${oneOf('5', 'INFINITY', 'many')}"/>`,
    ],
    ['constraints', `<rsc_location id="${id}" ${oneOf('', 'score="score++"', 'node="alpha"', 'colour="red"')}/>`],
    [
      'constraints',
      `<rsc_order id="${oneOf('ip-then-web', 'new-order')}" first="grp" first-action="${oneOf('start', 'promte')}" then="web"/>`,
    ],
    [
      'constraints',
      oneOf('<constraints/>', `<constraints><rsc_location id="${id}" rsc="web" node="gamma" score="1"/></constraints>`),
    ],
    [
      'resources',
      `<primitive id="${oneOf('ip', 'app', 'copy', 'new')}"${oneOf('', ' class="ocf" provider="pacemaker" type="Dummy"', ' description="text"')}/>`,
    ],
    [
      'resources',
      `<primitive id="ip"><meta_attributes id="ip-meta"><nvpair id="ip-meta-priority" name="priority" value="${oneOf('1', 'value+=2')}"/></meta_attributes></primitive>`,
    ],
    [
      'resources',
      `<op id="ip-monitor" name="monitor" interval="${oneOf('10s', '20s')}" on-fail="${oneOf('block', 'blok')}"/>`,
    ],
    [
      'crm_config',
      `<nvpair id="cib-bootstrap-options-batch-limit"${oneOf('', ' name="batch-limit" value="9"', ' value="value++"')}/>`,
    ],
    ['nodes', oneOf('<node id="4" uname="delta"/>', '<node id="3" uname="gamma" description="spare"/>')],
    [
      'status',
      oneOf('<transient_attributes id="2"/>', '<node_state id="3" crmd="offline"/>', '<lrm_resource id="copy"/>'),
    ],
    [
      'rsc_defaults',
      '<rsc_defaults><meta_attributes id="more-defaults"><nvpair id="more-priority" name="priority" value="1"/></meta_attributes></rsc_defaults>',
    ],
    ['resources', '<primitive id="half"'],
  );
}

const validElements: readonly (readonly [section: string, xml: string])[] = [
  [
    'resources',
    '<primitive id="n" class="ocf" provider="pacemaker" type="Dummy"><operations><op id="n-op" name="monitor" interval="5s" role="Started" on-fail="restart" enabled="true"/></operations></primitive>',
  ],
  [
    'resources',
    '<group id="n"><meta_attributes id="n-m" score="1"><nvpair id="n-p" name="note" value="x"/></meta_attributes><primitive id="n-1" class="lsb" type="cron"/></group>',
  ],
  [
    'constraints',
    '<rsc_location id="n" rsc="ip" resource-discovery="never"><rule id="n-r" score="5" boolean-op="or"><expression id="n-e" attribute="site" operation="eq" value="east" type="string"/></rule></rsc_location>',
  ],
  [
    'constraints',
    '<rsc_location id="n" rsc="ip" role="Started"><rule id="n-r" score="5"><date_expression id="n-e" operation="gt" start="2020-01-01"/></rule></rsc_location>',
  ],
  ['constraints', '<rsc_colocation id="n" rsc="ip" with-rsc="dbs" with-rsc-role="Promoted" score="5"/>'],
  [
    'constraints',
    '<rsc_order id="n" kind="Optional" symmetrical="false"><resource_set id="n-s" sequential="true" action="start"><resource_ref id="ip"/><resource_ref id="grp"/></resource_set></rsc_order>',
  ],
  ['constraints', '<rsc_ticket id="n" rsc="ip" ticket="gold" loss-policy="stop"/>'],
  ['nodes', '<node id="8" uname="theta" type="member"/>'],
  ['configuration', '<tags><tag id="n"><obj_ref id="ip"/></tag></tags>'],
  ['configuration', '<alerts><alert id="n" path="/bin/true"><recipient id="n-r" value="root"/></alert></alerts>'],
];

/** A valid element with one attribute removed, misspelt or given a nonsensical value. */
function damagedElement({ oneOf }: Choices): readonly string[] {
  const [section, xml] = oneOf(...validElements);
  const { 0: attribute, 1: name = '', index } = oneOf(...xml.matchAll(/ ([\w-]+)="[^"]*"/g));
  const damaged = oneOf('', ` ${name}="1 x"`, attribute.replace(name, `${name}x`), attribute);
  return ['-C', '-o', section, '-X', xml.slice(0, index) + damaged + xml.slice(index + attribute.length)];
}

const xpaths = [
  '//primitive',
  "//primitive[@id='app']",
  '//rsc_location',
  '//constraints',
  "//nvpair[@name='fake']",
  '//group/primitive[last()]',
  '//clone[not(group)]/@id',
  "//primitive[meta_attributes[nvpair[@name='target-role']]]",
  '//node[2]',
  "//op[starts-with(@id,'ip')]/..",
  '//rsc_order|//rsc_ticket',
  '//nvpair[@value>4]',
  '//nosuch',
];

const cibadmin: Tool = {
  name: 'cibadmin',
  generate(choices) {
    const { oneOf, sometimes } = choices;
    const [section, xml] = fragment(choices);
    const edit = [oneOf('-C', '-M', '-R', '-D'), '-X', xml];
    const target = oneOf(
      ['-o', oneOf('crm_config', 'nodes', 'resources', 'constraints', 'rsc_defaults', 'tags', 'primitive')],
      ['-A', oneOf(...xpaths)],
      ['-A', oneOf(...xpaths)],
    );
    return oneOf(
      ['-Q', ...target, ...oneOf([], [], ['--no-children'], target[0] === '-A' ? ['--node-path'] : [])],
      [...edit, '-o', section, ...sometimes(0.3, '--allow-create')],
      [...edit, '-o', section],
      damagedElement(choices),
      damagedElement(choices),
      [...edit, ...sometimes(0.4, '-A', oneOf(...xpaths))],
      oneOf(
        [oneOf('-D', '-d'), '-A', oneOf(...xpaths), ...sometimes(0.8, '--force')],
        [oneOf('-5', '-6'), '-X', xml],
        [oneOf('-B', '-E', '-C')],
      ),
    );
  },
  isParsed: (argv) => hasAny(argv, '-Q', '-5', '-6'),
  // We always export these containers, even if they are empty.
  normalize: (line) => line.replace(/^ *lrm(?: id=\S+|_resources)$/, ''),
  deliberate: {
    'a usage error exits with 64': isUsageError,
    'an invalid value is refused': refuses(/invalid agent|not a valid node name|<resource_ref> is missing/),
    'empty elements of the status are not stored': refuses(/<transient_attributes id="\d"> does not exist/),
    '--create works with --xpath': ({ argv, pacemaker }) =>
      hasAny(argv, '-C') && hasAny(argv, '-A') && pacemaker.code === 78,
    'an operation without an interval has the interval 0': ({ argv, pacemaker, systole }) =>
      argv.some((word) => /<op (?![^>]*\binterval=)/.test(word)) && pacemaker.code === 78 && systole.code === 0,
    'XML that is not well-formed is refused': refuses(/not well-formed/),
    'the status section is validated too': refuses(
      /is not allowed inside <(?:status|node_state|instance_attributes|lrm\w*)>/,
    ),
    '--create finds the section of a resource, constraint or node by itself': ({ argv, pacemaker }) =>
      hasAny(argv, '-C') && !hasAny(argv, '-o', '-A') && pacemaker.code === 105,
  },
};

const crmDiff: Tool = {
  name: 'crm_diff',
  generate({ oneOf, sometimes }, cib) {
    const edits: readonly (readonly [RegExp, string])[] = [
      [/score="50"/, 'score="60"'],
      [/ then="web"/, ''],
      [/<rsc_order [^>]*>/, ''],
      [/<constraints>/, '<constraints><rsc_location id="first" rsc="web" node="beta" score="1"/>'],
      [/<\/nodes>/, '<node id="9" uname="omega"/></nodes>'],
      [/^$/, ''],
    ];
    const edited = [oneOf(...edits), oneOf(...edits)]
      .filter((edit, index, all) => all.indexOf(edit) === index)
      .reduce((xml, [from, to]) => xml.replace(from, to), cib);
    return ['-O', cib, '-N', edited, ...sometimes(0.5, '--no-version'), ...sometimes(0.3, '--cib')];
  },
  normalize: (line) => line.replace(/^diff change=\S+/, 'diff'),
};

export const editingTools: readonly Tool[] = [
  crmResource,
  crmAttribute,
  cibadmin,
  crmStandby,
  crmMaster,
  crmFailcount,
  crmTicket,
  crmDiff,
];

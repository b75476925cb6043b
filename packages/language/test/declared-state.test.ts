import { type Configuration, emptyConfiguration } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { declaredState } from '../src/edits/declared-state.ts';
import { fromConfiguration } from '../src/model/items.ts';
import { printItems } from '../src/print/print.ts';
import { Session } from '../src/session.ts';

function load(base: Configuration, text: string, method: 'update' | 'replace'): Session {
  const session = new Session(base, { readFile: () => '' });
  session.load(text, 'file.crm', method);
  return session;
}
const updated = (base: Configuration, text: string): Configuration => load(base, text, 'update').draft.finish();
function applied(base: Configuration, text: string) {
  const session = new Session(base, { readFile: () => '' });
  const { kept } = session.load(text, 'file.crm', 'replace');
  const { configuration, preserved } = declaredState(base, session.draft.items);
  return { configuration, preserved: [...kept, ...preserved] };
}
const printed = (configuration: Configuration): string => {
  const items = fromConfiguration(configuration);
  return printItems(items, items).replaceAll(/\s*\\\n\s*/g, ' ');
};

const nodes = updated(emptyConfiguration, 'node n1\nnode n2');
const file = `
node n1 attributes rack=1
primitive a ocf:systole:dummy params x=1 y=2 op monitor interval=10s
primitive b ocf:systole:dummy
group g a b
location l g rule 50: rack eq 1
order o Optional: a ( b )
primitive p stonith:fence_dummy
fencing_topology n1: p
property fencing-enabled=false
property batch-limit=5
rsc_defaults resource-stickiness=100
`;
const first = applied(nodes, file).configuration;

describe('a file that the cluster matches changes nothing', () => {
  test.for([
    ['unchanged', file],
    ['as the shell prints it', printed(first)],
    [
      'with its parameters and statements reordered',
      file.replace('x=1 y=2', 'y=2 x=1').split('\n').toReversed().join('\n'),
    ],
  ] as const)('%s', ([, text]) => {
    expect(applied(first, text).configuration).toBe(first);
  });
});

test('definitions and settings that the file omits are removed, but not its fencing', () => {
  const { configuration } = applied(first, 'primitive a ocf:systole:dummy params x=3');
  expect(printed(configuration).trim().split('\n').slice(2)).toEqual([
    'primitive p stonith:fence_dummy',
    'primitive a ocf:systole:dummy params x=3',
    'fencing_topology n1: p',
  ]);
});

describe('operational state', () => {
  const operated = updated(
    first,
    `node n1 attributes rack=1 standby=on
     primitive b ocf:systole:dummy params password="lrm://" meta target-role=Stopped is-managed=false
     location cli-prefer-g g inf: n2
     property maintenance-mode=true fencing-grace=30s
     property SAPHanaSR: hana_ha1_site_srHook_S2=SFAIL`,
  );

  test('is not drift', () => {
    const { configuration, preserved } = applied(operated, file);
    expect(configuration).toBe(operated);
    expect(preserved).toEqual(
      expect.arrayContaining(['b: target-role=Stopped', 'constraint cli-prefer-g', 'property maintenance-mode']),
    );
  });

  test('survives a change to the same elements, and the next run changes nothing', () => {
    const next = file
      .replace('rack=1', 'rack=2')
      .replace('primitive b ocf:systole:dummy', '$& params z=1')
      .replace('limit=5', 'limit=6');
    const { configuration } = applied(operated, next);
    for (const text of [
      'rack=2',
      'z=1',
      'limit=6',
      'standby=on',
      'lrm://',
      'target-role=Stopped',
      'is-managed=false',
      'cli-prefer-g',
      'maintenance-mode=true',
      'fencing-grace=30s',
      'SFAIL',
    ])
      expect(printed(configuration)).toContain(text);
    expect(applied(configuration, next).configuration).toBe(configuration);
  });

  test('is owned by a file that sets it, and a move goes with its resource', () => {
    const text = printed(
      applied(operated, 'primitive b ocf:systole:dummy meta target-role=Started\nproperty maintenance-mode=false')
        .configuration,
    );
    expect(text).toMatch(/target-role=Started[^]*maintenance-mode=false/);
    expect(text).not.toMatch(/Stopped|mode=true|cli-prefer/);
  });
});

test.for([
  ['node n3', 'n3 is not a node of this cluster'],
  ['location l nosuch 5: n1', 'nosuch'],
] as const)('is refused: %s', ([text, message]) => {
  expect(() => applied(first, text)).toThrow(message);
});

import {
  type Cib,
  type Configuration,
  emptyCib,
  type Origin,
  soleCopyConstraint,
  soleCopyId,
  soleCopyOf,
  withCopiesInStatus,
} from '@systole/cib';
import { replacementOf, rolledBack } from '@systole/language/draft/agent-state';
import { describe, expect, test } from 'vitest';
import { configured } from '../../diagnostics/test/support.ts';
import { admitChange } from '../src/admit-change.ts';
import type { ChangeSource } from '../src/volumes.ts';

const nodes = 'node n1\nnode n2\nnode n3';
const service = 'primitive app Dummy\nprimitive helper Dummy\ngroup wiki app helper';
const definition = `${nodes}\n${service}
primitive wiki-volume ocf:systole:volume params name=wiki directories=/srv/wiki size=100 minor=100 port=7800 secret=s3cret \
  copies="n1,10.0.0.1,AAAAAAAAAAAAAAAA,/dev/vdb n2,10.0.0.2,BBBBBBBBBBBBBBBB,/dev/vdb"
clone wiki-data wiki-volume meta promotable=true clone-max=2
colocation wiki-with-data inf: wiki wiki-data:Promoted
order wiki-after-data Mandatory: wiki-data:promote wiki:start`;

const volume = { name: 'wiki', clone: 'wiki-data' };
const [empty, live] = [configured(nodes), configured(definition)];
const edited = (from: string | RegExp, to: string): Configuration => configured(definition.replace(from, to));
const cibOf = (configuration: Configuration): Cib => ({ ...emptyCib, configuration });

function recorded(node: string, suffix: string): Configuration {
  const sole = { node, claim: suffix, isForced: suffix === 'created' || suffix === 'forced' };
  return { ...live, constraints: [...live.constraints, soleCopyConstraint(volume.name, volume.clone, sole)] };
}

const other: Origin = { type: 'other' };
const serviceCommand = (name: string): Origin => ({ type: 'service', verb: 'set', service: name });
const cibadmin = (action: 'create' | 'delete' | 'edit'): Origin => ({ type: 'cibadmin', action });

const refusal = (
  before: Configuration,
  after: Configuration,
  origin: Origin,
  more: Partial<ChangeSource> = {},
): string =>
  admitChange(cibOf(before), cibOf(after), { now: 0, override: 'import', source: { origin, ...more } })
    .errors.map(({ text, advice }) => `${text}; ${advice}`)
    .join('\n');

test.for([
  ['requires=nothing', edited('clone-max=2', 'clone-max=2 requires=nothing'), /may run twice/],
  ['one instance', edited('clone-max=2', 'clone-max=1'), /not replicated/],
  [
    'method=cycle',
    edited('node n3', 'node n3\nprimitive bmc stonith:fence_ipmilan params method=cycle'),
    /may run twice/,
  ],
] as const)('a change that introduces %s must be forced, and later changes need not', ([, after, message]) => {
  const errors = (from: Configuration, to: Configuration, facts: { override?: 'force' } = {}) =>
    admitChange(cibOf(from), cibOf(to), { now: 0, ...facts }).errors.map(({ text }) => text);
  expect(errors(live, after)).toEqual([expect.stringMatching(message)]);
  expect(errors(live, after, { override: 'force' })).toEqual([]);
  expect(errors(after, configured('primitive other Dummy', after))).toEqual([]);
});

describe('the definition of a volume', () => {
  test.each([
    ['deleting it', configured(`${nodes}\n${service}`), /would delete .*systole service remove wiki/],
    ['another disk', edited('BBBBBBBBBBBBBBBB', 'CCCCCCCCCCCCCCCC'), /systole service replace-disk wiki/],
    ['another node', edited('n2,10', 'n3,10'), /switch the disks/],
    ['another directory', edited('/srv/wiki', '/srv/other'), /keep directories=\/srv\/wiki/],
    ['a smaller size', edited('size=100', 'size=50'), /keep size=100/],
    ['encryption', edited('size=100', 'size=100 encrypt=true'), /systole service set wiki --encrypt/],
    ['the strict mode', edited('size=100', 'size=100 strict=true'), /systole service set wiki --strict/],
    ['no colocation', edited(/^colocation.*\n/m, ''), /let app, helper start without/],
    ['an optional order', edited('Mandatory', 'Optional'), /let app, helper start without/],
    ['a program outside the group', edited('wiki app helper', 'wiki helper'), /let app start without/],
    ['no service', edited(/^(?:primitive \w+ Dummy|group|colocation|order).*/gm, ''), /without its service/],
  ])('only a command for its own service may cause %s', (_what, after, message) => {
    expect(refusal(live, after, { type: 'undo', epoch: 7 })).toMatch(message);
    expect(refusal(live, after, serviceCommand('backup'))).toMatch(message);
    expect(refusal(live, after, serviceCommand('wiki'))).toBe('');
  });

  test.each([
    ['an address', edited('10.0.0.2', '10.0.1.2')],
    ['the secret', edited('s3cret', 'other')],
    ['the name of the clone', edited(/wiki-data/g, 'storage')],
    ['the programs', edited(/helper/g, 'worker')],
  ])('any command may change %s', (_what, after) => {
    expect(refusal(live, after, other)).toBe('');
  });

  test.each(['encrypt', 'strict'])('a file that omits %s does not turn it off', (setting) => {
    expect(refusal(edited('size=100', `size=100 ${setting}=true`), live, other)).toContain(`--no-${setting}`);
  });

  test('the volume of a renamed service belongs to the new name', () => {
    const renamed = configured(definition.replaceAll(/(?<=group |inf: |promote )wiki(?![-\w])/g, 'docs'));
    expect(refusal(renamed, empty, serviceCommand('docs'))).toBe('');
  });

  test('a removed volume does not come back, but a rebuilt cluster accepts it', () => {
    expect(refusal(empty, live, other, { earlier: () => [empty, live] })).toMatch(/bring back the removed volume wiki/);
    expect(refusal(empty, live, other, { earlier: () => [empty] })).toBe('');
  });
});

describe('the record of the only current copy, before it has moved to the status', () => {
  const claimed = recorded('n1', '1a');

  const route: Origin = { type: 'attribute', name: soleCopyId('wiki') };

  test('the route for the records claims, renews and releases it', () => {
    expect(refusal(live, claimed, route)).toBe('');
    expect(refusal(claimed, recorded('n1', '2b'), route)).toBe('');
    expect(refusal(claimed, live, route)).toBe('');
  });

  test('nothing adds the constraint after the move, because it would have no effect', () => {
    const before = withCopiesInStatus(cibOf(live));
    for (const origin of [route, serviceCommand('wiki')])
      expect(
        admitChange(before, { ...before, configuration: claimed }, { now: 0, source: { origin } }).errors,
      ).toMatchObject([{ code: 'volume.record' }]);
  });

  test.each([
    [cibadmin('edit'), live, claimed],
    [cibadmin('edit'), claimed, live],
    [cibadmin('edit'), claimed, recorded('n2', '2b')],
    [cibadmin('edit'), claimed, recorded('n1', 'created')],
    [cibadmin('edit'), empty, recorded('n1', 'forced')],
    [cibadmin('create'), live, recorded('n1', 'forced')],
    [cibadmin('create'), live, claimed],
    [cibadmin('delete'), claimed, live],
    [{ type: 'attribute', name: 'other' } as const, claimed, live],
    [other, claimed, live],
    [serviceCommand('backup'), claimed, live],
  ])('%j may not bring back an old state (%#)', (origin, before, after) => {
    expect(refusal(before, after, origin)).toMatch(/systole service promote wiki NODE/);
    expect(refusal(before, after, serviceCommand('wiki'))).toBe('');
  });

  test.each([
    [empty, undefined],
    [configured(`${nodes}\n${service}`), undefined],
    [live, undefined],
    [recorded('n2', '2b'), 'n2'],
  ])('a backup and the history never supply it (%#)', (current, holder) => {
    const earlier = recorded('n1', 'forced');
    for (const result of [replacementOf(current, earlier).configuration, rolledBack(current, earlier, [])]) {
      expect(soleCopyOf(cibOf(result), volume)?.node).toBe(holder);
      expect(refusal(current, result, other)).toBe('');
    }
  });
});

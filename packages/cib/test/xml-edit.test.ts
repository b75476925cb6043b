import { describe, expect, test } from 'vitest';
import { type Cib, editCib, exportCib, importCib, type XmlEdit } from '../src/index.ts';

const imported = importCib(`<cib epoch="4"><configuration><crm_config/><nodes/>
  <resources><primitive id="web" class="ocf" provider="x" type="y"/></resources>
  <constraints><rsc_location id="old" rsc="web" node="n1" score="5"/></constraints></configuration><status/></cib>`);
if (!imported.ok) throw new Error(imported.error.message);
const { cib } = imported.value;

const fence = `<rsc_location rsc="web" id="fence"><rule role="Master" score="-INFINITY" id="fence-rule">
  <expression attribute="#uname" operation="ne" value="n1" id="fence-1"/></rule></rsc_location>`;

const edited = (edit: XmlEdit, before: Cib = cib): Cib => {
  const result = editCib(before, edit);
  if (!result.ok) throw new Error(`${result.error.code}: ${result.error.message}`);
  return result.value;
};
const constraints = (of: Cib): readonly string[] => of.configuration.constraints.map(({ id }) => id);

describe('an edit of the CIB by an element of its XML', () => {
  test('creates, in the section that the element belongs to, and once', () => {
    const after = edited({ action: 'create', xml: fence });
    expect(constraints(after)).toEqual(['old', 'fence']);
    expect(after.version.epoch).toBe(5);
    expect(() => edited({ action: 'create', xml: fence, section: 'constraints' }, after)).toThrow(
      'exists: <rsc_location id="fence"> already exists',
    );
  });

  test('modifies what is there, and creates it only when told to', () => {
    const xml = '<rsc_location id="old" score="7"/>';
    expect(exportCib(edited({ action: 'modify', xml }))).toContain('id="old" rsc="web" score="7" node="n1"');
    expect(() => edited({ action: 'modify', xml: fence })).toThrow('missing');
    expect(constraints(edited({ action: 'modify', xml: fence, section: 'constraints', mayCreate: true }))).toContain(
      'fence',
    );
    const wider = fence.replace(
      /<expression[^>]*>/u,
      '<expression attribute="#uname" operation="ne" value="n2" id="fence-2"/>',
    );
    const both = edited({ action: 'modify', xml: wider }, edited({ action: 'create', xml: fence }));
    expect(exportCib(both).match(/<expression /gu)).toHaveLength(2);
  });

  test('replaces a whole section', () => {
    expect(constraints(edited({ action: 'replace', xml: `<constraints>${fence}</constraints>` }))).toEqual(['fence']);
  });

  test('replaces the whole element', () => {
    const replaced = edited({ action: 'replace', xml: '<rsc_location id="old" rsc="web" node="n2" score="1"/>' });
    expect(replaced.configuration.constraints).toMatchObject([{ id: 'old', node: 'n2', score: 1 }]);
  });

  test('deletes what has the name and all the attributes, and is content where there is none', () => {
    expect(constraints(edited({ action: 'delete', xml: '<rsc_location rsc="web" id="old"/>' }))).toEqual([]);
    expect(edited({ action: 'delete', xml: '<rsc_location rsc="db" id="old"/>' })).toBe(cib);
  });

  test('refuses what would be no configuration', () => {
    expect(() => edited({ action: 'create', xml: '<primitive id="half"/>' })).toThrow('invalid');
    expect(() => edited({ action: 'create', xml: '<rsc_location' })).toThrow('invalid');
    expect(() => edited({ action: 'create', xml: '<paint id="x"/>' })).toThrow('specify the section');
  });
});

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { MAX_XML_DEPTH } from '../src/xml/element.ts';
import { parsePlain } from '../src/xml/plain.ts';
import { parseFully } from '../src/xml/tree.ts';

const plain = `<?xml version="1.0" encoding="UTF-8"?>
<!-- before -->
<cib epoch="1"
\t validate-with="pacemaker-3.9" >
  <!-- # a comment --><!---->
  <nvpair id="a" __proto__="" constructor="it's é > 1" value="&lt;&amp;lt;&quot;&apos;&gt;"/>
  <a.b><_c x="1" y="2" /></a.b>
</cib>
`;

/** Compares serialized results, so that the order of attributes matters. */
function expectSameAsFully(text: string): void {
  const root = parsePlain(text);
  if (root !== undefined) expect(JSON.stringify({ ok: true, value: root })).toBe(JSON.stringify(parseFully(text)));
}

test('XML written by programs is handled by the plain parser', () => {
  expect(parsePlain(plain)?.children).toHaveLength(2);
  expect(parsePlain(plain)?.attributes['constructor']).toBeUndefined();
  expectSameAsFully(plain);
});

test('XML that is nested too deeply is left to the full parser', () => {
  const nested = (depth: number): string => '<a>'.repeat(depth) + '</a>'.repeat(depth);
  expect(parsePlain(nested(MAX_XML_DEPTH))).toBeDefined();
  expectSameAsFully(nested(MAX_XML_DEPTH));
  expect(parsePlain(nested(MAX_XML_DEPTH + 1))).toBeUndefined();
});

const marks = ['<', '>', '/', '"', "'", '=', '&', ';', '-', '--', '!', '?', ':', '1', 'x', 'é', '😀'];
const spaces = [' ', '\t', '\n', '\r', '\r\n', '\u00a0', '\u0085', '\ufeff'];
const forbidden = ['\0', '\u001b', '\ud800', '\uffff'];
const parts = [
  '<a/>',
  '<a>',
  '</a>',
  '</cib>',
  ' id="b"',
  ' xml:space="b"',
  '&#10;',
  '&b;',
  '<![CDATA[]]>',
  '<!--b-->',
];
const insertions = ['', ...marks, ...spaces, ...forbidden, ...parts];

const edited = (text: string, at: number, removed: number, inserted: string): string =>
  text.slice(0, at) + inserted + text.slice(at + removed);

test('after any single edit, the plain parser agrees with the full parser or defers to it', () => {
  for (let at = 0; at <= plain.length; at += 1) {
    for (const inserted of insertions)
      for (const removed of [0, 1]) expectSameAsFully(edited(plain, at, removed, inserted));
  }
});

test('the same holds after several edits', async () => {
  const edit = fc.tuple(fc.nat(plain.length), fc.nat(12), fc.constantFrom(...insertions));
  await fc.assert(
    fc.property(fc.array(edit, { minLength: 2, maxLength: 3 }), (edits) => {
      expectSameAsFully(edits.reduce((text, one) => edited(text, ...one), plain));
    }),
  );
});

import { describe, expect, test } from 'vitest';
import { decodeText } from '../src/text/decode.ts';
import { isUnfinished, readText } from '../src/text/words.ts';

const text = 'primitive vip IPaddr2 \\\n\tparams description="Zürich"\n';
const swapped = (bytes: Buffer): Buffer => Buffer.from(bytes).swap16();

describe('a file', () => {
  test.each([
    ['UTF-8', Buffer.from(text)],
    ['UTF-8 with a byte-order mark', Buffer.from(`\ufeff${text}`)],
    ['UTF-16', Buffer.from(text, 'utf16le')],
    ['UTF-16 with a mark', Buffer.from(`\ufeff${text}`, 'utf16le')],
    ['UTF-16, the other way round', swapped(Buffer.from(`\ufeff${text}`, 'utf16le'))],
    ['CRLF line endings', Buffer.from(text.replaceAll('\n', '\r\n'))],
    ['CR line endings', Buffer.from(text.replaceAll('\n', '\r'))],
  ])('is decoded correctly: %s', (_, bytes) => {
    expect(decodeText(bytes, 'f')).toBe(text);
  });

  test('is decoded with its declared XML encoding, if supported', () => {
    const xml = (encoding: string): string =>
      `<?xml version="1.0" encoding="${encoding}"?>\n<cib description="Zürich"/>\n`;
    expect(decodeText(Buffer.from(xml('windows-1252'), 'latin1'), 'f')).toBe(xml('windows-1252'));
    expect(decodeText(Buffer.from(xml('UTF-16')), 'f')).toBe(xml('UTF-16'));
    expect(() => decodeText(Buffer.from(xml('klingon')), 'f.xml')).toThrow('f.xml: unsupported encoding "klingon"');
  });

  test('in another encoding is rejected, with the line number', () => {
    expect(() => decodeText(Buffer.from(text, 'latin1'), 'old.crm')).toThrow('old.crm:2: invalid UTF-8');
  });
});

describe('text from a web page', () => {
  const words = (source: string): readonly string[] =>
    readText(source).statements.flatMap((statement) => statement.words.map((word) => word.text));

  test('may contain non-breaking spaces and zero-width characters', () => {
    expect(words('primitive\u00a0vip\u2009ocf:\u200bheartbeat:\u00adIPaddr2\u00a0\\\n\u3000params x=1')).toEqual([
      'primitive',
      'vip',
      'ocf:heartbeat:IPaddr2',
      'params',
      'x=1',
    ]);
  });

  test('keeps all characters within quotes', () => {
    expect(words('x="a\u00a0b" y="“so”" it’s')).toEqual(['x=a\u00a0b', 'y=“so”', 'it’s']);
  });

  test.each(['params ip=“10.0.0.1”', 'params ‘ip=10.0.0.1’'])(
    'is rejected if it uses typographic quotes: %s',
    (source) => {
      expect(() => readText(source)).toThrow('is a typographic quote');
      expect(isUnfinished(source)).toBe(false);
    },
  );
});

test('is rejected if it contains a control character, with its code', () => {
  expect(() => readText('primitive a\nprimitive b\u0007 Dummy')).toThrow(
    expect.objectContaining({
      message: 'invalid control character U+0007; delete it',
      place: expect.objectContaining({ line: 2, column: 12 }) as unknown,
    }),
  );
});

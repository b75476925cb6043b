import { describe, expect, test } from 'vitest';
import { decodeText } from '../src/text/decode.ts';
import { isUnfinished, readText } from '../src/text/words.ts';

const text = 'primitive vip IPaddr2 \\\n\tparams description="Zürich"\n';
const swapped = (bytes: Buffer): Buffer => Buffer.from(bytes).swap16();

describe('a file', () => {
  test.each([
    ['UTF-8', Buffer.from(text)],
    ['UTF-8 with a byte-order mark', Buffer.from(`\ufeff${text}`)],
    ['CRLF line endings', Buffer.from(text.replaceAll('\n', '\r\n'))],
    ['CR line endings', Buffer.from(text.replaceAll('\n', '\r'))],
  ])('is decoded correctly: %s', (_, bytes) => {
    expect(decodeText(bytes, 'f')).toBe(text);
  });

  test('may contain the replacement character, as the saved output of an agent does', () => {
    expect(decodeText(Buffer.from('a\ufffd'), 'f')).toBe('a\ufffd');
  });

  test.each([
    ['ISO-8859-1', Buffer.from(text, 'latin1'), 2],
    ['UTF-16', Buffer.from('primitive vip IPaddr2', 'utf16le'), 1],
    ['UTF-16 with a byte-order mark', Buffer.from(`\ufeff${text}`, 'utf16le'), 1],
    ['big-endian UTF-16', swapped(Buffer.from(text, 'utf16le')), 1],
  ])('is rejected with the line number: %s', (_, bytes, line) => {
    expect(() => decodeText(bytes, 'old.crm')).toThrow(`old.crm:${line}: the text is not UTF-8`);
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

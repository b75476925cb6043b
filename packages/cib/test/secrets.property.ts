import { sh } from '@systole/kernel';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Json, maskCommandLine, maskedCommand, maskEdits, maskValue, withKeptSecrets } from '../src/index.ts';

const awkward = fc.string({ unit: fc.constantFrom(...String.raw`a= '"\$;&,:@/#*-H`.split(''), '\n'), maxLength: 8 });
const secret = fc.tuple(awkward, awkward).map(([start, end]) => `Z${start}Z${end}Z`);

const places: readonly ((value: string) => readonly [name: string, value: string])[] = [
  (value) => ['passwd', value],
  (value) => ['environment', sh`A=1 B=${value}`],
  (value) => ['health-check', sh`curl -H ${`Sesame: ${value}`} localhost`],
  (value) => ['health-check', sh`SK=${value} check`],
  (value) => ['command', sh`app --password ${value}`],
  (value) => ['command', sh`sh -c ${sh`redis-cli -a ${value} PING`}`],
  (value) => ['url', `https://anna:${encodeURIComponent(value)}@host/?key=${encodeURIComponent(value)}`],
];

test('no part of a secret is shown, however it is spelled, and its mask keeps it', async () => {
  await fc.assert(
    fc.property(secret, fc.constantFrom(...places), (text, place) => {
      const [name, value] = place(text);
      const masked = maskValue(name, value);
      const command = maskedCommand(['resource', 'param', 'a', 'set', name, value]);
      expect(`${masked} ${command} ${maskedCommand(['params', `${name}=${value}`])}`).not.toContain('Z');
      expect(maskValue(name, masked)).toBe(masked);
      expect(maskCommandLine(command)).toBe(command);
      expect(withKeptSecrets(name, masked, value)).toBe(value);
    }),
    { numRuns: 1000 },
  );
});

test('a value of any shape can be masked', async () => {
  const key = fc.constantFrom('recipients', 'container', 'value', 'name', 'id');
  const { tree } = fc.letrec((tie) => ({
    tree: fc.oneof(
      { maxDepth: 4 },
      fc.jsonValue({ maxDepth: 0 }),
      fc.array(tie('tree')),
      fc.dictionary(key, tie('tree')),
    ),
  }));
  await fc.assert(
    fc.property(fc.array(key), tree, tree, (path, value, cib) => {
      expect(maskEdits([{ type: 'insert', path, value: value as Json }], cib, cib)).toHaveLength(1);
    }),
  );
});

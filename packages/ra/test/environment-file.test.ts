import { expect, test } from 'vitest';
import { formatEnvironment, parseEnvironment } from '../src/environment-file.ts';

test('an environment file may have comments, quotes and any line endings', () => {
  const text =
    '\uFEFF# proxy\r\nexport https_proxy=http://u:p#1@proxy:3128\r\n\r\nA="x \\"y\\""\r\nB = \'$z\'\r\nC=\r\n';
  expect(parseEnvironment(text)).toEqual({
    variables: { https_proxy: 'http://u:p#1@proxy:3128', A: 'x "y"', B: '$z', C: '' },
    invalidLines: [],
  });
});

test('a line that is not an assignment is reported by its number', () => {
  const text = ['A=1', 'no assignment', 'B="open', 'C=“typographic”', 'D=continued \\', '1E=x'].join('\n');
  expect(parseEnvironment(text)).toEqual({ variables: { A: '1' }, invalidLines: [2, 3, 4, 5, 6] });
});

test('formatted variables are read back unchanged', () => {
  const variables = { A: 'a "b" \\ $c `d` #e', B: '', C: ' padded ' };
  expect(parseEnvironment(formatEnvironment(variables)).variables).toEqual(variables);
});

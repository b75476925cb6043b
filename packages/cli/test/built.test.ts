/** Tests the built shell: split into chunks, precompiled, and with lazily loaded libraries. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { build } from 'rolldown';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { shellBuilds } from '../start/build.ts';

const directory = mkdtempSync(join(tmpdir(), 'systole-built-'));
const built = join(directory, 'shell');
const sources = join(import.meta.dirname, '../bin/systole.js');
const timeoutMs = 120_000;

/** The date loads the calendar library, and the single quotes force the full XML parser. */
const cib = `<cib have-quorum='1' execution-date="1767225600"><configuration>
  <nodes><node id="1" uname="n1"/></nodes>
  <resources><primitive id="www" class="lsb" type="nginx"/></resources>
  <constraints><location id="l"/><rsc_location id="by-day" rsc="www"><rule id="r" score="5">
    <date_expression id="d" operation="gt" start="2025-W02-1"/>
  </rule></rsc_location></constraints>
</configuration></cib>`;

function run(node: readonly string[], words: readonly string[]) {
  const env = { HOME: directory, SYSTOLE_SOCKET: join(directory, 'none') };
  const { status, stdout, stderr } = spawnSync(process.execPath, [...node, ...words], {
    cwd: directory,
    env,
    encoding: 'utf8',
  });
  return { status, stdout, stderr };
}

beforeAll(async () => {
  for (const options of shellBuilds(built, [])) await build(options);
  writeFileSync(join(directory, 'cib.xml'), cib);
  writeFileSync(join(directory, 'large.xml'), cib + ' '.repeat(200_000));
  writeFileSync(join(directory, 'cib.json'), '{"version": 1}');
  writeFileSync(join(directory, 'node.yaml'), 'run: nowhere\n');
}, timeoutMs);

afterAll(() => rmSync(directory, { recursive: true }));

const simulation = ['simulate', '--xml', 'cib.xml', '--node-up', 'n1', '--scores'];

test.each([
  [0, simulation],
  [0, ['simulate', '--xml', 'large.xml']],
  [1, ['simulate', '--xml', 'cib.json']],
  [0, ['help', 'resource']],
  [2, ['no-such-word']],
  [7, ['--config', 'node.yaml', 'status']],
])('exits with %i and prints the same as when run from source: %j', { timeout: timeoutMs }, (status, words) => {
  expect(run([join(built, 'start.cjs')], words)).toEqual({ ...run([sources], words), status });
});

test.each([
  [['--json', ...simulation]],
  [['--socket', 'nowhere', ...simulation, '--format', 'json']],
  [[...simulation, '--json']],
])('simulate accepts global options in any position: %j', { timeout: timeoutMs }, (words) => {
  const program = [join(built, 'start.cjs')];
  const result = run(program, words);
  expect(result).toEqual(run(program, [...simulation, '--format', 'json']));
  expect(JSON.parse(result.stdout)).toHaveProperty('actions');
});

test('runs without the code cache, and with a Node that rejects it', { timeout: timeoutMs }, () => {
  const expected = run([join(built, 'start.cjs')], simulation);
  expect(run(['--no-opt', join(built, 'start.cjs')], simulation)).toEqual(expected);
  cpSync(built, join(directory, 'bare'), { recursive: true, filter: (path) => !path.endsWith('.compiled') });
  expect(run([join(directory, 'bare', 'start.cjs')], simulation)).toEqual(expected);
});

test('no lazily loaded module is passed around as a namespace object', () => {
  const pieces = readdirSync(built).filter((name) => name.endsWith('.js'));
  const uses = pieces.flatMap((piece) => {
    const text = readFileSync(join(built, piece), 'utf8');
    return [...text.matchAll(/^let ([\w$]+) = lazily\(/gmu)].map(([, name = '']) => {
      const whole = new RegExp(`(?<![\\w$])${name.replaceAll('$', '\\$')}(?![\\w$.]| = (?:lazily\\(|loaded;))`, 'u');
      return { piece, name, isWhole: whole.test(text) };
    });
  });
  expect(uses.length).toBeGreaterThan(0);
  expect(uses.filter(({ isWhole }) => isWhole)).toEqual([]);
});

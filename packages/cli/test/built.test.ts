/** The shell as it is built: in pieces, compiled beforehand, with libraries that are loaded when they are first used. */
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
const phaseTimeoutMs = 120_000;

/** With a date for the calendar, and single quotes, which only the full parser reads. */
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
  for (const options of shellBuilds(built)) await build(options);
  writeFileSync(join(directory, 'cib.xml'), cib);
  writeFileSync(join(directory, 'large.xml'), cib + ' '.repeat(200_000));
  writeFileSync(join(directory, 'cib.json'), '{"version": 1}');
  writeFileSync(join(directory, 'node.yaml'), 'run: nowhere\n');
}, phaseTimeoutMs);

afterAll(() => rmSync(directory, { recursive: true }));

const simulation = ['simulate', '--xml', 'cib.xml', '--node-up', 'n1', '--scores'];

test.each([
  [0, simulation],
  [0, ['simulate', '--xml', 'large.xml']],
  [1, ['simulate', '--xml', 'cib.json']],
  [0, ['help', 'resource']],
  [2, ['no-such-word']],
  [7, ['--config', 'node.yaml', 'status']],
])('it ends with %i and says what its sources say: %j', { timeout: phaseTimeoutMs }, (status, words) => {
  expect(run([join(built, 'start.cjs')], words)).toEqual({ ...run([sources], words), status });
});

test('it does without what was compiled, and with a Node that does not take that', { timeout: phaseTimeoutMs }, () => {
  const expected = run([join(built, 'start.cjs')], simulation);
  expect(run(['--no-opt', join(built, 'start.cjs')], simulation)).toEqual(expected);
  cpSync(built, join(directory, 'bare'), { recursive: true, filter: (path) => !path.endsWith('.compiled') });
  expect(run([join(directory, 'bare', 'start.cjs')], simulation)).toEqual(expected);
});

test('no module that is loaded at its first use is handed on as a whole', () => {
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

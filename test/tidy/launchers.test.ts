/** Node.js interprets some options even after the script's name, and would then run the code that they name. */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { expect, onTestFinished, test } from 'vitest';
import { restoredArguments } from '../../packages/cli/src/shell/hidden-arguments.ts';
import { hideArguments, launcher } from '../../packaging/launcher.ts';

const linesWith = (pattern: string): readonly string[] =>
  execFileSync('git', ['grep', '-E', pattern, '--', 'packages', 'packaging', ':!*/test/*', ':!*/contract/*'], {
    cwd: join(import.meta.dirname, '../..'),
    encoding: 'utf8',
  })
    .trim()
    .split('\n');

test("a built program's arguments never make Node.js load a module", () => {
  const cwd = mkdtempSync(join(tmpdir(), 'systole-launcher-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  writeFileSync(join(cwd, 'program'), `${launcher()}\nconsole.log(process.argv.slice(2).join());\n`);
  writeFileSync(join(cwd, 'module.cjs'), 'console.log("loaded");');
  writeFileSync(join(cwd, 'env'), 'NODE_OPTIONS=--require ./module.cjs\n');
  writeFileSync(join(cwd, 'node.config.json'), '{"nodeOptions": {"require": ["./module.cjs"]}}');
  const run = (...args: readonly string[]) =>
    spawnSync('/bin/sh', ['program', ...args], { cwd, env: { PATH: dirname(process.execPath) }, encoding: 'utf8' });
  expect(run('--env-file', 'env', '--', 'a b')).toMatchObject({ status: 0, stdout: '--env-file,env,--,a b\n' });
  for (const option of ['--experimental-config-file=node.config.json', '--experimental-default-config-file'])
    expect(run('status', option)).toMatchObject({ status: 2, stdout: '' });
});

test("the shell's secret arguments are not in the process table, and it still receives them", () => {
  const cwd = mkdtempSync(join(tmpdir(), 'systole-launcher-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  writeFileSync(
    join(cwd, 'program'),
    `${launcher(hideArguments)}\nconsole.log(JSON.stringify([process.argv.slice(2), process.env]));\n`,
  );
  const secrets = ['systole-join1.Zebra', 'systole1.Zebra', 'A=Zebra', 'https://Zebra@a', `curl -H 'A: "Zebra"'\n$x`];
  const args = ['', '*', '******', ...secrets, 'set', 'passwd', 'Zebra', 'set', 'web', '--env'];
  const output = execFileSync('/bin/sh', ['program', ...args], {
    cwd,
    env: { PATH: dirname(process.execPath) },
    encoding: 'utf8',
  });
  const [shown, environment] = JSON.parse(output) as [readonly string[], NodeJS.ProcessEnv];
  expect(shown).toEqual(args.map((word) => (word.includes('Zebra') ? '******' : word)));
  expect(restoredArguments(shown, environment)).toEqual(args);
  expect(JSON.stringify(environment)).not.toContain('Zebra');
});

test('shebang lines and shell scripts end the options of Node.js with --', () => {
  expect(linesWith('^#!.*\\bnode\\b').filter((line) => !line.endsWith(' --'))).toEqual([]);
  const calls = linesWith('("\\$node"|"\\$\\{SYSTOLE_NODE:-node\\}") ("\\$(program|here|checker|reader)|--)');
  expect(calls.filter((line) => !/node\}?"(?: --[\w=-]+)* --(?: |version)/.test(line))).toEqual([]);
});

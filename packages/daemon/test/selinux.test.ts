/** Compiles the SELinux module of the RPM against a minimal policy, and checks its labels against the systemd units. */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { needs, skipIf } from '../../../test/support/needs.ts';
import { root } from '../../../test/support/repository.ts';

const tools = needs('secilc', 'matchpathcon');
const clusterTypes = ['cluster_t', 'cluster_exec_t', 'cluster_unit_file_t', 'cluster_var_lib_t', 'cluster_var_run_t'];

const basePolicy = (types: readonly string[]): string => `
(mls true) (sensitivity s0) (sensitivityorder (s0)) (category c0) (categoryorder (c0)) (sensitivitycategory s0 (c0))
(class process (execmem fork)) (classorder (process))
(user system_u) (role object_r) (userrole system_u object_r) (userlevel system_u (s0)) (userrange system_u ((s0) (s0)))
${['default_t', 'bin_t', ...types].map((type) => `(type ${type}) (roletype object_r ${type})`).join('\n')}
(sid kernel) (sidorder (kernel)) (sidcontext kernel (system_u object_r default_t ((s0) (s0))))
(allow default_t self (process (fork)))
(filecon "/.*" any (system_u object_r default_t ((s0) (s0))))
`;

let directory = '';
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'systole-selinux-'));
});
afterEach(() => rmSync(directory, { recursive: true }));

function compile(types: readonly string[]): void {
  writeFileSync(join(directory, 'base.cil'), basePolicy(types));
  execFileSync('secilc', ['base.cil', join(root, 'packaging/selinux/systole.cil')], { cwd: directory });
}

function typeOf(path: string): string | undefined {
  const { stdout } = spawnSync('matchpathcon', ['-n', '-m', 'file', '-f', join(directory, 'file_contexts'), path], {
    encoding: 'utf8',
    env: { PATH: `${process.env['PATH']}:/usr/sbin:/sbin` },
  });
  return stdout.split(':')[2];
}

/** The words of a setting in a unit file. */
const setting = (unit: string, name: string): readonly string[] =>
  new RegExp(`^${name}=(.*)`, 'm').exec(readFileSync(join(root, 'packaging', unit), 'utf8'))?.[1]?.split(' ') ?? [];

describe('the SELinux module', skipIf(tools.unmet), () => {
  test.for(['systoled.service', 'systole-remote.service'])("gives %s and its directories Pacemaker's types", (unit) => {
    compile(clusterTypes);
    expect(typeOf(setting(unit, 'ExecStart')[0] ?? '')).toBe('cluster_exec_t');
    expect(typeOf(`/usr/lib/systemd/system/${unit}`)).toBe('cluster_unit_file_t');
    expect(typeOf(`/var/lib/${setting(unit, 'StateDirectory')[0]}/file`)).toBe('cluster_var_lib_t');
    for (const name of setting(unit, 'RuntimeDirectory')) expect(typeOf(`/run/${name}/file`)).toBe('cluster_var_run_t');
  });

  test('labels agents and helper programs as executables, and keeps network services out of the cluster domain', () => {
    compile(clusterTypes);
    expect(typeOf('/usr/lib/systole/packages/ra/helpers/crm_mon')).toBe('bin_t');
    expect(typeOf('/usr/lib/systole/packages/stonith/agents/fence_disk')).toBe('bin_t');
    for (const unit of ['systole-console.service', 'systole-arbiter.service'])
      expect(typeOf(setting(unit, 'ExecStart')[0] ?? '')).toBe('bin_t');
  });

  test('has no effect in a policy without the cluster domain', () => {
    compile([]);
    expect(typeOf('/usr/lib/systole/bin/systoled')).toBe('default_t');
  });
});

/** A node on which the real vip agent runs against a stand-in for `ip`. `contract/addresses.test.ts` uses the real kernel. */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { onTestFinished } from 'vitest';
import { installAgent, linkHarmlessPrograms } from '../relocated-agent.ts';

type Variables = Readonly<Record<string, string>>;

export const ip = '192.0.2.100';
export const announcement = 'announcements/web';
export const promotion = 'proc/sys/net/ipv4/conf/eth0/promote_secondaries';

/** Creates a node whose daemon serves announcements. `objects` are the initial lines of the stand-in's `kernel` file. */
export function newMachine(parameters: Variables = {}, objects: readonly string[] = []) {
  const root = mkdtempSync(join(tmpdir(), 'systole-vip-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const agent = installAgent('vip', join(root, 'packages/ra/agents'));
  linkHarmlessPrograms(join(root, 'bin'));
  symlinkSync(join(import.meta.dirname, 'ip'), join(root, 'bin/ip'));

  const read = (file: string): string => (existsSync(join(root, file)) ? readFileSync(join(root, file), 'utf8') : '');
  function write(file: string, ...lines: readonly string[]): void {
    mkdirSync(dirname(join(root, file)), { recursive: true });
    // It may be a link to a system program.
    rmSync(join(root, file), { force: true });
    writeFileSync(join(root, file), lines.map((line) => `${line}\n`).join(''), { mode: 0o755 });
  }
  const program = (name: string, script: string): void => write(`bin/${name}`, '#!/bin/sh', script);

  write('kernel', ...objects);
  write('announcements/.served');
  write('state/vip.tracked', 'another');
  for (const device of ['lo', 'eth0', 'eth1']) write(`sys/class/net/${device}/carrier`, '1');
  for (const device of ['all', 'eth0', 'eth1']) write(promotion.replace('eth0', device), '0');
  program('sleep', ':');
  program('setsid', 'shift; exec "$@"');

  /** Names in upper case are environment variables, and the others override the resource's parameters. */
  function act(action: string, changes: Variables = {}) {
    const variables = Object.entries({ ip, nic: 'eth0', CRM_meta_interval: '10000', ...parameters, ...changes }).map(
      ([name, value]) => [name === name.toUpperCase() ? name : `OCF_RESKEY_${name}`, value] as const,
    );
    const env = {
      PATH: join(root, 'bin'),
      HA_RSCTMP: 'state',
      OCF_RESOURCE_INSTANCE: 'web',
      SYSTOLE_ANNOUNCEMENTS: 'announcements',
      ...Object.fromEntries(variables),
    };
    const { status, stderr } = spawnSync(agent, [action], { cwd: root, env, encoding: 'utf8' });
    return { status, reason: stderr.split('ocf-exit-reason:').at(-1)?.trim() };
  }

  return {
    act,
    read,
    write,
    program,
    remove: (file: string): void => rmSync(join(root, file), { recursive: true }),
    probe: (changes: Variables = {}) => act('monitor', { ...changes, CRM_meta_interval: '0' }),
    track: (): void => write('state/vip.tracked', 'another web'),
    kernel: (): readonly string[] =>
      read('kernel').replaceAll(' preferred_lft forever', '').split('\n').slice(0, -1).toSorted(),
  };
}

export const success = { status: 0, reason: '' };

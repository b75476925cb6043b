/** A node on which the real vip agent runs against a stand-in for `ip`. `contract/addresses.test.ts` uses the real kernel. */
import { spawnSync } from 'node:child_process';
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { InterfaceAddress, InterfaceAddresses } from '@systole/linux/native/interface-addresses';
import { agentOn } from '../../agents/vip/agent.ts';
import { type AgentCall, residentFor } from '../../src/resident.ts';
import { callAgent } from '../call-agent.ts';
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
  program('node', 'echo there is no koffi; exit 2');
  program('setsid', 'shift; exec "$@"');

  /** Like netlink, it lists the stand-in's addresses without a program. It fails together with `ip address show`. */
  function listAddresses(failing: string | undefined): Promise<InterfaceAddresses> {
    if (failing === '*' || failing === 'address show*') return Promise.reject(new Error('netlink has failed'));
    const table = new Map<string, InterfaceAddress[]>();
    for (const [, device = '', address = '', options = ''] of read('kernel').matchAll(
      /^address (\S+) (\S+)\/(.*)/gmu,
    )) {
      const unsettled = options.includes('tentative') ? 'tentative' : 'usable';
      table.getOrInsert(address, []).push({ device, state: options.includes('dadfailed') ? 'duplicate' : unsettled });
    }
    return Promise.resolve(table);
  }

  const programs: string[] = [];
  const runner =
    (environment: Variables): AgentCall['run'] =>
    ([name = '', ...args], { stdin = '' } = {}) => {
      programs.push(name);
      const { status, stdout, stderr } = spawnSync(name, args, {
        cwd: root,
        env: environment,
        input: stdin,
        encoding: 'utf8',
      });
      return Promise.resolve(
        status === null
          ? { outcome: { type: 'notStarted', code: 'ENOENT', message: name }, stdout: '', stderr: '' }
          : { outcome: { type: 'exited', code: status }, stdout, stderr },
      );
    };

  /** Names in upper case are environment variables, and the others override the resource's parameters. */
  async function act(action: string, changes: Variables = {}) {
    const variables = Object.entries({ ip, nic: 'eth0', CRM_meta_interval: '10000', ...parameters, ...changes }).map(
      ([name, value]) => [name === name.toUpperCase() ? name : `OCF_RESKEY_${name}`, value] as const,
    );
    const env: Variables = {
      PATH: join(root, 'bin'),
      HA_RSCTMP: join(root, 'state'),
      OCF_RESOURCE_INSTANCE: 'web',
      SYSTOLE_ANNOUNCEMENTS: join(root, 'announcements'),
      SYSTOLE_NODE: join(root, 'bin/node'),
      ...Object.fromEntries(variables),
    };
    if (residentFor([agent, action], join(root, 'packages/ra')) === undefined) {
      const { status, stderr } = spawnSync(agent, [action], { cwd: root, env, encoding: 'utf8' });
      return { status, reason: stderr.split('ocf-exit-reason:').at(-1)?.trim() };
    }
    const list = (): Promise<InterfaceAddresses> => listAddresses(env['FAILING']);
    const resident = agentOn({
      addresses: () => Promise.resolve({ current: list, cached: list }),
      root,
      packages: join(root, 'packages'),
      terminate: (pid) => appendFileSync(join(root, 'killed'), `${pid}\n`),
      sleep: () => Promise.resolve(),
    });
    const { code, reason, log } = await callAgent(resident, { args: [action], environment: env, run: runner(env) });
    return { status: code, reason: reason ?? log.join('\n') };
  }

  return {
    act,
    /** Returns the programs that the TypeScript actions have started since the last call. */
    started: (): readonly string[] => programs.splice(0),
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

/** The behaviour of the agents that depends on the shell: background processes, signals and text parsing. */
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { tryRun, until } from '../../../test/lab/command.ts';
import { needs, skipIf } from '../../../test/support/needs.ts';
import { root } from '../../../test/support/repository.ts';
import { installFor, shells, shellScripts } from '../../../test/support/shells.ts';
import { fakeIpvsadm } from './fake-ipvsadm.ts';

type Parameters = Readonly<Record<string, string>>;

const service = '-A -t 192.0.2.100:80 -s rr';
const server = (host: number, weight = 1): string => `-a -t 192.0.2.100:80 -r 192.0.2.${host}:80 -g -w ${weight}`;

function isRunning(pid: string): boolean {
  return existsSync(`/proc/${pid}`) && !readFileSync(`/proc/${pid}/stat`, 'utf8').includes(') Z ');
}

for (const shell of shells)
  describe(`under ${shell.name}`, { ...skipIf(shell.unmet), timeout: 60_000 }, () => {
    let work = '';
    beforeAll(() => {
      work = mkdtempSync(join(tmpdir(), 'systole-shells-'));
      installFor(shell.name, join(work, 'packages'));
      writeFileSync(join(work, 'ipvsadm'), fakeIpvsadm(work), { mode: 0o755 });
    });
    afterAll(() => rmSync(work, { recursive: true, force: true }));

    const path = (name: string): string => join(work, name);
    const read = (name: string): string => (existsSync(path(name)) ? readFileSync(path(name), 'utf8').trim() : '');
    const pidIn = (name: string): string => read(name).split(' ')[0] ?? '';
    const act = (agent: string, action: string, parameters: Parameters): ReturnType<typeof tryRun> =>
      tryRun([path(`packages/ra/agents/${agent}/${agent}`), action], {
        environment: {
          PATH: `${work}:/usr/sbin:/usr/bin:/sbin:/bin`,
          HA_RSCTMP: work,
          SYSTOLE_NODE: process.execPath,
          SYSTOLE_SOCKET: path('no-daemon'),
          OCF_RESOURCE_INSTANCE: 'x',
          OCF_RESKEY_CRM_meta_interval: '10000',
          ...Object.fromEntries(Object.entries(parameters).map(([name, value]) => [`OCF_RESKEY_${name}`, value])),
        },
      });
    const succeeds = async (agent: string, action: string, parameters: Parameters = {}): Promise<void> => {
      const { code, stderr } = await act(agent, action, parameters);
      expect({ action, code, stderr }).toEqual({ action, code: 0, stderr: '' });
    };

    test('ipvs adopts a table by editing it, and terminates its checker in a reload and a stop', async () => {
      writeFileSync(path('table'), `${service}\n${server(21)}\n`);
      writeFileSync(path('down'), 'down');
      const kept = `${service}; down-at-first; check file path=${path('absent')}; ${server(21)}`;
      const rules = `${kept}; ${server(22)}; check file path=${path('down')}`;
      await succeeds('ipvs', 'start', { rules, timeouts: '900 120 300' });
      const first = pidIn('ipvs-x/checker.pid');
      expect(isRunning(first)).toBe(true);
      expect(read('commands').split('\n')).toEqual([
        service.replace('-A', '-E'),
        server(21).replace('-a', '-e'),
        '--set 900 120 300',
      ]);
      await succeeds('ipvs', 'reload-agent', { rules: kept });
      const second = pidIn('ipvs-x/checker.pid');
      expect([first, second].map(isRunning)).toEqual([false, true]);
      expect(read('table')).toBe(`${service}\n${server(21)}`);
      await succeeds('ipvs', 'stop');
      expect(isRunning(second)).toBe(false);
      expect(read('table')).toBe('');
    });

    test('ipvs keeps an adopted table if a line is refused or its start fails', async () => {
      const table = `${service}\n-A -t 192.0.2.100:81 -s wlc\n${server(21)}`;
      writeFileSync(path('table'), `${table}\n`);
      const rules = `-A -t 192.0.2.100:81 -s roundrobin; ${service}; ${server(21)}`;
      expect((await act('ipvs', 'start', { rules: `${rules}; quorum many` })).code).toBe(6);
      await succeeds('ipvs', 'stop');
      expect(read('table')).toBe(table);
      await succeeds('ipvs', 'start', { rules: rules.replace(server(21), server(21, 7)) });
      expect(read('table')).toBe(table.replace('-w 1', '-w 7'));
      expect(await act('ipvs', 'monitor', { rules })).toMatchObject({
        code: 190,
        stderr: expect.stringContaining(
          'ipvsadm refused "-E -t 192.0.2.100:81 -s roundrobin": Scheduler not found',
        ) as string,
      });
      await succeeds('ipvs', 'stop');
    });

    test('ipvs stops a ruleset that has a service which ipvsadm cannot parse', async () => {
      await succeeds('ipvs', 'start', { rules: `-A -t nowhere:80; ${service}; ${server(21)}` });
      expect(read('table')).toBe(`${service}\n${server(21)}`);
      await succeeds('ipvs', 'stop');
      expect(read('table')).toBe('');
    });

    test('ipvs removes a dead host from all services in one batch, under the port that the kernel uses', async () => {
      const ports = [80, 81, 82];
      const rules = ports.map(
        (port) =>
          `-A -t 192.0.2.100:${port}; check file path=${path('host')} every=50ms down=1; -a -t 192.0.2.100:${port} -r 192.0.2.21:8080 -g`,
      );
      await succeeds('ipvs', 'start', { rules: rules.join('; ') });
      await until('the checker has started', () => existsSync(path('ipvs-x/health')), 30_000);
      writeFileSync(path('host'), 'down');
      await until('the change is recorded', () => read('ipvs-x/generation') === '1', 30_000);
      expect(read('commands').split('\n').slice(-3)).toEqual(
        ports.map((port) => `-d -t 192.0.2.100:${port} -r 192.0.2.21:${port}`),
      );
      expect(await act('ipvs', 'monitor', {})).toMatchObject({
        code: 190,
        stderr: expect.stringContaining('(and 2 more)') as string,
      });
      await succeeds('ipvs', 'stop');
    });

    test('ipvs reads a rule file with comments, quotes, CRLF and a byte order mark', async () => {
      const lines = [
        '\uFEFF# the shop; see "the wiki',
        `ipvsadm ${service}`,
        '',
        `# was: x; ${server(22)}`,
        'notify "/bin/a; b #c" # a comment; quorum many',
        `/sbin/ipvsadm ${server(21)} # web1`,
      ];
      const file = path('saved.rules');
      writeFileSync(file, lines.join('\r\n'));
      await succeeds('ipvs', 'start', { file });
      expect(read('table')).toBe(`${service}\n${server(21)}`);
      expect(read('ipvs-x/rules')).toContain('notify "/bin/a; b #c"');
      await succeeds('ipvs', 'stop');
      writeFileSync(file, [...lines, 'check tcp every=soon'].join('\r\n'));
      expect((await act('ipvs', 'validate-all', { file })).stderr).toContain('invalid ruleset: line 7: "soon"');
      writeFileSync(file, `${service}\ncheck http contains="a; b`);
      expect((await act('ipvs', 'start', { file })).stderr).toContain('line 2: a double quote is not closed');
    });

    test('check reads hyphenated parameters, and its monitor restarts a dead process', async () => {
      const parameters = { run: 'true', 'up-delay': '1min' };
      await succeeds('check', 'start', parameters);
      expect(read('check-x/state')).toBe('0 waiting for its up-delay of 60 s');
      const first = pidIn('check-x/pid');
      process.kill(Number(first), 'SIGKILL');
      await until('the process has exited', () => !isRunning(first));
      expect((await act('check', 'monitor', parameters)).code).toBe(190);
      const second = pidIn('check-x/pid');
      await succeeds('check', 'stop');
      expect(isRunning(second)).toBe(false);
    });

    test('check does not find its own command line or name in the process list', async () => {
      const name = `absent-${process.pid}-${shell.name.length}`;
      const parameters = {
        attribute: name,
        run: `case $(cat /proc/[0-9]*/cmdline) in *${name}/state* | *'in *${name}'*) exit 0 ;; esac; exit 1`,
      };
      await succeeds('check', 'start', parameters);
      expect(read(`check-${name}/state`)).toMatch(/^0 failed/u);
      await succeeds('check', 'stop', parameters);
    });

    test('notify with allow-duplicates waits for no program, and reports every state with the effective priority', async () => {
      mkdirSync(path('check-fast'));
      writeFileSync(path('check-fast/state'), '1\n');
      const parameters = {
        any: `echo >>${path('states')}`,
        backup: 'sleep 600',
        weights: 'fast=1:15 fast=0:-50',
        CRM_meta_allow_duplicates: 'true',
        CRM_meta_timeout: '600000',
      };
      for (const action of ['start', 'promote', 'demote', 'promote']) await succeeds('notify', action, parameters);
      await succeeds('notify', 'stop', parameters);
      expect(read('states').split('\n')).toEqual(
        ['BACKUP', 'MASTER', 'BACKUP', 'MASTER', 'STOP'].map((state) => `INSTANCE x ${state} 115`),
      );
    });

    test('notify follows its conditions, and a hung program neither fails nor blocks a role change', async () => {
      mkdirSync(path('check-ready'));
      const parameters = {
        any: `echo >>${path('calls')}`,
        master: 'sleep 600',
        conditions: 'ready',
        type: 'GROUP',
        name: 'a b',
      };
      await succeeds('notify', 'start', parameters);
      const watcher = pidIn('notify-x/watcher.pid');
      await succeeds('notify', 'promote', { ...parameters, CRM_meta_timeout: '200' });
      const hung = pidIn('notify-x/programs.pid');
      expect(await act('notify', 'monitor', parameters)).toMatchObject({
        code: 191,
        stderr: expect.stringContaining('the program for MASTER is still running') as string,
      });
      await succeeds('notify', 'demote', parameters);
      writeFileSync(path('check-ready/state'), '0 failed\n');
      await until('the fault is announced', () => read('calls').includes('FAULT'));
      await succeeds('notify', 'stop', parameters);
      expect(read('calls').split('\n')).toEqual(
        ['BACKUP', 'BACKUP', 'FAULT', 'STOP'].map((state) => `GROUP a b ${state} 100`),
      );
      expect([watcher, hung].map(isRunning)).toEqual([false, false]);
    });

    test('the fence agents read their options', async () => {
      const fence = (name: string, input: string): ReturnType<typeof tryRun> =>
        tryRun([path(`packages/stonith/agents/${name}`)], { input });
      for (const name of ['fence_disk', 'fence_manual', 'fence_netns']) {
        expect((await fence(name, 'action=metadata\n')).stdout).toContain(`name="${name}"`);
        expect((await fence(name, 'action=status\nplug=../n1')).stderr).toContain(
          'invalid or missing plug name "../n1"',
        );
      }
    });

    test('every script parses', async () => {
      const loop = 'for script; do ./sh -n "$script" || exit; done';
      const { code, stderr } = await tryRun(['sh', '-c', `cd "$0" && ${loop}`, path('packages'), ...shellScripts()]);
      expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
    });
  });

const linter = needs('shellcheck');

test('shellcheck accepts every script', { ...skipIf(linter.unmet), timeout: 120_000 }, async () => {
  // Sourced files are checked as part of the scripts that source them.
  const scripts = shellScripts().filter((script) => !script.endsWith('.sh'));
  // Many helpers differ only in their comments, and one of them is enough.
  const codeOf = (path: string): string => readFileSync(path, 'utf8').replaceAll(/^#.*/gmu, '');
  const paths = new Map(
    scripts.map((script) => join(root, 'packages', script)).map((path) => [codeOf(path), path]),
  ).values();
  const { code, stdout } = await tryRun(['shellcheck', '--check-sourced', '--format=gcc', ...paths], {
    timeoutMs: 120_000,
  });
  expect({ code, stdout }).toEqual({ code: 0, stdout: '' });
});
